/**
 * A cell: the last values that concurrent writers wrote to one place. Registers, flags, extremes,
 * elements of sets and entries of value maps are all cells; they differ only in which entry readers
 * see.
 *
 * A cell is a dot store (Almeida et al. 2018, `DotFun`): a write replaces the entries that its
 * writer had seen and keeps the others. So there is at most one entry per writer, and only one in
 * total unless writers were concurrent. The loser of concurrent writes stays until a writer that
 * has seen it writes, because deleting the winner must not remove it.
 *
 * Entries are immutable and form a list ordered by writer.
 */
import type { WriterId } from "../../model/ids.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { CausalVector } from "./causal-vector.ts";
import { isSeen, type Removal, type Seen } from "./seen.ts";

export class CellEntry {
  readonly type = "cell";
  readonly writer: WriterId;
  readonly sequence: number;
  readonly hybridTime: HybridTime;
  readonly value: Value;
  /** Estimated encoded bytes of the value. */
  readonly bytes: number;
  readonly next: CellEntry | undefined;

  constructor(entry: EntryFields, next: CellEntry | undefined) {
    this.writer = entry.writer;
    this.sequence = entry.sequence;
    this.hybridTime = entry.hybridTime;
    this.value = entry.value;
    this.bytes = entry.bytes;
    this.next = next;
  }

  /**
   * Copies an entry whose value is still encoded, with another `next`. Decoded values can take many times
   * the memory, which a node may lack while it merges the concurrent writes of a split.
   */
  linkedUndecoded?(next: CellEntry | undefined): CellEntry | undefined;
}

export type EntryFields = Omit<CellEntry, "type" | "next">;

/** Estimated encoded bytes of an entry without its value. */
export const entryBytes = 16;

/** Returns the cell with `entry` added, and without the entries that its writer had seen. */
export function writeToCell(
  cell: CellEntry | undefined,
  removal: Removal,
  entry: EntryFields,
): CellEntry {
  if (cell === undefined) return cellOf(entry);
  if (cell.next === undefined && isSeen(removal, cell.writer, cell.sequence)) return cellOf(entry);
  const kept = entriesOf(cell).filter((old) => !isSeen(removal, old.writer, old.sequence));
  return linkedCell([...kept, entry])!;
}

/** Returns the cell that holds only `entry`. Copying one that is such a cell would decode its value. */
function cellOf(entry: EntryFields | CellEntry): CellEntry {
  return "type" in entry && entry.next === undefined ? entry : new CellEntry(entry, undefined);
}

export function removeFromCell(cell: CellEntry, removal: Removal): CellEntry | undefined {
  if (cell.next === undefined) {
    return isSeen(removal, cell.writer, cell.sequence) ? undefined : cell;
  }
  return linkedCell(entriesOf(cell).filter((old) => !isSeen(removal, old.writer, old.sequence)));
}

/** One replica's copy of a cell, with that replica's version vector. */
export interface CellCopy {
  readonly cell: CellEntry | undefined;
  readonly vector: CausalVector;
}

/** Merges two copies of a cell. An entry that one side has seen but lacks stays removed. */
export function mergeCells(a: CellCopy, b: CellCopy): CellEntry | undefined {
  const merged: EntryFields[] = [];
  for (const entry of entriesOf(a.cell)) {
    if (holds(b.cell, entry) || !b.vector.covers(entry.writer, entry.sequence)) merged.push(entry);
  }
  for (const entry of entriesOf(b.cell)) {
    if (!holds(a.cell, entry) && !a.vector.covers(entry.writer, entry.sequence)) merged.push(entry);
  }
  return linkedCell(merged);
}

/** The cell's last-writer-wins entry: the latest by hybrid time, with ties broken by writer id. */
export function winner(cell: CellEntry): CellEntry {
  let best = cell;
  for (let entry = cell.next; entry !== undefined; entry = entry.next) {
    // The list ascends by writer, so an equal time goes to the later entry.
    if (entry.hybridTime >= best.hybridTime) best = entry;
  }
  return best;
}

/** The (writer, sequence) pairs of a cell's entries, except `writer`'s own entry. */
export function seenInCell(cell: CellEntry | undefined, writer: WriterId): Seen {
  if (cell === undefined) return [];
  const seen: number[] = [];
  for (let entry: CellEntry | undefined = cell; entry !== undefined; entry = entry.next) {
    if (entry.writer !== writer) seen.push(entry.writer, entry.sequence);
  }
  return seen;
}

/** The (writer, sequence) pairs of all of a cell's entries. */
export function dotsOf(cell: CellEntry | undefined): Seen {
  // No writer has the id 0.
  return seenInCell(cell, 0);
}

export function cellBytes(cell: CellEntry | undefined): number {
  let bytes = 0;
  for (let entry = cell; entry !== undefined; entry = entry.next) bytes += entryBytes + entry.bytes;
  return bytes;
}

/** A cell's entries as an array, ordered by writer. */
export function entriesOf(cell: CellEntry | undefined): CellEntry[] {
  const entries: CellEntry[] = [];
  for (let entry = cell; entry !== undefined; entry = entry.next) entries.push(entry);
  return entries;
}

/** Sorts `entries` by writer and links them into a cell. Returns `undefined` if there are none. */
export function linkedCell(entries: EntryFields[]): CellEntry | undefined {
  entries.sort((a, b) => a.writer - b.writer || a.sequence - b.sequence);
  let next: CellEntry | undefined;
  for (let index = entries.length - 1; index >= 0; index -= 1) {
    const entry = entries[index]!;
    next = entry.linkedUndecoded?.(next) ?? new CellEntry(entry, next);
  }
  return next;
}

function holds(cell: CellEntry | undefined, wanted: CellEntry): boolean {
  for (let entry = cell; entry !== undefined; entry = entry.next) {
    if (entry.writer === wanted.writer && entry.sequence === wanted.sequence) return true;
  }
  return false;
}
