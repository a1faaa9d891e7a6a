/**
 * A received write whose value stays encoded, because a follower seldom reads a value before the
 * next write replaces it. The bytes are still checked in advance, in a pass that builds nothing.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { maxValueDepth, type Value } from "../../model/value.ts";
import { isTableField } from "../crdt/field-tag.ts";
import type { Seen } from "../crdt/seen.ts";
import { headBytes, numberBytes } from "../crdt/stored-value.ts";
import type { Path, WriteOperation } from "../operation.ts";
import type { EncodedValue } from "./lazy-cell.ts";

/** Smaller values are decoded at once, which is cheaper than keeping their bytes. */
const encodedBytesMin = 128;

/** Its `value` is a getter, which a copy made with `...` would lack. */
export class EncodedWrite implements WriteOperation {
  readonly type = "write";
  readonly path: Path;
  readonly seen: Seen;
  readonly lazyValue: EncodedValue;

  private constructor(path: Path, seen: Seen, lazyValue: EncodedValue) {
    this.path = path;
    this.seen = seen;
    this.lazyValue = lazyValue;
  }

  /** Returns a write with its own copy of `value`, or `undefined` if that is to be decoded now. */
  static of(path: Path, seen: Seen, value: Uint8Array): EncodedWrite | undefined {
    const end = value.length;
    if (end < encodedBytesMin) return undefined;
    if (isTableField(path[0]!) || isText(value[0]!)) return undefined;
    const scan: Scan = { source: value, at: 0 };
    const bytes = scanValue(scan, 0);
    if (Number.isNaN(bytes) || scan.at !== end) return undefined;
    const source = new Uint8Array(value);
    return new EncodedWrite(path, seen, { source, start: 0, end, bytes });
  }

  get value(): Value {
    return decodeValue(this.lazyValue.source);
  }
}

interface Scan {
  readonly source: Uint8Array;
  at: number;
}

/**
 * Passes one value in MessagePack and returns its `valueBytes`, which every copy of an entity must
 * count the same. Returns `NaN` for damage, and for what is left to the decoder: bytes, huge
 * containers, and strings that are long or not ASCII. A truncated value may instead leave `scan.at`
 * beyond the end, which the next value or the caller notices.
 */
function scanValue(scan: Scan, depth: number): number {
  if (scan.at >= scan.source.length) return NaN;
  const token = scan.source[scan.at++]!;
  if (token < 0x80 || token >= 0xe0) return numberBytes;
  if (token < 0xa0) return scanParts(scan, token & 0x0f, token < 0x90, depth);
  if (token === 0xc0 || token === 0xc2 || token === 0xc3) return 1;
  return token < 0xc0 || token === 0xd9 ? scanText(scan, token) : scanLong(scan, token, depth);
}

function scanLong(scan: Scan, token: number, depth: number): number {
  const { source, at } = scan;
  if (token >= 0xcc && token <= 0xd3) {
    scan.at += 1 << (token & 3);
    return numberBytes;
  }
  const firstTwo = (source[at] ?? 0) * 256 + (source[at + 1] ?? 0);
  if (token === 0xcb) {
    scan.at += 8;
    // A float whose exponent has all bits set is not finite.
    return (firstTwo & 0x7ff0) === 0x7ff0 ? NaN : numberBytes;
  }
  scan.at += 2;
  return token === 0xdc || token === 0xde ? scanParts(scan, firstTwo, token === 0xde, depth) : NaN;
}

function scanParts(scan: Scan, count: number, hasKeys: boolean, depth: number): number {
  if (depth >= maxValueDepth) return NaN;
  let bytes = headBytes;
  for (let left = count; left > 0 && !Number.isNaN(bytes); left -= 1) {
    if (hasKeys) bytes += scanText(scan, scan.source[scan.at++] ?? 0);
    bytes += scanValue(scan, depth + 1);
  }
  return bytes;
}

/** Passes the string that `token` begins. Returns `NaN` for any other token. */
function scanText(scan: Scan, token: number): number {
  const { source } = scan;
  if (token !== 0xd9 && (token & 0xe0) !== 0xa0) return NaN;
  const length = token === 0xd9 ? (source[scan.at++] ?? 0) : token & 0x1f;
  const start = scan.at;
  scan.at += length;
  for (let at = start; at < start + length; at += 1) if (source[at]! >= 0x80) return NaN;
  return headBytes + length;
}

function isText(token: number): boolean {
  return (token & 0xe0) === 0xa0 || token === 0xd9;
}
