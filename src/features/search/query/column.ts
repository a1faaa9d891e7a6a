/** The rows of a table, sorted by one indexed value. A row with an array is there once per element. */
import type { IndexValue } from "../../../definition/search.ts";
import { compareTypes } from "./order.ts";
import {
  elementsOf,
  isArray,
  isPlaceholder,
  isWordList,
  plainCell,
  type Cell,
  type Entry,
} from "./row.ts";
import { SortedList } from "./sorted-list.ts";
import type { ValueType } from "./value-types.ts";

const sampleOf = { boolean: false, number: 0, string: "" };

/** The values that a write takes out of a column, and those that it puts in. */
export interface Difference {
  readonly removed: readonly IndexValue[];
  readonly added: readonly IndexValue[];
}

export class Column {
  readonly name: string;
  readonly list = new SortedList<Entry>();
  /** The rows that are in `list` under `null`, because their entry of the index has failed. */
  readonly failed = new SortedList<Entry>();
  /** The rows that are in `list` under the start of a long text. Here each is once, under `null`. */
  readonly cut = new SortedList<Entry>();
  #arrayCount = 0;
  #hasWords = false;

  constructor(name: string) {
    this.name = name;
  }

  get hasArrays(): boolean {
    return this.#arrayCount > 0;
  }

  get hasWords(): boolean {
    return this.#hasWords;
  }

  holds(type: ValueType): boolean {
    const first = this.list.seek((value) => compareTypes(value, sampleOf[type]) >= 0);
    return first < this.list.size && typeof this.list.valueAt(first) === type;
  }

  /** Moves an entry, unless its cell is unchanged. The cell of an absent row is `undefined`. */
  move(entry: Entry, before: Cell | undefined, after: Cell | undefined): Difference | undefined {
    if (isSame(before, after)) return undefined;
    const difference = differenceOf(before, after);
    apply(this.list, entry, difference);
    if (entry.unindexed?.includes(this.name)) {
      if (before !== undefined)
        (isPlaceholder(before) ? this.failed : this.cut).delete(null, entry);
      if (after !== undefined) (isPlaceholder(after) ? this.failed : this.cut).add(null, entry);
    }
    this.#arrayCount += Number(isArray(plainCell(after))) - Number(isArray(plainCell(before)));
    this.#hasWords ||= isWordList(after);
    return difference;
  }
}

function apply(list: SortedList<Entry>, entry: Entry, { removed, added }: Difference): void {
  for (const value of removed) list.delete(value, entry);
  for (const value of added) list.add(value, entry);
}

function isSame(a: Cell | undefined, b: Cell | undefined): boolean {
  if (!isArray(a) || !isArray(b)) return a === b;
  return a.length === b.length && a.every((value, at) => value === b[at]);
}

function differenceOf(before: Cell | undefined, after: Cell | undefined): Difference {
  const removed = before === undefined ? [] : elementsOf(before);
  const added = after === undefined ? [] : elementsOf(after);
  if (!isArray(plainCell(before)) || !isArray(plainCell(after))) return { removed, added };
  const old = new Set(removed);
  return { added: added.filter((value) => !old.delete(value)), removed: [...old] };
}
