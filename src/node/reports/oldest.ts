/** Collects one page of a report: the oldest `limit` items, with at most two pages in memory. */
export class Oldest<T> {
  readonly #limit: number;
  readonly #compare: (a: T, b: T) => number;
  #found: T[] = [];
  /** An item that sorts after this one is too new for the page. */
  #bound: T | undefined;

  constructor(limit: number, compare: (a: T, b: T) => number) {
    this.#limit = limit;
    this.#compare = compare;
  }

  /** Adds a candidate. Returns false if it is too new, so that the caller can skip newer ones. */
  offer(item: T): boolean {
    if (this.#bound !== undefined && this.#compare(item, this.#bound) > 0) return false;
    if (this.#found.push(item) >= 2 * this.#limit) {
      this.#found = this.take();
      this.#bound = this.#found.at(-1);
    }
    return true;
  }

  take(): T[] {
    return this.#found.sort(this.#compare).slice(0, this.#limit);
  }
}
