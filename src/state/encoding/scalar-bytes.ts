/**
 * The binary encoding of the primitives used in commits and entity snapshots. Integers are varints.
 */
import { emptyBytes, type ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { KeyCache } from "../../codec/key-cache.ts";
import { decodeValue, encodeBriefly, encodeValue } from "../../codec/value-bytes.ts";
import { errorCodes, type ErrorCode } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { SeenPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import { malformed } from "./damage.ts";
import type { Outcome } from "../envelope/outcome.ts";
import type { Seen } from "../crdt/seen.ts";

/**
 * The maximum length of a string or list in encoded state. It equals the frame size limit, because
 * each must fit in one network frame.
 */
export const lengthMax = limits.nodeFrameBytesMax;

/** Encodes a finite number. Small integers take a few bytes, and other numbers nine. */
export function writeNumber(writer: ByteWriter, value: number): void {
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) {
    writer.u8(value < 0 ? 1 : 0);
    writer.varint(Math.abs(value));
  } else {
    writer.u8(2);
    writer.f64(value);
  }
}

export function readNumber(reader: ByteReader): number {
  const sign = reader.u8();
  if (sign === 0) return reader.varint();
  if (sign === 1) return -reader.varint();
  if (sign !== 2) malformed("has an unknown number");
  const value = reader.f64();
  if (!Number.isFinite(value)) malformed("has a number that is not finite");
  return value;
}

export function writeValue(writer: ByteWriter, value: Value): void {
  writer.bytes(typeof value === "object" ? encodeBriefly(value) : encodeValue(value));
}

export function readValue(reader: ByteReader): Value {
  return decodeValue(reader.bytes());
}

/** Decodes an integer that must be at least 1, such as an id or a sequence number. */
export function readPositive(reader: ByteReader): number {
  const value = reader.varint();
  if (value === 0) malformed("has a zero where there is none");
  return value;
}

export function readString(reader: ByteReader): string {
  return reader.string(lengthMax);
}

const names = new KeyCache();
const mapKeys = new KeyCache();
const fewBytes = 16;

/** Decodes and interns a name, such as a caller's or a field's, which many entities share. */
export function readName(reader: ByteReader): string {
  return reader.cachedText(reader.varint(), names);
}

/**
 * Decodes and interns the key of a map, which is then found without comparing its text. Keys have a
 * cache of their own, so that unique ones do not displace the names.
 */
export function readMapKey(reader: ByteReader): string {
  return reader.cachedText(reader.varint(), mapKeys);
}

/** Decodes a byte string into a copy, so that stored bytes do not keep a whole frame alive. */
export function readBytes(reader: ByteReader): Uint8Array {
  const length = reader.varint();
  if (length === 0) return emptyBytes;
  if (length > fewBytes) return reader.raw(length).slice();
  // Most results are this short, and a loop is cheaper than creating a view and copying it.
  const bytes = new Uint8Array(length);
  for (let index = 0; index < length; index += 1) bytes[index] = reader.u8();
  return bytes;
}

export function writePairs(writer: ByteWriter, pairs: Seen): void {
  writer.varint(pairs.length / 2);
  for (const number of pairs) writer.varint(number);
}

export function readPairs(reader: ByteReader): number[] {
  const count = reader.count(lengthMax, 2);
  const pairs: number[] = [];
  for (let index = 0; index < count * 2; index += 1) pairs.push(readPositive(reader));
  return pairs;
}

/** Encodes a list of ids, which must be ascending and without duplicates. */
export function writeIds(writer: ByteWriter, ids: readonly number[]): void {
  writer.varint(ids.length);
  for (const id of ids) writer.varint(id);
}

export function readIds(reader: ByteReader): number[] {
  const count = reader.count(lengthMax, 1);
  const ids: number[] = [];
  for (let index = 0; index < count; index += 1) {
    const id = readPositive(reader);
    if (index > 0 && id <= ids[index - 1]!) malformed("has ids out of order");
    ids.push(id);
  }
  return ids;
}

export function writeOutcome(writer: ByteWriter, outcome: Outcome): void {
  if (outcome.type === "ok") {
    writer.u8(outcome.seen === undefined ? 0 : 2);
    writer.bytes(outcome.value);
    if (outcome.seen !== undefined) writePositions(writer, outcome.seen);
    return;
  }
  writer.u8(1);
  writer.string(outcome.code);
  writer.string(outcome.message);
  writer.bytes(outcome.data);
}

export function readOutcome(reader: ByteReader): Outcome {
  const type = reader.u8();
  if (type === 0) return { type: "ok", value: readBytes(reader) };
  if (type === 2) return { type: "ok", value: readBytes(reader), seen: readPositions(reader) };
  if (type !== 1) malformed("has an unknown outcome");
  const code = readString(reader);
  if (!isErrorCode(code)) malformed(`has an unknown error code '${code.slice(0, 32)}'`);
  return { type: "failed", code, message: readString(reader), data: readBytes(reader) };
}

function writePositions(writer: ByteWriter, seen: readonly SeenPosition[]): void {
  writer.varint(seen.length);
  for (const { partition, mark } of seen) {
    writer.varint(partition);
    writer.varint(mark.term.number);
    writer.string(mark.term.process);
    writer.varint(mark.position);
  }
}

function readPositions(reader: ByteReader): SeenPosition[] {
  const count = reader.varint();
  if (count === 0 || count > limits.seenPositionsMax) malformed("has a wrong number of positions");
  return Array.from({ length: count }, () => ({
    partition: reader.varint(),
    mark: {
      term: { number: reader.varint(), process: readString(reader) },
      position: reader.varint(),
    },
  }));
}

function isErrorCode(code: string): code is ErrorCode {
  return (errorCodes as readonly string[]).includes(code);
}
