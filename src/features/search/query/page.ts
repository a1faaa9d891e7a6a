/** Merges the sorted pages of several partitions or nodes into one. */
import type { Compare } from "./order.ts";

export interface Page<T> {
  /** The page's items, in the query's order. */
  readonly items: readonly T[];
  /**
   * Whether more items may follow. The page is complete up to its last item, and an empty page
   * never has more.
   */
  readonly hasMore: boolean;
}

/** A page of results ends as soon as it reaches this size. */
const pageBytes = 1024 * 1024;

export interface PageRules<T> {
  readonly limit: number;
  readonly compare: Compare<T>;
  /** Sorts items in place, in the order of `compare`. */
  readonly sort: (items: T[]) => T[];
  readonly bytesOf: (item: T) => number;
}

export class PageMerger<T> {
  readonly #rules: PageRules<T>;
  #items: T[] = [];
  /** The item up to which the merged pages are known to be complete. */
  #bound: T | undefined;

  constructor(rules: PageRules<T>) {
    this.#rules = rules;
  }

  add({ items, hasMore }: Page<T>): void {
    for (const item of items) {
      if (!this.#isWithin(item)) return;
      this.#items.push(item);
    }
    if (hasMore) this.#bound = items.at(-1);
    // Tightening the bound lets most later pages be rejected at their first item.
    if (this.#items.length <= 2 * this.#rules.limit) return;
    this.#items = [...this.result().items];
    this.#bound = this.#items.at(-1);
  }

  result(): Page<T> {
    const { limit, sort, bytesOf } = this.#rules;
    const all = sort(this.#items.filter(this.#isWithin));
    let count = 0;
    for (let bytes = 0; count < Math.min(limit, all.length) && bytes < pageBytes; count++) {
      bytes += bytesOf(all[count]!);
    }
    return { items: all.slice(0, count), hasMore: count < all.length || this.#bound !== undefined };
  }

  readonly #isWithin = (item: T): boolean =>
    this.#bound === undefined || this.#rules.compare(item, this.#bound) <= 0;
}

/** How many items to take from each of several parts so that the merged page usually reaches its limit. */
export function shareOf(limit: number, partCount: number): number {
  const mean = limit / partCount;
  return Math.min(limit, Math.ceil(mean + 3 * Math.sqrt(mean) + 2));
}
