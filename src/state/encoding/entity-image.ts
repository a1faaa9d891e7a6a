/**
 * A whole entity as bytes:
 *
 *     version u8 · incarnation · hybrid time · vector · past · fields ·
 *       dedupe · outbox · failed · dropped · updates · postponed · parked (if any)
 *
 * The fields are in `node-bytes.ts` and `table-bytes.ts`. The canonical form, for hashes only, is
 * sorted, and omits the document and everything obsolete.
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
import { Contents } from "../crdt/contents.ts";
import { decoding, malformed } from "./damage.ts";
import type { StateNode } from "../crdt/dict-node.ts";
import { readEnvelope, writeEnvelope } from "./envelope-bytes.ts";
import type { StoredParts } from "../entity-parts.ts";
import {
  feedField,
  ledgerField,
  isHiddenField,
  isTableField,
  leafOf,
  pathLengthOf,
  layoutOf,
} from "../crdt/field-tag.ts";
import {
  readNode,
  readNodeLazily,
  writeNode,
  type EncodedValues,
  type NodeReading,
  type NodeWriting,
} from "./node-bytes.ts";
import { noPast, type PastWriters } from "../crdt/past-writers.ts";
import * as scalars from "./scalar-bytes.ts";
import { readTable, writeTable, writeTableHash } from "./table-bytes.ts";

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
 *   before this time. Hash the result at once, because the next image overwrites it.
 */
export function writeImage(
  parts: StoredParts,
  hashAt?: number,
  encoded?: EncodedValues,
): Uint8Array {
  return flatten(writeChunks(parts, hashAt, encoded));
}

/** The result of `writeImage`, in chunks that share the pages of tables if there are any. */
export function writeChunks(parts: StoredParts, hashAt?: number, encoded?: EncodedValues): Chunked {
  const canonical = hashAt !== undefined;
  const writer = output;
  // Discard what a hash or a failure may have left.
  writer.truncate(0);
  const writing: Writing = { writer, pairs: parts.context.pairs, canonical, encoded, rows: [] };
  writer.u8(imageVersion);
  writer.varint(parts.incarnation);
  writer.varint(parts.hybridTime);
  scalars.writePairs(writer, parts.context.pairs);
  writePast(writer, parts.context.past ?? noPast);
  const fields = parts.contents.entries(canonical);
  if (parts.feedIfAny !== undefined) fields.push(...parts.feedIfAny.entries(canonical));
  if (parts.ledgerIfAny !== undefined) fields.push(...parts.ledgerIfAny.entries(canonical));
  writeFields(writing, fields);
  writeEnvelope(writer, parts, hashAt);
  if (canonical) return writer.peek();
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
    if (node.type !== "table") writeNode(writing, node);
    else if (writing.canonical) writeTableHash(writing.writer, node);
    else writeTable(writing.writer, node, writing.rows);
  }
}

export interface ImageOptions {
  /**
   * The `stateBytes` of this image's summary. With it, large fields are neither decoded nor
   * validated until they are used, so pass it only for bytes that are known to be intact, and
   * that never change.
   */
  readonly stateBytes?: number | undefined;
  /** A field whose values stay encoded, for a caller that decodes them in slices. */
  readonly rawField?: string | undefined;
  /** Reads the tables if the image is only a head, without their rows. */
  readonly readTable?: TableReader;
}

/** Reads the next table from the summaries of its pages. */
export type TableReader = (head: ByteReader) => StateNode;

/**
 * Decodes a whole entity.
 * @throws LatticeError `incompatible` if the image is malformed
 */
export function readImage(name: string, image: Chunked, options: ImageOptions = {}): StoredParts {
  return decoding(`a copy of ${name}`, () => {
    const { head, rows } = unwrap(image);
    const reader = new ByteReader(head);
    if (reader.u8() !== imageVersion) malformed("has an unknown version");
    const incarnation = reader.varint();
    const hybridTime = reader.varint();
    const context = readVector(reader);
    const reading: Reading = {
      reader,
      source: head,
      pairs: context.pairs,
      rows,
      checksRows: image instanceof Uint8Array && options.stateBytes === undefined,
    };
    const fields = readFields(reading, options);
    const feedIfAny = takeApart(fields, feedField);
    const ledgerIfAny = takeApart(fields, ledgerField);
    const { dedupeIfAny, outboxIfAny, documentsIfAny, postponed } = readEnvelope(reader, name);
    reader.finish();
    if (rows.remaining > 0) malformed("has bytes left over");
    const { stateBytes } = options;
    const documentBytes = documentsIfAny?.bytes ?? 0;
    const contents = Contents.of(
      fields,
      stateBytes === undefined ? undefined : stateBytes - documentBytes,
    );
    return {
      incarnation,
      hybridTime,
      context,
      contents,
      feedIfAny,
      ledgerIfAny,
      dedupeIfAny,
      outboxIfAny,
      documentsIfAny,
      postponed,
    };
  });
}

export function hasTables(image: Chunked): boolean {
  return chunksOf(image)[0]?.[0] === pagedVersion;
}

/** Separates the rows of an image's tables from the rest. */
export function unwrap(image: Chunked): { readonly head: Uint8Array; readonly rows: ChunkReader } {
  if (!hasTables(image)) return { head: flatten(image), rows: noRows };
  const rows = new ChunkReader(chunksOf(image));
  const length = new ByteReader(rows.take(pagedHeaderBytes).subarray(1)).u32();
  return { head: rows.take(length), rows };
}

function flatten(bytes: Chunked): Uint8Array {
  return bytes instanceof Uint8Array ? bytes : concatBytes(bytes);
}

interface Writing extends NodeWriting {
  /** The rows of the pages that have been written so far. */
  readonly rows: Uint8Array[];
}

interface Reading extends NodeReading {
  readonly rows: ChunkReader;
  /**
   * Whether to verify every row. That is needless for bytes that are known to be intact, and too
   * slow for an image in chunks, which comes from another node or is verified in slices.
   */
  readonly checksRows: boolean;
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

function readFields(reading: Reading, options: ImageOptions): [string, StateNode][] {
  const fields: [string, StateNode][] = [];
  for (let left = reading.reader.count(scalars.lengthMax, 3); left > 0; left -= 1) {
    const { field } = layoutOf(scalars.readName(reading.reader));
    if (fields.some((other) => other[0] === field)) malformed("has a field twice");
    fields.push([field, readField(reading, field, options)]);
  }
  return fields;
}

function takeApart(fields: [string, StateNode][], field: string): Contents | undefined {
  const at = fields.findIndex((entry) => entry[0] === field);
  return at < 0 ? undefined : Contents.of(fields.splice(at, 1));
}

function readField(reading: Reading, field: string, options: ImageOptions): StateNode {
  if (isTableField(field))
    return (
      options.readTable?.(reading.reader) ??
      readTable(reading.reader, reading.rows, reading.checksRows)
    );
  const depth = pathLengthOf(field) - 1;
  if (depth < 0) malformed("has a field of no kind");
  const leaf = leafOf(field);
  if (field === options.rawField) return readNode({ ...reading, values: "raw" }, depth, leaf);
  if (field === feedField) return readNode({ ...reading, values: "events" }, depth, leaf);
  const isLazy = options.stateBytes !== undefined && !isHiddenField(field);
  return isLazy ? readNodeLazily(reading, depth, leaf) : readNode(reading, depth, leaf);
}
