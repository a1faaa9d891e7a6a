/**
 * The index of one function on one node: the rows of all its partitions, sorted by key and again by
 * each indexed value. `table-search.ts` reads it.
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

  hasRowsOf(partition: PartitionId): boolean {
    return (this.#rowCounts.get(partition) ?? 0) > 0;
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

  /** Takes one step on an endless round through the rows, and removes those of lost partitions. */
  sweep(isLost: (partition: PartitionId) => boolean): void {
    if (this.#sweptTo >= this.size) this.#sweptTo = 0;
    for (let work = 0; work < stepRows && this.#sweptTo < this.size; work++) {
      const entry = this.byKey.itemAt(this.#sweptTo);
      if (isLost(entry.partition)) work += removalCost * sizeOf(this.#remove(entry));
      else this.#sweptTo += 1;
    }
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
    this.#rowCounts.set(entry.partition, (this.#rowCounts.get(entry.partition) ?? 0) + sign);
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
