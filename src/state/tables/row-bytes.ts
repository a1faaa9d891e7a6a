/**
 * A table's row as bytes:
 *
 *     length · key · for each entry of its cell: writer · sequence · hybrid time · value
 *
 * A row names its writers by id, so its bytes are the same in any page and on any copy. Rows can
 * therefore be moved, compared and hashed without being decoded.
 */
import { ByteReader, emptyBytes } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { finish, mix } from "../../codec/murmur3.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { CellEntry, entriesOf, linkedCell, type EntryFields } from "../crdt/cell-entry.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import { malformed } from "../encoding/damage.ts";
import { readPositive, readString } from "../encoding/scalar-bytes.ts";

/** A cell whose values are still encoded. Writing, removing and merging never look into values. */
export type RawCell = CellEntry;

const output = new ByteWriter(8 * 1024);

/** Encodes a row. A row without a cell takes no bytes. */
export function encodeRow(key: string, cell: RawCell | undefined): Uint8Array {
  if (cell === undefined) return emptyBytes;
  output.truncate(0);
  const opened = output.openBlock();
  output.string(key);
  for (const { writer, sequence, hybridTime, value } of entriesOf(cell)) {
    output.varint(writer);
    output.varint(sequence);
    output.varint(hybridTime);
    output.bytes(value as Uint8Array);
  }
  output.closeBlock(opened);
  return output.take();
}

/** The offset of each of the consecutive rows in `rows`. */
export function rowOffsets(rows: Uint8Array): number[] {
  const reader = new ByteReader(rows);
  const offsets: number[] = [];
  while (reader.remaining > 0) {
    offsets.push(reader.position);
    reader.skip(reader.varint());
  }
  return offsets;
}

/** The bytes of a row among others, and its index. For an absent row, `start` equals `end`. */
export interface RowPlace {
  readonly index: number;
  readonly start: number;
  readonly end: number;
}

/**
 * The offsets of a page's rows, one in each code unit. A string takes a quarter of the memory of an
 * array, and lacks the 200 bytes of overhead of a typed one.
 */
export type RowStarts = string;

export function rowStarts(rows: Uint8Array): RowStarts {
  const offsets = rowOffsets(rows);
  if ((offsets.at(-1) ?? 0) > 0xffff) malformed("has a page that is too large");
  return String.fromCharCode(...offsets);
}

/** Finds the row `key` among consecutive rows, or the place where it would go. */
export function findRow(rows: Uint8Array, starts: RowStarts, key: string): RowPlace {
  let low = 0;
  let high = starts.length;
  while (low < high) {
    const index = (low + high) >>> 1;
    const start = starts.charCodeAt(index);
    const order = compareKeyAt(rows, start, key);
    if (order === 0) return { index, start, end: startOf(rows, starts, index + 1) };
    if (order < 0) low = index + 1;
    else high = index;
  }
  const start = startOf(rows, starts, low);
  return { index: low, start, end: start };
}

function startOf(rows: Uint8Array, starts: RowStarts, index: number): number {
  return index < starts.length ? starts.charCodeAt(index) : rows.length;
}

/** Compares a row's key with `key`, as `<` would. A short key in ASCII is not decoded. */
function compareKeyAt(rows: Uint8Array, offset: number, key: string): number {
  let start = offset;
  // This skips the varint of the row's length.
  while (rows[start++]! >= 0x80);
  const length = rows[start++]!;
  for (let at = 0; at < length; at++) {
    if (at === key.length) return 1;
    const byte = rows[start + at]!;
    if ((byte | length) >= 0x80) {
      const found = keyAt(rows, offset);
      return found < key ? -1 : Number(found > key);
    }
    if (byte !== key.charCodeAt(at)) return byte - key.charCodeAt(at);
  }
  return length - key.length;
}

export function keyAt(rows: Uint8Array, offset: number): string {
  return readString(rowReader(rows, offset));
}

export function cellAt(rows: Uint8Array, offset: number): RawCell {
  const reader = rowReader(rows, offset);
  reader.skip(reader.varint());
  if (reader.remaining === 0) malformed("has an empty row");
  const first = readEntry(reader);
  if (reader.remaining === 0) return new CellEntry(first, undefined);
  const entries = [first];
  while (reader.remaining > 0) entries.push(readEntry(reader));
  return linkedCell(entries)!;
}

function readEntry(reader: ByteReader): EntryFields {
  const writer = readPositive(reader);
  const sequence = readPositive(reader);
  const hybridTime = reader.varint();
  return { writer, sequence, hybridTime, value: reader.bytes(), bytes: 0 };
}

export function cellsIn(rows: Uint8Array): [string, RawCell][] {
  return rowOffsets(rows).map((offset) => [keyAt(rows, offset), cellAt(rows, offset)]);
}

/** Encodes an entry's value, for use in a `RawCell`. */
export function rawEntry(
  { writer, sequence, hybridTime, value }: EntryFields,
  encoded = encodeValue(value),
): EntryFields {
  return { writer, sequence, hybridTime, value: encoded, bytes: 0 };
}

export function decodeCell(cell: RawCell): CellEntry {
  const { writer, sequence, hybridTime, next } = cell;
  const value = decodeValue(cell.value as Uint8Array);
  const entry = { writer, sequence, hybridTime, value, bytes: valueBytes(value) };
  return new CellEntry(entry, next && decodeCell(next));
}

/** The sum, modulo 2^32, of a hash of each row. It does not depend on how rows are grouped. */
export function hashRows(rows: Uint8Array, offsets = rowOffsets(rows)): number {
  let sum = 0;
  for (let index = 0; index < offsets.length; index += 1) {
    const end = offsets[index + 1] ?? rows.length;
    let at = offsets[index]!;
    let hash = 0;
    for (; at + 4 <= end; at += 4)
      hash = mix(
        hash,
        rows[at]! | (rows[at + 1]! << 8) | (rows[at + 2]! << 16) | (rows[at + 3]! << 24),
      );
    for (; at < end; at += 1) hash = mix(hash, rows[at]!);
    sum = (sum + finish(hash, 0)) | 0;
  }
  return sum;
}

function rowReader(rows: Uint8Array, offset: number): ByteReader {
  const reader = new ByteReader(rows);
  reader.skip(offset);
  reader.narrow(reader.varint());
  return reader;
}
