/** Remembers which functions have lately been searched anywhere in the cluster. Only those get a standby. */

/** A function counts as searched for this long. */
const searchedMs = 24 * 3_600_000;
/** A search is news for the other nodes if the last one that they know of is this old. */
const newsMs = 3_600_000;

/** The names of functions, each with the cluster time of a search. */
export type SearchTimes = readonly (readonly [functionName: string, at: number])[];

export class Searched {
  readonly #times = new Map<string, number>();
  readonly #clusterNow: () => number;

  constructor(clusterNow: () => number) {
    this.#clusterNow = clusterNow;
  }

  get times(): SearchTimes {
    return [...this.#times].filter(([name]) => this.has(name));
  }

  has(functionName: string): boolean {
    return this.#times.size > 0 && this.#ageMsOf(functionName) < searchedMs;
  }

  /** Notes a search on this node, and returns whether the other nodes should hear of it. */
  note(functionName: string): boolean {
    if (this.#ageMsOf(functionName) < newsMs) return false;
    this.#times.set(functionName, Math.floor(this.#clusterNow()));
    return true;
  }

  /** Merges what another node knows, and returns whether a further function counts as searched. */
  merge(times: SearchTimes): boolean {
    const hasNews = times.some(([name]) => !this.has(name));
    for (const [name, at] of times) this.#times.set(name, Math.max(at, this.#times.get(name) ?? 0));
    return hasNews;
  }

  #ageMsOf(functionName: string): number {
    return this.#clusterNow() - (this.#times.get(functionName) ?? -Infinity);
  }
}
