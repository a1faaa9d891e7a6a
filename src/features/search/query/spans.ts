/** Finds the parts of sorted lists that a search needs, and reads several of them as one. */
import type { IndexValue } from "../../../definition/search.ts";
import { everything, type Interval } from "./conditions.ts";
import { bisect } from "../../../model/bisect.ts";
import { compareTexts, compareValues } from "./order.ts";
import type { FindQuery } from "./query.ts";
import { sortValue, type Entry, type Row } from "./row.ts";
import type { SortedList } from "./sorted-list.ts";

export type List = SortedList<Entry>;

/** The positions `from` up to but excluding `to` in a list. They are valid until it changes. */
export interface Span {
  readonly list: List;
  readonly from: number;
  readonly to: number;
}

/** @param keys narrows an interval of a single value to some of its keys */
export function spanOf(list: List, interval = everything, keys?: Interval): Span {
  if (interval === everything || list.size === 0) return { list, from: 0, to: list.size };
  const place = (value: IndexValue, entry: Entry): number =>
    interval(value) || (keys?.(entry.key) ?? 0);
  const from = list.seek((value, entry) => place(value, entry) >= 0);
  return { list, from, to: list.seek((value, entry) => place(value, entry) > 0) };
}

export function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { from, to }) => sum + to - from, 0);
}

interface Position {
  readonly value: IndexValue;
  readonly entry: Row;
}

/** The next entry of a span, and how many remain including it. */
interface Head {
  readonly list: List;
  at: number;
  remaining: number;
  value: IndexValue;
  entry: Entry;
}

/** Merges spans that are sorted in a search's order, starting behind its `after`. */
export class Merge {
  /** The heads of the unfinished spans, with the next one last. */
  readonly #heads: Head[] = [];
  readonly #step: number;
  readonly #isByKey: boolean;

  /** @param skipped how many entries of each span to jump over */
  constructor(spans: readonly Span[], query: FindQuery, skipped: number) {
    const { after, order, descending } = query;
    this.#step = descending ? -1 : 1;
    this.#isByKey = order === undefined;
    const start = after && { value: sortValue(after, order), entry: after };
    for (const span of spans) {
      const { list, from, to } = start ? this.#behind(span, start) : span;
      const at = descending ? to - 1 - skipped : from + skipped;
      const remaining = to - from - skipped;
      if (remaining > 0)
        this.#heads.push({ list, at, remaining, value: list.valueAt(at), entry: list.itemAt(at) });
    }
    this.#heads.sort((a, b) => this.#compare(b, a));
  }

  /** Returns the next entry. One that is in several spans comes several times in a row. */
  next(): Entry | undefined {
    const head = this.#heads.pop();
    if (head === undefined || --head.remaining === 0) return head?.entry;
    const { entry, list } = head;
    head.at += this.#step;
    head.value = list.valueAt(head.at);
    head.entry = list.itemAt(head.at);
    const at = bisect(this.#heads, (other) => this.#compare(other, head) < 0);
    if (at === this.#heads.length) this.#heads.push(head);
    else this.#heads.splice(at, 0, head);
    return entry;
  }

  /** Returns the part of a span that the search reaches after `start`. */
  #behind({ list, from, to }: Span, start: Position): Span {
    const isRising = this.#step > 0;
    let [low, high] = [from, to];
    while (low < high) {
      const at = (low + high) >>> 1;
      const isBehind =
        this.#compare({ value: list.valueAt(at), entry: list.itemAt(at) }, start) > 0;
      if (isBehind === isRising) high = at;
      else low = at + 1;
    }
    return isRising ? { list, from: low, to } : { list, from, to: low };
  }

  #compare(a: Position, b: Position): number {
    const byValue = this.#isByKey ? 0 : compareValues(a.value, b.value);
    return this.#step * (byValue || compareTexts(a.entry.key, b.entry.key));
  }
}
