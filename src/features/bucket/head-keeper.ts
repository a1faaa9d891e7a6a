/** Changes the head of this node's own bucket by compare-and-swap, one change at a time. */
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Archive, VersionedHead } from "./archive.ts";
import type { Head } from "./format/head.ts";

const swapsMax = 3;

export type NewHead = Omit<Head, "serial">;

/** Completes a head just before it replaces `found`, or rejects to prevent that. */
export type Amend = (found: Head | undefined, next: NewHead) => Promise<NewHead>;

export class HeadKeeper {
  readonly #amend: Amend;
  readonly #archive: Archive;
  readonly #platform: Pick<Platform, "clock" | "ids">;
  /** The head as last read or written. It is unknown after a write whose outcome is in doubt. */
  #known: VersionedHead | "missing" | "unknown" = "unknown";
  #queue: Promise<unknown> = Promise.resolve();
  /** When this node last began a write that succeeded, on the monotonic clock. */
  writtenAt = -Infinity;

  constructor(archive: Archive, platform: Pick<Platform, "clock" | "ids">, amend?: Amend) {
    this.#amend = amend ?? ((_found, next) => Promise.resolve(next));
    this.#archive = archive;
    this.#platform = platform;
  }

  /** The head as this node last saw it, without a request. */
  get last(): Head | undefined {
    return typeof this.#known === "object" ? this.#known.head : undefined;
  }

  /** Makes the next change begin with a read, because other nodes may write the head until then. */
  forget(): void {
    this.#known = "unknown";
  }

  /** Fetches the head, which another node may have changed. */
  read(): Promise<Head | undefined> {
    return this.#inTurn(async () => (await this.#fetch())?.head);
  }

  /**
   * Replaces the head with what `next` makes of it, and returns the head that then stands. If another
   * writer came first, `next` is called again with its version. After a rejection, the change may
   * still take effect.
   * @param next returns `undefined` to leave the head as it is
   */
  change(next: (head: Head | undefined) => NewHead | undefined): Promise<Head | undefined> {
    const { clock } = this.#platform;
    return this.#inTurn(async () => {
      const refusedVersions = new Set<string | undefined>();
      for (let count = 0; count < swapsMax; count++) {
        const known = this.#known === "unknown" ? await this.#fetch() : this.#known;
        const old = known === "missing" ? undefined : known;
        const changed = next(old?.head);
        if (changed === undefined) return old?.head;
        const head = await this.#complete(old?.head, changed);
        const begunAt = clock.now();
        this.#known = "unknown";
        const version = await this.#archive.swapHead(head, old?.version);
        if (version === undefined) {
          refusedVersions.add(old?.version);
          continue;
        }
        this.#known = { head, version };
        this.writtenAt = begunAt;
        return head;
      }
      throw new LatticeError(
        "unavailable",
        refusedVersions.size > 1
          ? `others keep changing the head of ${this.#archive.url}`
          : `${this.#archive.url} refuses a conditional write although its head has not changed: use ` +
              "a store with consistent reads and If-Match, and no cache in front of it",
      );
    });
  }

  async #complete(old: Head | undefined, next: NewHead): Promise<Head> {
    assert(
      next.instant !== undefined || old?.instant === undefined,
      "a head that has named an instant always names one, or the prefix would pass for empty",
    );
    return { ...(await this.#amend(old, next)), serial: this.#platform.ids.unique() };
  }

  async #fetch(): Promise<VersionedHead | undefined> {
    const found = await this.#archive.readHead();
    this.#known = found ?? "missing";
    return found;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(work);
    this.#queue = result.catch(() => undefined);
    return result;
  }
}
