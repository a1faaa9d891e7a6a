/** One user's watch of a query in `watched-functions.ts`. It judges what it is shown. */
import { isDeepStrictEqual } from "node:util";
import type { Watch } from "../../../src/definition/calling/watch.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { Violations } from "../judges/invariants.ts";
import type { Face } from "./watched-functions.ts";

export interface WatchedQuery {
  readonly name: string;
  readonly principal: string;
  watch(signal: AbortSignal): Watch<readonly Face[]>;
  call(): Promise<readonly Face[]>;
}

export class QueryWatcher {
  readonly query: WatchedQuery;
  shown: readonly Face[] | undefined;
  readonly #violations: Violations;
  #open: { readonly watch: Watch<unknown>; readonly abort: AbortController } | undefined;

  constructor(query: WatchedQuery, violations: Violations) {
    this.query = query;
    this.#violations = violations;
  }

  /** Begins to watch, unless it is watching. */
  open(): void {
    if (this.#open === undefined) void this.#read();
  }

  close(): void {
    this.#open?.abort.abort();
    this.#open = undefined;
  }

  /**
   * @param answered the highest count that an answered call has returned, by card
   * @param mayBeLost says whether so many nodes have died that answered calls may be gone
   */
  async sync(answered: ReadonlyMap<string, number>, mayBeLost: () => boolean): Promise<boolean> {
    const before = new Map(answered);
    if ((await this.#open?.watch.sync()) !== true) return false;
    if (mayBeLost()) return true;
    const holds = this.shown?.every(({ key, count }) => count >= (before.get(key) ?? 0));
    this.#violations.check("W3", holds === true, () => {
      return `${this.#describe(this.shown)} after the counts ${[...before].join(" ")} were answered`;
    });
    return true;
  }

  /** Compares the present value with a fresh call, which comes too late to cause a missed update. */
  async compare(invariant: "W1" | "W3", after: string): Promise<void> {
    const { shown } = this;
    const fresh = await this.query.call();
    this.#violations.check(invariant, isDeepStrictEqual(shown, fresh), () => {
      return `after ${after}, ${this.#describe(shown)}, but a call returns ${JSON.stringify(fresh)}`;
    });
  }

  async #read(): Promise<void> {
    const { name, principal } = this.query;
    const abort = new AbortController();
    const watch = this.query.watch(abort.signal);
    this.#open = { watch, abort };
    try {
      for await (const faces of watch) {
        this.shown = faces;
        const isOwn = faces.every(({ reader = principal }) => reader === principal);
        this.#violations.check("W2", isOwn, () => this.#describe(faces));
      }
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      const { aborted } = abort.signal;
      this.#violations.check("W5", aborted, () => `${name}: ${error.message}`);
      if (!aborted) this.close();
    }
  }

  #describe(faces: readonly Face[] | undefined): string {
    return `${this.query.name} shows ${JSON.stringify(faces)}`;
  }
}
