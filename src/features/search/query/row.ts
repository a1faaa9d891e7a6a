/** A key's indexed values, and how searches read those that are arrays or words. */
import type { IndexValue, Match } from "../../../definition/search.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { compareValues } from "./order.ts";

/** What an index holds for one of its functions. */
export type Cell = IndexValue | readonly IndexValue[] | WordList;

/** The words of a text. They never leave the node. */
export interface WordList {
  /** The distinct words, sorted. */
  readonly words: readonly string[];
  /** A hash of the text, which spares splitting it again when another field changes. */
  readonly digest: number | undefined;
}

/** A key with its indexed values. */
export type Row = Match<Readonly<Record<string, Cell>>>;

/** A row in a table. A write replaces its `values`, so that unaffected lists need no change. */
export interface Entry extends Row {
  values: Row["values"];
  readonly partition: PartitionId;
}

/** The estimated memory overhead of a row, a value and a word, in bytes. */
const sizes = { row: 144, value: 32, word: 48 };

export function isArray(cell: Cell | undefined): cell is readonly IndexValue[] {
  return Array.isArray(cell);
}

export function isWordList(cell: Cell | undefined): cell is WordList {
  return typeof cell === "object" && cell !== null && !isArray(cell);
}

/** Whether a row holds only the start of a long text under this name. */
export function isCut({ values, unindexed }: Row, name: string): boolean {
  return unindexed?.includes(name) === true && !isPlaceholder(values[name]);
}

/** Whether the named entry of the index has thrown for a row, or has returned what cannot be indexed. */
export function hasFailed({ values, unindexed }: Row, name: string): boolean {
  return unindexed?.includes(name) === true && isPlaceholder(values[name]);
}

/** Returns a row for which all the named entries have failed. */
export function unknownRow(key: string, names: readonly string[]): Row {
  return { key, values: Object.fromEntries(names.map((name) => [name, null])), unindexed: names };
}

/** Whether a cell that is listed in `unindexed` holds nothing of its true value. */
export function isPlaceholder(cell: Cell | undefined): boolean {
  return cell === null || isWordList(cell);
}

/** Returns a cell with a word list as a plain array. */
export function plainCell(cell: Cell = null): IndexValue | readonly IndexValue[] {
  return isWordList(cell) ? cell.words : cell;
}

/** Returns the distinct values under which a cell is found. An empty array counts as `null`. */
export function elementsOf(cell: Cell = null): readonly IndexValue[] {
  if (isWordList(cell)) return cell.words.length === 0 ? [null] : cell.words;
  if (!isArray(cell)) return [cell];
  return cell.length === 0 ? [null] : [...new Set(cell)];
}

export function someElement(
  cell: Cell | undefined,
  meets: (value: IndexValue) => boolean,
): boolean {
  if (isWordList(cell)) return false;
  if (!isArray(cell)) return meets(cell ?? null);
  return cell.length === 0 ? meets(null) : cell.some(meets);
}

/** Returns what a row is sorted by: the named value, an array's least element, or else the key. */
export function sortValue({ key, values }: Row, order: string | undefined): IndexValue {
  const cell = order === undefined ? key : plainCell(values[order]);
  if (!isArray(cell)) return cell;
  return cell.reduce((a, b) => (compareValues(a, b) <= 0 ? a : b), cell[0] ?? null);
}

/** Returns the row that an entry holds now. Later writes do not change it. */
export function rowOf({ key, values, unindexed }: Row): Row {
  return unindexed ? { key, values, unindexed } : { key, values };
}

/** Returns a row without its word lists, as callers get it. */
export function withoutWords(row: Row): Row {
  const values = Object.entries(row.values).filter(([, cell]) => !isWordList(cell));
  return { ...rowOf(row), values: Object.fromEntries(values) };
}

/**
 * The work of reading the named values of a row: 1, plus 1 for each element of an array. Words add
 * nothing, because they are found by binary search.
 */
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
  if (isWordList(cell))
    return cell.words.reduce((sum, { length }) => sum + sizes.word + length, sizes.row);
  if (isArray(cell)) return cell.reduce<number>((sum, each) => sum + cellBytes(each), sizes.value);
  return sizes.value + (typeof cell === "string" ? cell.length : 0);
}
