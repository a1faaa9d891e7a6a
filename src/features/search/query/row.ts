/** A key's indexed values, and how searches read those that are arrays. */
import type { IndexValue, Match } from "../../../definition/search.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { compareValues } from "./order.ts";

/** What one function of an index has returned. */
export type Cell = IndexValue | readonly IndexValue[];

/** A key with its indexed values. */
export type Row = Match<Readonly<Record<string, Cell>>>;

/** A row in a table. A write replaces its `values`, so that unaffected lists need no change. */
export interface Entry extends Row {
  values: Row["values"];
  readonly partition: PartitionId;
}

/** The estimated memory overhead of a row and of a value, in bytes. */
const sizes = { row: 144, value: 32 };

export function isArray(cell: Cell | undefined): cell is readonly IndexValue[] {
  return Array.isArray(cell);
}

/** Returns the distinct values under which a cell is found. An empty array counts as `null`. */
export function elementsOf(cell: Cell = null): readonly IndexValue[] {
  if (!isArray(cell)) return [cell];
  return cell.length === 0 ? [null] : [...new Set(cell)];
}

export function someElement(
  cell: Cell | undefined,
  meets: (value: IndexValue) => boolean,
): boolean {
  if (!isArray(cell)) return meets(cell ?? null);
  return cell.length === 0 ? meets(null) : cell.some(meets);
}

/** Returns what a row is sorted by: the named value, an array's least element, or else the key. */
export function sortValue({ key, values }: Row, order: string | undefined): IndexValue {
  const cell = order === undefined ? key : (values[order] ?? null);
  if (!isArray(cell)) return cell;
  return cell.reduce((a, b) => (compareValues(a, b) <= 0 ? a : b), cell[0] ?? null);
}

/** Returns the row that an entry holds now. Later writes do not change it. */
export function rowOf({ key, values, unindexed }: Row): Row {
  return unindexed ? { key, values, unindexed } : { key, values };
}

/** The work of reading the named values of a row: 1, plus 1 for each element of an array. */
export function weightOf({ values }: Row, names: readonly string[]): number {
  let weight = 1;
  for (const name of names) if (isArray(values[name])) weight += values[name].length;
  return weight;
}

/** Estimates a row's size in memory, which exceeds its size on the wire. */
export function rowBytes({ key, values }: Row): number {
  let bytes = sizes.row + key.length;
  for (const name in values) bytes += cellBytes(values[name]);
  return bytes;
}

function cellBytes(cell: Cell | undefined): number {
  if (isArray(cell)) return cell.reduce<number>((sum, each) => sum + cellBytes(each), sizes.value);
  return sizes.value + (typeof cell === "string" ? cell.length : 0);
}
