/**
 * Reads what a `ByteWriter` wrote, from untrusted bytes. Every read first checks that the bytes
 * exist, so a length from the wire can never make it read past the end or allocate more memory than
 * there are bytes; it throws `MalformedBytes` instead. One reader is reused for all frames of a
 * connection.
 */
import type { KeyCache } from "./key-cache.ts";
import { MalformedBytes } from "./malformed.ts";
import { decodeUtf8 } from "./utf8.ts";

/** What empty byte strings decode to; shared so that the common case allocates nothing. */
export const emptyBytes: Uint8Array = new Uint8Array(0);

export class ByteReader {
  #bytes = emptyBytes;
  #view: DataView | undefined;
  #at = 0;
  #end = 0;

  constructor(bytes: Uint8Array = emptyBytes) {
    this.reset(bytes);
  }

  /** Starts reading `bytes` from the beginning. */
  reset(bytes: Uint8Array): void {
    this.#bytes = bytes;
    this.#view = undefined;
    this.#at = 0;
    this.#end = bytes.length;
  }

  /** The number of bytes left to read, up to the end of the input or the limit set by `narrow`. */
  get remaining(): number {
    return this.#end - this.#at;
  }

  /** The index of the next byte to read. */
  get position(): number {
    return this.#at;
  }

  /** Hides everything after the next `length` bytes; pass the result to `widen` to undo it. */
  narrow(length: number): number {
    if (length > this.#end - this.#at) endsEarly();
    const outer = this.#end;
    this.#end = this.#at + length;
    return outer;
  }

  widen(outer: number): void {
    this.#end = outer;
  }

  u8(): number {
    if (this.#at >= this.#end) endsEarly();
    const value = this.#bytes[this.#at]!;
    this.#at += 1;
    return value;
  }

  u32(): number {
    const bytes = this.#bytes;
    const at = this.#at;
    this.skip(4);
    const low = bytes[at]! | (bytes[at + 1]! << 8);
    return (low | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
  }

  f64(): number {
    this.skip(8);
    const bytes = this.#bytes;
    this.#view ??= new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return this.#view.getFloat64(this.#at - 8, true);
  }

  /** Reads an unsigned LEB128 integer: at most 2^53 − 1, in at most 8 bytes. */
  varint(): number {
    if (this.#at >= this.#end) endsEarly();
    const first = this.#bytes[this.#at]!;
    this.#at += 1;
    if (first < 0x80) return first;
    const second = this.#at < this.#end ? this.#bytes[this.#at]! : 0x80;
    if (second >= 0x80) return this.#longVarint(first & 0x7f);
    this.#at += 1;
    return (first & 0x7f) | (second << 7);
  }

  #longVarint(first: number): number {
    const bytes = this.#bytes;
    const end = this.#end;
    let at = this.#at;
    // The value is built in two halves of 28 bits, which stay small integers.
    let low = first;
    let high = 0;
    for (let shift = 7, byte = 0x80; byte >= 0x80; shift += 7) {
      if (shift === 56) fail("a varint is longer than 8 bytes");
      if (at >= end) endsEarly();
      byte = bytes[at++]!;
      if (shift < 28) low |= (byte & 0x7f) << shift;
      else high |= (byte & 0x7f) << (shift - 28);
    }
    this.#at = at;
    if (high === 0) return low;
    const value = high * 2 ** 28 + low;
    if (value > Number.MAX_SAFE_INTEGER) fail("a varint is above 2^53 - 1");
    return value;
  }

  /** Reads the next `length` bytes. The result is a view into the input, not a copy. */
  raw(length: number): Uint8Array {
    if (length === 0) return emptyBytes;
    if (length > this.#end - this.#at) endsEarly();
    const start = this.#at;
    this.#at = start + length;
    return this.#bytes.subarray(start, this.#at);
  }

  /** Reads a varint length and then that many bytes. The result is a view into the input. */
  bytes(): Uint8Array {
    return this.raw(this.varint());
  }

  /** Reads a varint length and a UTF-8 string. A length above `bytesMax` is malformed. */
  string(bytesMax: number): string {
    const length = this.varint();
    if (length > bytesMax) fail(`a string is longer than ${bytesMax} bytes`);
    return this.text(length);
  }

  /** Reads the next `length` bytes as a UTF-8 string. */
  text(length: number): string {
    if (length === 0) return "";
    if (length > this.#end - this.#at) endsEarly();
    const start = this.#at;
    this.#at = start + length;
    return decodeUtf8(this.#bytes, start, this.#at);
  }

  /** The next `length` bytes as UTF-8, with a cache for strings that repeat. */
  cachedText(length: number, cache: KeyCache): string {
    if (length > this.#end - this.#at) endsEarly();
    const start = this.#at;
    this.#at = start + length;
    return cache.decode(this.#bytes, start, this.#at);
  }

  /** Goes back to an earlier `position`. */
  rewind(position: number): void {
    this.#at = position;
  }

  skip(length: number): void {
    if (length > this.#end - this.#at) endsEarly();
    this.#at += length;
  }

  /**
   * Reads the item count of a list. It throws if the count exceeds `countMax`, or if that many
   * items of `itemBytesMin` (≥ 1) bytes cannot fit in the remaining bytes.
   */
  count(countMax: number, itemBytesMin: number): number {
    const count = this.varint();
    if (count > countMax) fail(`a list has more than ${countMax} items`);
    if (count * itemBytesMin > this.#end - this.#at) fail("a list is longer than its bytes");
    return count;
  }

  /** Checks that all input has been read. @throws MalformedBytes if bytes are left over */
  finish(): void {
    if (this.#at !== this.#end) fail("has bytes left over");
  }
}

function endsEarly(): never {
  return fail("ends too early");
}

function fail(problem: string): never {
  throw new MalformedBytes(problem);
}
