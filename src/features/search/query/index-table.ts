/**
 * The rows of one function in some partitions, sorted by key and again by each indexed value.
 * `table-search.ts` reads them.
 */
import type { PartitionId } from "../../../model/ids.ts";
import { Column, type Difference } from "./column.ts";
import { isArray, plainCell, rowBytes, rowOf, type Entry, type Row } from "./row.ts";
import { SortedList } from "./sorted-list.ts";
import { stepRows } from "./view.ts";
import { Views } from "./views.ts";

/** Removing a row takes about as long as passing over this many. */
const removalCost = 16;

export class IndexTable {
  readonly byKey = new SortedList<Entry>();
  readonly columns: ReadonlyMap<string, Column>;
  readonly views: Views = new Views(this);
  readonly #rowCounts = new Map<PartitionId, number>();
  /** A number that rises whenever `partitions` changes. */
  epoch = 0;
  #rowBytes = 0;
  #sweptTo = 0;

  constructor(names: readonly string[]) {
    this.columns = new Map(names.map((name) => [name, new Column(name)]));
  }

  get size(): number {
    return this.byKey.size;
  }

  /** The table's estimated memory, without its views. */
  get rowBytes(): number {
    return this.#rowBytes;
  }

  get hasWords(): boolean {
    for (const column of this.columns.values()) if (column.hasWords) return true;
    return false;
  }

  /** The partitions that have rows here. */
  get partitions(): PartitionId[] {
    return [...this.#rowCounts.keys()];
  }

  countOf(partition: PartitionId): number {
    return this.#rowCounts.get(partition) ?? 0;
  }

  /**
   * Sets a key's indexed values, or removes the key if `values` is `undefined`.
   * @returns the rows that were removed and added
   */
  set(
    partition: PartitionId,
    key: string,
    values?: Row["values"],
    unindexed?: Row["unindexed"],
  ): readonly Row[] {
    const old = this.byKey.get(key, key);
    if (old && values && String(old.unindexed) === String(unindexed))
      return this.#update(old, values);
    const rows = old ? [this.#remove(old)] : [];
    if (values === undefined) return rows;
    const entry = unindexed ? { key, values, partition, unindexed } : { key, values, partition };
    this.byKey.add(key, entry);
    for (const column of this.columns.values()) column.move(entry, undefined, values[column.name]);
    this.#count(entry, 1);
    return [...rows, rowOf(entry)];
  }

  /** Takes one step on an endless round through the rows, and removes and returns those of some partitions. */
  sweep(leaves: (partition: PartitionId) => boolean): Entry[] {
    const removed: Entry[] = [];
    if (this.#sweptTo >= this.size) this.#sweptTo = 0;
    for (let work = 0; work < stepRows && this.#sweptTo < this.size; work++) {
      const entry = this.byKey.itemAt(this.#sweptTo);
      if (leaves(entry.partition)) {
        removed.push({ ...entry });
        work += removalCost * sizeOf(this.#remove(entry));
      } else this.#sweptTo += 1;
    }
    return removed;
  }

  #remove(entry: Entry): Row {
    const row = rowOf(entry);
    this.byKey.delete(entry.key, entry);
    for (const column of this.columns.values())
      column.move(entry, row.values[column.name], undefined);
    this.#count(entry, -1);
    // A list may keep the entry as a bound, for which the key is enough.
    entry.values = {};
    return row;
  }

  #update(entry: Entry, values: Row["values"]): readonly Row[] {
    let differences: Map<string, Difference> | undefined;
    for (const column of this.columns.values()) {
      const difference = column.move(entry, entry.values[column.name], values[column.name]);
      if (difference) (differences ??= new Map()).set(column.name, difference);
    }
    if (differences === undefined) return [];
    const before = rowOf(entry);
    this.views.count(entry, -1, differences);
    entry.values = values;
    this.views.count(entry, 1, differences);
    this.#rowBytes += rowBytes(entry) - rowBytes(before);
    this.views.trim();
    return [before, rowOf(entry)];
  }

  #count(entry: Entry, sign: number): void {
    const before = this.countOf(entry.partition);
    if (before + sign === 0) this.#rowCounts.delete(entry.partition);
    else this.#rowCounts.set(entry.partition, before + sign);
    if (before === 0 || before + sign === 0) this.epoch += 1;
    this.#rowBytes += sign * rowBytes(entry);
    this.views.count(entry, sign, undefined);
    this.views.trim();
  }
}

/** Counts a row, and each of its array elements and words. */
function sizeOf({ values }: Row): number {
  const lists = Object.values(values).map(plainCell).filter(isArray);
  return lists.reduce((sum, { length }) => sum + length, 1);
}
