/** Parts of an ordered answer, and how those of several partitions or nodes become one. */
import type { Compare } from "./order.ts";

export interface Page<T> {
  /** In order. */
  readonly items: readonly T[];
  /** There may be others behind the last one, but none before it. Never true without items. */
  readonly hasMore: boolean;
}

/** A page ends with the item that brings it above this. */
const pageBytes = 1024 * 1024;

export interface PageRules<T> {
  readonly limit: number;
  readonly compare: Compare<T>;
  /** By `compare`, in place. */
  readonly sort: (items: T[]) => T[];
  readonly bytesOf: (item: T) => number;
}

export class PageMerger<T> {
  readonly #rules: PageRules<T>;
  #items: T[] = [];
  /** Behind this one something may be lacking. */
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
    // With a near bound, most of what comes later is turned away at its first item.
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

/** How many items to take from each of so many partitions: then a page mostly reaches its limit. */
export function shareOf(limit: number, partitionCount: number): number {
  const mean = limit / partitionCount;
  return Math.min(limit, Math.ceil(mean + 3 * Math.sqrt(mean) + 2));
}
