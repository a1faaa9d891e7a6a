/**
 * The counters, cells and dicts in an entity's image. Nodes carry no type: the field's tag
 * determines what is at each depth. Writers are indexes into the entity's vector.
 *
 * Most calls use a small part of a key, so a large field can stay encoded. A dict then decodes its
 * keys on first use, and a cell its value. What is still encoded is copied into the next image.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { entriesOf, linkedCell, type CellEntry, type EntryFields } from "../crdt/cell-entry.ts";
import { noToken } from "../crdt/copy-on-write.ts";
import { linked, runsOf, type RunFields } from "../crdt/counter-run.ts";
import { asCounter, DictNode, keyBytes, nodeBytes, type StateNode } from "../crdt/dict-node.ts";
import type { LeafType } from "../crdt/field-tag.ts";
import { LayeredMap } from "../crdt/layered-map.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import { decoding, malformed } from "./damage.ts";
import { LazyCell } from "./lazy-cell.ts";
import { isSmallEvent } from "../envelope/feed.ts";
import { PackedCell } from "./packed-cell.ts";
import * as scalars from "./scalar-bytes.ts";

/** Smaller fields are decoded at once, which is cheaper than keeping their bytes. Tests lower it. */
export const lazyLimits = { fieldBytesMin: 256 };

/**
 * A cache of the encoded values of cells. `Entity.pack` writes an entity twice, to store it and to
 * hash it, and with this cache encodes each value only once.
 */
export type EncodedValues = Map<CellEntry, Uint8Array>;
/** The shortest string that is cached. Shorter ones are quicker to encode again than to look up. */
const reusedLengthMin = 32;

export interface NodeWriting {
  readonly writer: ByteWriter;
  /** The entity's vector. */
  readonly pairs: readonly number[];
  readonly canonical: boolean;
  readonly encoded?: EncodedValues | undefined;
}

export interface NodeReading {
  readonly reader: ByteReader;
  /** All the bytes of `reader`. */
  readonly source: Uint8Array;
  readonly pairs: readonly number[];
  /** Unless this is set, values are decoded at once. `raw` gives their bytes in their place, and `events` keeps small events encoded. */
  readonly values?: "lazy" | "raw" | "events";
}

/** Like `readNode`, but a large field keeps its bytes, and decodes them on first use. */
export function readNodeLazily(reading: NodeReading, depth: number, leaf: LeafType): StateNode {
  const { reader, source, pairs } = reading;
  if (reader.remaining < lazyLimits.fieldBytesMin) return readNode(reading, depth, leaf);
  const start = reader.position;
  skipNode(reading, depth, leaf);
  const length = reader.position - start;
  reader.rewind(start);
  if (length < lazyLimits.fieldBytesMin) return readNode(reading, depth, leaf);
  const bytes = reader.raw(length);
  // A view keeps its whole buffer alive, so it serves only if the field is most of that.
  const isMost = 2 * length > source.buffer.byteLength;
  const kept = isMost ? bytes : new Uint8Array(bytes);
  if (depth === 0) return readNode(lazyReading(kept, pairs), depth, leaf);
  return new DictNode(noToken, new LazyChildren(kept, pairs.slice(), depth, leaf));
}

function lazyReading(source: Uint8Array, pairs: readonly number[]): NodeReading {
  return { reader: new ByteReader(source), source, pairs, values: "lazy" };
}

/**
 * The encoded children of a dict. This is a class because V8 allocates a literal in the old generation
 * once many of its kind have survived. Each read key's bytes would then stay until a full collection.
 */
export class LazyChildren {
  readonly bytes: Uint8Array;
  readonly pairs: readonly number[];
  readonly #depth: number;
  readonly #leaf: LeafType;

  constructor(bytes: Uint8Array, pairs: readonly number[], depth: number, leaf: LeafType) {
    this.bytes = bytes;
    this.pairs = pairs;
    this.#depth = depth;
    this.#leaf = leaf;
  }

  decode(): LayeredMap<StateNode> {
    const reading = lazyReading(this.bytes, this.pairs);
    return decoding("a stored map", () => readChildren(reading, this.#depth, this.#leaf));
  }
}

function readLazyCell(reading: NodeReading): LazyCell {
  const { reader, source } = reading;
  const writer = readWriter(reading);
  const sequence = scalars.readPositive(reader);
  const hybridTime = reader.varint();
  const length = reader.varint();
  const start = reader.position;
  reader.skip(length);
  const encoded = { source, start, end: reader.position, bytes: undefined };
  return new LazyCell(writer, sequence, hybridTime, encoded);
}

/** A node's estimated size, or any number above `max` if it is larger or a table. It decodes nothing. */
export function bytesUpTo(node: StateNode, max: number): number {
  if (node instanceof LazyCell && node.next === undefined)
    return node.encoded?.length ?? node.bytes;
  if (node.type === "table") return max + 1;
  if (node.type !== "dict") return nodeBytes(node);
  if (node.encoded !== undefined) return node.encoded.bytes.length;
  let bytes = 0;
  for (const [key, child] of node.children) {
    bytes += keyBytes(key) + bytesUpTo(child, max - bytes);
    if (bytes > max) break;
  }
  return bytes;
}

/** Encodes any node but a table. */
export function writeNode(writing: NodeWriting, node: StateNode): void {
  if (node.type === "dict") writeDict(writing, node);
  else if (node.type === "cell") writeCell(writing, node);
  else {
    const runs = runsOf(asCounter(node));
    writing.writer.varint(runs.length);
    for (const run of runs) writeRun(writing, run);
  }
}

function writeDict(writing: NodeWriting, dict: DictNode): void {
  const { writer, canonical } = writing;
  if (!canonical && dict.encoded !== undefined && sameWriters(dict.encoded.pairs, writing.pairs)) {
    writer.raw(dict.encoded.bytes);
    return;
  }
  const { children } = dict;
  writer.varint(children.size);
  for (const key of canonical ? [...children.keys()].sort() : children.keys()) {
    writer.string(key);
    writeNode(writing, children.get(key)!);
  }
}

function sameWriters(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((id, index) => index % 2 === 1 || id === b[index]);
}

function writeCell(writing: NodeWriting, cell: CellEntry): void {
  const { writer } = writing;
  writer.varint(cell.next === undefined ? 1 : entriesOf(cell).length);
  for (let entry: CellEntry | undefined = cell; entry !== undefined; entry = entry.next) {
    writeWriter(writing, entry.writer);
    writer.varint(entry.sequence);
    writer.varint(entry.hybridTime);
    writer.bytes(encodedValue(entry, writing.encoded));
  }
}

function encodedValue(entry: CellEntry, encoded: EncodedValues | undefined): Uint8Array {
  const isEncoded = entry instanceof LazyCell || entry instanceof PackedCell;
  const unused = isEncoded ? entry.encoded : undefined;
  if (unused !== undefined) return unused;
  const { value } = entry;
  const isCostly =
    typeof value === "string" ? value.length >= reusedLengthMin : typeof value === "object";
  if (encoded === undefined || !isCostly) return encodeValue(value);
  let bytes = encoded.get(entry);
  if (bytes === undefined) encoded.set(entry, (bytes = encodeValue(value)));
  return bytes;
}

/** Decodes a state node that has `depth` levels of dicts above its leaves. */
export function readNode(reading: NodeReading, depth: number, leaf: LeafType): StateNode {
  if (depth > 0) return new DictNode(noToken, readChildren(reading, depth, leaf));
  const count = readCount(reading);
  if (leaf === "counter") {
    const runs: RunFields[] = [];
    for (let index = 0; index < count; index += 1) runs.push(readRun(reading));
    return linked(runs) ?? malformed("has an empty counter");
  }
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- cells are told by `type`, never by their class
  if (count === 1 && reading.values === "lazy") return readLazyCell(reading);
  if (count === 1 && reading.values === "events") return readCellOfFeed(reading);
  const entries = [readEntry(reading)];
  for (let index = 1; index < count; index += 1) entries.push(readEntry(reading));
  return linkedCell(entries) ?? malformed("has an empty cell");
}

function readCellOfFeed(reading: NodeReading): CellEntry {
  const raw = readEntry({ ...reading, values: "raw" });
  const encoded = raw.value as Uint8Array;
  const value = decodeValue(encoded);
  const entry = { ...raw, value, bytes: valueBytes(value) };
  return linkedCell([isSmallEvent(entry) ? new PackedCell(entry, encoded) : entry])!;
}

function readChildren(reading: NodeReading, depth: number, leaf: LeafType): LayeredMap<StateNode> {
  const count = readCount(reading);
  const children = new Map<string, StateNode>();
  for (let index = 0; index < count; index += 1) {
    const key = scalars.readString(reading.reader);
    children.set(key, readNode(reading, depth - 1, leaf));
  }
  if (children.size !== count) malformed("has a key twice");
  return new LayeredMap(children);
}

function readCount({ reader }: NodeReading): number {
  const count = reader.count(scalars.lengthMax, 2);
  if (count === 0) malformed("has a place that holds nothing");
  return count;
}

function skipNode(reading: NodeReading, depth: number, leaf: LeafType): void {
  const { reader } = reading;
  for (let left = readCount(reading); left > 0; left -= 1) {
    if (depth > 0) {
      reader.skip(reader.varint());
      skipNode(reading, depth - 1, leaf);
    } else if (leaf === "counter") readRun(reading);
    else {
      // The entry's writer, its sequence, its time and its value.
      if (reader.varint() === 0) skipVarint(reader);
      skipVarint(reader);
      skipVarint(reader);
      reader.skip(reader.varint());
    }
  }
}

function writeRun(writing: NodeWriting, run: RunFields): void {
  const { writer } = writing;
  writeWriter(writing, run.writer);
  writer.varint(run.first);
  writer.varint(run.last - run.first);
  scalars.writeNumber(writer, run.total);
  writer.varint(run.floor);
  if (run.floor > 0) scalars.writeNumber(writer, run.floorTotal);
}

function readRun(reading: NodeReading): RunFields {
  const { reader } = reading;
  const writer = readWriter(reading);
  const first = scalars.readPositive(reader);
  const last = first + reader.varint();
  const total = scalars.readNumber(reader);
  const floor = reader.varint();
  const floorTotal = floor > 0 ? scalars.readNumber(reader) : 0;
  return { writer, first, last, total, floor, floorTotal };
}

function readEntry(reading: NodeReading): EntryFields {
  const { reader } = reading;
  const writer = readWriter(reading);
  const sequence = scalars.readPositive(reader);
  const hybridTime = reader.varint();
  const value = reading.values === "raw" ? reader.bytes() : scalars.readValue(reader);
  return { writer, sequence, hybridTime, value, bytes: valueBytes(value) };
}

function writeWriter(writing: NodeWriting, id: number): void {
  const index = writing.pairs.indexOf(id);
  // Writers are at even indexes; a sequence number may equal a writer id.
  const at = index % 2 === 0 ? index / 2 : findWriter(writing.pairs, id);
  writing.writer.varint(at + 1);
  if (at < 0) writing.writer.varint(id);
}

function readWriter(reading: NodeReading): number {
  const at = reading.reader.varint();
  if (at === 0) return scalars.readPositive(reading.reader);
  return reading.pairs[(at - 1) * 2] ?? malformed("names a writer that it does not list");
}

function findWriter(pairs: readonly number[], id: number): number {
  for (let index = 0; index < pairs.length; index += 2) {
    if (pairs[index] === id) return index / 2;
  }
  return -1;
}

function skipVarint(reader: ByteReader): void {
  while (reader.u8() >= 0x80);
}
