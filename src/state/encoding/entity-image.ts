/**
 * A whole entity as bytes:
 *
 *     version u8 · incarnation · hybrid time · vector · past · fields ·
 *       dedupe · outbox · failed · dropped · updates · postponed · parked (if any)
 *
 * Nodes carry no type: the field's tag determines what is at each depth. Writers are indexes into
 * the vector. The canonical form, for hashes only, is sorted, and omits the document and everything
 * obsolete.
 *
 * An entity with tables wraps these bytes, so that its pages can travel without being copied:
 *
 *     6 u8 · length u32 · the above · the rows of each page
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { ChunkReader } from "../../codec/chunk-reader.ts";
import { concatBytes } from "../../codec/concat-bytes.ts";
import { chunksOf, type Chunked } from "../../model/chunked.ts";
import { isTermWriter } from "../../model/writer.ts";
import { CausalVector } from "../crdt/causal-vector.ts";
import { entriesOf, linkedCell, type EntryFields } from "../crdt/cell-entry.ts";
import { Contents } from "../crdt/contents.ts";
import { linked, runsOf, type RunFields } from "../crdt/counter-run.ts";
import { decoding, malformed } from "./damage.ts";
import { DictNode, type StateNode } from "../crdt/dict-node.ts";
import { readEnvelope, writeEnvelope } from "./envelope-bytes.ts";
import type { StoredParts } from "../entity-parts.ts";
import { feedField, isTableField, leafOf, pathLengthOf, type LeafType } from "../crdt/field-tag.ts";
import { LayeredMap } from "../crdt/layered-map.ts";
import { noToken } from "../crdt/copy-on-write.ts";
import { noPast, type PastWriters } from "../crdt/past-writers.ts";
import * as scalars from "./scalar-bytes.ts";
import { readTable, writeTable, writeTableHash } from "./table-bytes.ts";
import { valueBytes } from "../crdt/stored-value.ts";

const imageVersion = 5;
const pagedVersion = 6;
const pagedHeaderBytes = 5;
const noRows = new ChunkReader([]);
const output = new ByteWriter(8 * 1024);
/**
 * The flag bits of an encoded `PastWriters`. `stays` means that no writer may be pruned from the
 * version vector. `left` means that a list of pruned writers follows.
 */
const pastBits = { stays: 1, left: 2 } as const;

/**
 * Encodes a whole entity.
 * @param hashAt selects the canonical form for hashing, which omits call records that expired
 *   before this time
 */
export function writeImage(parts: StoredParts, hashAt?: number): Uint8Array {
  return flatten(writeChunks(parts, hashAt));
}

/** The result of `writeImage`, in chunks that share the pages of tables if there are any. */
export function writeChunks(parts: StoredParts, hashAt?: number): Chunked {
  const canonical = hashAt !== undefined;
  const writer = output;
  // Discard what an earlier failure may have left.
  writer.truncate(0);
  const writing: Writing = { writer, pairs: parts.context.pairs, canonical, rows: [] };
  writer.u8(imageVersion);
  writer.varint(parts.incarnation);
  writer.varint(parts.hybridTime);
  scalars.writePairs(writer, parts.context.pairs);
  writePast(writer, parts.context.past ?? noPast);
  const fields = parts.contents.entries(canonical);
  if (parts.feedIfAny !== undefined) fields.push(...parts.feedIfAny.entries(canonical));
  writeFields(writing, fields);
  writeEnvelope(writer, parts, hashAt);
  const head = writer.take();
  if (writing.rows.length === 0) return head;
  writer.u8(pagedVersion);
  writer.u32(head.length);
  return [writer.take(), head, ...writing.rows];
}

type Fields = readonly (readonly [string, StateNode])[];

/** Encodes fields for hashing. The result does not depend on the rest of their entity. */
export function canonicalFields(fields: Fields): Uint8Array {
  output.truncate(0);
  writeFields({ writer: output, pairs: [], canonical: true, rows: [] }, fields);
  return output.take();
}

function writeFields(writing: Writing, fields: Fields): void {
  writing.writer.varint(fields.length);
  for (const [field, node] of fields) {
    writing.writer.string(field);
    writeNode(writing, node);
  }
}

/**
 * Decodes a whole entity.
 * @param rawField a field whose values stay encoded, for a caller that decodes them in slices
 * @throws LatticeError `incompatible` if the image is malformed
 */
export function readImage(name: string, image: Chunked, rawField?: string): StoredParts {
  return decoding(`a copy of ${name}`, () => {
    const { head, rows } = unwrap(image);
    const reader = new ByteReader(head);
    if (reader.u8() !== imageVersion) malformed("has an unknown version");
    const incarnation = reader.varint();
    const hybridTime = reader.varint();
    const context = readVector(reader);
    const reading: Reading = {
      reader,
      pairs: context.pairs,
      rows,
      checksRows: image instanceof Uint8Array,
    };
    const { contents, feedIfAny } = readFields(reading, rawField);
    const envelope = readEnvelope(reader, name);
    reader.finish();
    if (rows.remaining > 0) malformed("has bytes left over");
    return { incarnation, hybridTime, context, contents, feedIfAny, ...envelope };
  });
}

/** Separates the rows of an image's tables from the rest. */
function unwrap(image: Chunked): { readonly head: Uint8Array; readonly rows: ChunkReader } {
  const chunks = chunksOf(image);
  if (chunks[0]?.[0] !== pagedVersion) return { head: flatten(image), rows: noRows };
  const rows = new ChunkReader(chunks);
  const length = new ByteReader(rows.take(pagedHeaderBytes).subarray(1)).u32();
  return { head: rows.take(length), rows };
}

function flatten(bytes: Chunked): Uint8Array {
  return bytes instanceof Uint8Array ? bytes : concatBytes(bytes);
}

interface Writing {
  readonly writer: ByteWriter;
  readonly pairs: readonly number[];
  readonly canonical: boolean;
  /** The rows of the pages that have been written so far. */
  readonly rows: Uint8Array[];
}

interface Reading {
  readonly rows: ChunkReader;
  /**
   * Whether to verify every row. That is too slow for an image in chunks, which comes from
   * another node, from the log, which has checksums, or from a restore, which verifies it in slices.
   */
  readonly checksRows: boolean;
  readonly isRaw?: true;
  readonly reader: ByteReader;
  readonly pairs: readonly number[];
}

function readVector(reader: ByteReader): CausalVector {
  const pairs = scalars.readPairs(reader);
  for (let index = 2; index < pairs.length; index += 2) {
    if (pairs[index]! <= pairs[index - 2]!) malformed("has writers out of order");
  }
  return new CausalVector(pairs, readPast(reader));
}

function writePast(writer: ByteWriter, { left, digest, stays }: PastWriters): void {
  const hasRetired = left.length > 0;
  writer.u8((stays ? pastBits.stays : 0) | (hasRetired ? pastBits.left : 0));
  if (!hasRetired) return;
  scalars.writeIds(writer, left);
  writer.varint(digest);
}

function readPast(reader: ByteReader): PastWriters | undefined {
  const bits = reader.u8();
  if (bits === 0) return undefined;
  if (bits > (pastBits.stays | pastBits.left)) malformed("has an unknown past");
  const stays = (bits & pastBits.stays) !== 0;
  if ((bits & pastBits.left) === 0) return { ...noPast, stays };
  const left = scalars.readIds(reader);
  if (left.length === 0 || !left.every(isTermWriter)) malformed("has retired no term");
  return { left, digest: reader.varint(), stays };
}

function readFields(
  reading: Reading,
  rawField?: string,
): Pick<StoredParts, "contents" | "feedIfAny"> {
  const { reader } = reading;
  const contents = new Contents();
  let feedIfAny: Contents | undefined;
  const count = reader.count(scalars.lengthMax, 3);
  for (let index = 0; index < count; index += 1) {
    const field = scalars.readName(reader);
    const steps = pathLengthOf(field);
    const part = field === feedField ? (feedIfAny ??= new Contents()) : contents;
    if (steps === 0 || part.get(field) !== undefined) malformed("has a field of no kind");
    if (isTableField(field)) part.put(field, readTable(reader, reading.rows, reading.checksRows));
    else
      part.put(
        field,
        readNode(
          field === rawField ? { ...reading, isRaw: true } : reading,
          steps - 1,
          leafOf(field),
        ),
      );
  }
  return { contents, feedIfAny };
}

function writeNode(writing: Writing, node: StateNode): void {
  const { writer } = writing;
  switch (node.type) {
    case "counter": {
      const runs = runsOf(node);
      writer.varint(runs.length);
      for (const run of runs) writeRun(writing, run);
      return;
    }
    case "cell": {
      const entries = entriesOf(node);
      writer.varint(entries.length);
      for (const entry of entries) {
        writeWriter(writing, entry.writer);
        writer.varint(entry.sequence);
        writer.varint(entry.hybridTime);
        scalars.writeValue(writer, entry.value);
      }
      return;
    }
    case "table":
      if (writing.canonical) writeTableHash(writer, node);
      else writeTable(writer, node, writing.rows);
      return;
    case "dict": {
      writer.varint(node.children.size);
      const children = [...node.children];
      if (writing.canonical) children.sort(([a], [b]) => (a < b ? -1 : 1));
      for (const [key, child] of children) {
        writer.string(key);
        writeNode(writing, child);
      }
    }
  }
}

/** Decodes a state node that has `depth` levels of dicts above its leaves. */
function readNode(reading: Reading, depth: number, leaf: LeafType): StateNode {
  const { reader } = reading;
  const count = reader.count(scalars.lengthMax, 2);
  if (count === 0) malformed("has a place that holds nothing");
  if (depth > 0) return readDict(reading, count, depth, leaf);
  if (leaf === "counter") {
    const runs: RunFields[] = [];
    for (let index = 0; index < count; index += 1) runs.push(readRun(reading));
    return linked(runs) ?? malformed("has an empty counter");
  }
  const entries: EntryFields[] = [];
  for (let index = 0; index < count; index += 1) entries.push(readEntry(reading));
  return linkedCell(entries) ?? malformed("has an empty cell");
}

function readDict(reading: Reading, count: number, depth: number, leaf: LeafType): DictNode {
  const children = new Map<string, StateNode>();
  for (let index = 0; index < count; index += 1) {
    const key = scalars.readString(reading.reader);
    children.set(key, readNode(reading, depth - 1, leaf));
  }
  if (children.size !== count) malformed("has a key twice");
  return new DictNode(noToken, new LayeredMap(children));
}

function writeRun(writing: Writing, run: RunFields): void {
  const { writer } = writing;
  writeWriter(writing, run.writer);
  writer.varint(run.first);
  writer.varint(run.last - run.first);
  scalars.writeNumber(writer, run.total);
  writer.varint(run.floor);
  if (run.floor > 0) scalars.writeNumber(writer, run.floorTotal);
}

function readRun(reading: Reading): RunFields {
  const { reader } = reading;
  const writer = readWriter(reading);
  const first = scalars.readPositive(reader);
  const last = first + reader.varint();
  const total = scalars.readNumber(reader);
  const floor = reader.varint();
  const floorTotal = floor > 0 ? scalars.readNumber(reader) : 0;
  return { writer, first, last, total, floor, floorTotal };
}

function readEntry(reading: Reading): EntryFields {
  const { reader } = reading;
  const writer = readWriter(reading);
  const sequence = scalars.readPositive(reader);
  const hybridTime = reader.varint();
  const value = reading.isRaw ? reader.bytes() : scalars.readValue(reader);
  return { writer, sequence, hybridTime, value, bytes: valueBytes(value) };
}

function writeWriter(writing: Writing, id: number): void {
  const index = writing.pairs.indexOf(id);
  // Writers are at even indexes; a sequence number may equal a writer id.
  const at = index % 2 === 0 ? index / 2 : findWriter(writing.pairs, id);
  writing.writer.varint(at + 1);
  if (at < 0) writing.writer.varint(id);
}

function readWriter(reading: Reading): number {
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
