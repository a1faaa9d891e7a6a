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
    const scan: Scan = { source: value, at: 0, bytes: 0 };
    if (!scanValue(scan, 0) || scan.at !== end) return undefined;
    const source = new Uint8Array(value);
    return new EncodedWrite(path, seen, { source, start: 0, end, bytes: scan.bytes });
  }

  get value(): Value {
    return decodeValue(this.lazyValue.source);
  }
}

interface Scan {
  readonly source: Uint8Array;
  at: number;
  /** The `valueBytes` of what has been passed. Every copy of an entity must count the same. */
  bytes: number;
}

/**
 * Passes one value in MessagePack. Returns false for damage, and for what is left to the decoder:
 * bytes, huge containers, and strings that are long or not ASCII.
 */
function scanValue(scan: Scan, depth: number): boolean {
  if (scan.at >= scan.source.length) return false;
  const token = scan.source[scan.at++]!;
  if (token < 0x80 || token >= 0xe0) return pass(scan, 0, numberBytes);
  if (token < 0xa0) return scanParts(scan, token & 0x0f, token < 0x90, depth);
  if (token < 0xc0) return scanText(scan, token & 0x1f);
  if (token === 0xc0 || token === 0xc2 || token === 0xc3) return pass(scan, 0, 1);
  return scanLong(scan, token, depth);
}

function scanLong(scan: Scan, token: number, depth: number): boolean {
  const first = scan.source[scan.at] ?? 0;
  const firstTwo = first * 256 + (scan.source[scan.at + 1] ?? 0);
  if (token >= 0xcc && token <= 0xd3) return pass(scan, 1 << (token & 3), numberBytes);
  // A float whose exponent has all bits set is not finite.
  if (token === 0xcb) return (firstTwo & 0x7ff0) !== 0x7ff0 && pass(scan, 8, numberBytes);
  if (token === 0xd9) return pass(scan, 1, 0) && scanText(scan, first);
  if (token !== 0xdc && token !== 0xde) return false;
  return pass(scan, 2, 0) && scanParts(scan, firstTwo, token === 0xde, depth);
}

function scanParts(scan: Scan, count: number, hasKeys: boolean, depth: number): boolean {
  if (depth >= maxValueDepth) return false;
  for (let left = count; left > 0; left -= 1) {
    if (hasKeys && !(isText(scan.source[scan.at] ?? 0) && scanValue(scan, depth))) return false;
    if (!scanValue(scan, depth + 1)) return false;
  }
  return pass(scan, 0, headBytes);
}

function scanText(scan: Scan, length: number): boolean {
  const { source, at: start } = scan;
  if (!pass(scan, length, headBytes + length)) return false;
  for (let at = start; at < start + length; at += 1) if (source[at]! >= 0x80) return false;
  return true;
}

function isText(token: number): boolean {
  return (token & 0xe0) === 0xa0 || token === 0xd9;
}

/** Passes `length` bytes that count as `bytes`, and returns whether they exist. */
function pass(scan: Scan, length: number, bytes: number): boolean {
  scan.at += length;
  scan.bytes += bytes;
  return scan.at <= scan.source.length;
}
