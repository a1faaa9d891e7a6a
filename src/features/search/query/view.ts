/**
 * A materialized view: some rows of a table, sorted or added up. It is built in steps and follows
 * the writes in between, so the finished view is exact even if rows have moved during the scan.
 */
import type { IndexValue } from "../../../definition/search.ts";
import type { Interval } from "./conditions.ts";
import { elementsOf, sortValue, weightOf, type Entry, type Row } from "./row.ts";
import { SortedList } from "./sorted-list.ts";
import { spanOf, type List } from "./spans.ts";
import { Sums } from "./sums.ts";

/** The work that is done without a chance to pause, in rows (see `weightOf`). */
export const stepRows = 512;
/** The estimated memory of a view, and of each row or group in it, in bytes. */
const sizes = { view: 640, row: 24, group: 120 };
const seenSets = 32;

export interface Content {
  readonly bytes: number;
  /** Adds a row (`sign` 1), or removes one that was added with the same values (-1). */
  count(entry: Entry, sign: number): void;
}

/** The rows of a list whose values are in one of the intervals. */
export interface Candidates {
  readonly list: List;
  readonly intervals: readonly Interval[];
}

export interface ViewRules<C> {
  readonly content: C;
  /** Where to look for the view's rows. */
  readonly candidates: readonly Candidates[];
  /** The names of the values that `accepts` and the content read. */
  readonly names: readonly string[];
  readonly accepts?: (entry: Entry) => boolean;
}

export class View<C extends Content = Content> {
  readonly content: C;
  readonly names: readonly string[];
  /** The number of running searches that need this view. */
  users = 0;
  /** The work that has gone into the build, in rows. */
  cost = 0;
  readonly #accepts: ViewRules<C>["accepts"];
  #steps: Iterator<void> | undefined;
  /** The rows that the build has dealt with. One large set would block the node when it grows. */
  #seen: Map<number, Set<Entry>> | undefined = new Map();

  constructor({ content, candidates, names, accepts }: ViewRules<C>) {
    this.content = content;
    this.names = names;
    this.#accepts = accepts;
    this.#steps = this.#build(candidates);
  }

  get isBuilt(): boolean {
    return this.#steps === undefined;
  }

  get bytes(): number {
    return sizes.view + this.content.bytes;
  }

  /** Takes one step of the build. */
  advance(): void {
    if (this.#steps?.next().done === true) this.#steps = this.#seen = undefined;
  }

  /** Follows a write: it is called with -1 before the entry changes, and with 1 afterwards. */
  count(entry: Entry, sign: number): void {
    const seen = this.#seenBeside(entry);
    if (sign > 0) seen?.add(entry);
    else if (seen?.has(entry) === false) return;
    if (this.#accepts?.(entry) !== false) this.content.count(entry, sign);
  }

  #seenBeside({ partition }: Entry): Set<Entry> | undefined {
    const shard = partition % seenSets;
    return this.#seen?.get(shard) ?? this.#seen?.set(shard, new Set()).get(shard);
  }

  *#build(candidates: readonly Candidates[]): Generator<void> {
    let pauseAt = stepRows;
    for (const { list, intervals } of candidates) {
      for (const interval of intervals) {
        let last: Position | undefined;
        do {
          if (++this.cost >= pauseAt) {
            yield;
            pauseAt = this.cost + stepRows;
          }
          last = this.#scan(list, interval, last, pauseAt);
        } while (last !== undefined);
      }
    }
  }

  /** Scans an interval from behind `last`. Returns where it has paused, unless it has finished. */
  #scan(
    list: List,
    interval: Interval,
    last: Position | undefined,
    pauseAt: number,
  ): Position | undefined {
    const { from, to } = spanOf(list, interval);
    for (let at = last ? list.seekAfter(...last) : from; at < to; at++) {
      const entry = list.itemAt(at);
      const isNew = !this.#seenBeside(entry)!.has(entry);
      if (isNew) this.count(entry, 1);
      this.cost += isNew ? weightOf(entry, this.names) : 1;
      if (this.cost >= pauseAt) return [list.valueAt(at), entry.key];
    }
    return undefined;
  }
}

type Position = readonly [value: IndexValue, key: string];

export class Sorted implements Content {
  readonly list = new SortedList<Entry>();
  readonly #order: string | undefined;

  constructor(order: string | undefined) {
    this.#order = order;
  }

  get bytes(): number {
    return this.list.size * sizes.row;
  }

  count(entry: Entry, sign: number): void {
    if (sign > 0) this.list.add(sortValue(entry, this.#order), entry);
    else this.list.delete(sortValue(entry, this.#order), entry);
  }
}

export class Totals implements Content {
  readonly groups = new Sums();
  /** Counts each row once, whereas a row with an array may be in several groups. */
  readonly overall = new Sums();
  readonly #by: string | undefined;
  readonly #sum: string | undefined;

  constructor(by?: string, sum?: string) {
    this.#by = by;
    this.#sum = sum;
  }

  get bytes(): number {
    return this.groups.size * sizes.group;
  }

  count({ values }: Row, sign: number): void {
    const amount = this.#sum === undefined ? 0 : values[this.#sum];
    const change = typeof amount === "number" ? sign * amount : 0;
    this.overall.add(null, sign, change);
    if (this.#by === undefined) return;
    for (const value of elementsOf(values[this.#by])) this.groups.add(value, sign, change);
  }
}
