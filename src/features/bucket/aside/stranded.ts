/**
 * Ends a cluster whose remaining nodes own no partition. They joined while it had no majority to make
 * them owners, so their copies may lack anything, and can never be elected. Only a new start helps.
 */
import { LatticeError } from "../../../model/error.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Archive } from "../archive.ts";
import type { Head } from "../format/head.ts";
import type { OwnBucket } from "../open-buckets.ts";
import { findSequel, listAsides } from "./aside-list.ts";
import { survey } from "./survivors.ts";

const cause = "no reachable node owns a partition, so all calls fail";
/** The nodes give up once no head has changed for one interval and this long. */
const patienceMs = 30_000;

/** The owners are gone, and the remaining nodes hold nothing that the bucket lacks. */
export class Abandoned extends LatticeError {}

export class Stranded {
  readonly #runtime: Runtime;
  readonly #archive: Archive;
  readonly #everyMs: number;
  readonly #saveAside: () => Promise<string>;
  /** The versions of the heads, and when they were first read, with no failed read since. */
  #seen: { readonly serials: string; readonly at: number } | undefined;

  constructor(runtime: Runtime, { archive, everyMs }: OwnBucket, saveAside: () => Promise<string>) {
    this.#runtime = runtime;
    this.#archive = archive;
    this.#everyMs = everyMs;
    this.#saveAside = saveAside;
  }

  /**
   * Call this in place of each save. Returns why the nodes wait, or `Abandoned` if they should stop.
   * @param isLast whether they are stopping anyway
   */
  async judge(isLast: boolean): Promise<LatticeError> {
    const waiting = new LatticeError("unavailable", cause);
    const { head, isSilent } = await this.#watch();
    if (!isLast && !isSilent) return waiting;
    const rest = (await this.#holdsMore(head))
      ? `. Its copies are saved aside as a precaution, and lack calls served without a majority; to see them, use --from ${await this.#saveAside()}`
      : "";
    // An owner may have come back meanwhile.
    if (!(await survey(this.#runtime)).isStranded) return waiting;
    const message = `${cause}. This node stops: start it again, and it loads ${this.#archive.url}`;
    return new Abandoned("unavailable", message + rest);
  }

  /** Owners beyond a split renew the head or their folder's, and those with data folders may come back. */
  async #watch(): Promise<{ head: Head | undefined; isSilent: boolean }> {
    const before = this.#seen;
    this.#seen = undefined;
    const head = (await this.#archive.readHead())?.head;
    const asides = await listAsides(this.#archive);
    const serials = [head?.serial, ...asides.map((aside) => aside.head.serial)].join();
    const at = this.#runtime.platform.clock.now();
    this.#seen = before?.serials === serials ? before : { serials, at };
    return {
      head,
      isSilent: head?.hasDisks === false && at >= this.#seen.at + this.#everyMs + patienceMs,
    };
  }

  /** Whether a copy may have changes that the next start would not load. */
  async #holdsMore(head: Head | undefined): Promise<boolean> {
    const newest = { archive: this.#archive, key: head?.instant };
    const { archive, key } = (await findSequel(this.#archive, newest.key)) ?? newest;
    const instant = key === undefined ? undefined : await archive.readInstant(key);
    const marks = instant?.partitions.map(({ mark }) => mark);
    return (await survey(this.#runtime, marks)).holders.some((node) => node !== "");
  }
}
