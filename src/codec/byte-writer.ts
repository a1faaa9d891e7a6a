/**
 * Appends bytes to a growing chunk and returns them without a copy. `take()` returns a view of
 * everything since the last call, and never writes to these bytes again, so a connection can keep
 * them; the writer continues after them in the same chunk. When the chunk is full, bytes that were
 * not taken move to a new one, whose size depends on recent use, so that idle connections do not
 * keep large chunks.
 *
 *     chunk  [ taken, in use by others | written, not yet taken | free ]
 *                                      #start                   #end
 */
import { assert } from "../model/assert.ts";
import { textEncoder, utf8Length } from "./utf8.ts";

const chunkBytesMax = 128 * 1024;
/**
 * A new buffer (chunk) is this many times as large as the largest piece that `take` returned from
 * the previous one.
 */
const piecesPerChunk = 16;
/** Up to this many bytes are copied in a loop, because `set` is a slow call into the engine. */
const fewBytes = 8;
/** ASCII strings up to this length are written in a loop, without `TextEncoder`. */
const shortLength = 64;

export class ByteWriter {
  readonly #chunkBytesMin: number;
  #chunk: Uint8Array;
  #view: DataView;
  #start = 0;
  #end = 0;
  #largestTake = 0;

  /**
   * @param chunkBytesMin the smallest buffer to allocate. Larger buffers mean fewer allocations,
   *   but any view still in use keeps its whole buffer alive.
   */
  constructor(chunkBytesMin = 1024) {
    this.#chunkBytesMin = chunkBytesMin;
    this.#chunk = new Uint8Array(chunkBytesMin);
    this.#view = new DataView(this.#chunk.buffer);
  }

  /** Bytes written since the last `take`. */
  get length(): number {
    return this.#end - this.#start;
  }

  /** Everything written since the last `take`, or an empty view. */
  take(): Uint8Array {
    const taken = this.#chunk.subarray(this.#start, this.#end);
    if (taken.length > this.#largestTake) this.#largestTake = taken.length;
    this.#start = this.#end;
    return taken;
  }

  /** Everything written since the last `take`, as a view that later writes may overwrite. */
  peek(): Uint8Array {
    return this.#chunk.subarray(this.#start, this.#end);
  }

  /** Keeps the first `length` bytes written since the last `take`, and drops the rest. */
  truncate(length: number): void {
    this.#end = this.#start + length;
  }

  u8(value: number): void {
    if (this.#end === this.#chunk.length) this.#grow(1);
    this.#chunk[this.#end] = value;
    this.#end += 1;
  }

  /** Writes an unsigned 32-bit integer, little-endian. */
  u32(value: number): void {
    if (this.#end + 4 > this.#chunk.length) this.#grow(4);
    this.#view.setUint32(this.#end, value, true);
    this.#end += 4;
  }

  /** Writes the byte `head`, and the lowest `size` bytes of a 32-bit integer, big-endian. */
  bigEndian(head: number, value: number, size: number): void {
    if (this.#end + size + 1 > this.#chunk.length) this.#grow(size + 1);
    const chunk = this.#chunk;
    chunk[this.#end++] = head;
    for (let shift = size * 8 - 8; shift >= 0; shift -= 8) chunk[this.#end++] = value >> shift;
  }

  /** Writes any number, including NaN, as an 8-byte double. */
  f64(value: number, isLittleEndian = true): void {
    if (this.#end + 8 > this.#chunk.length) this.#grow(8);
    this.#view.setFloat64(this.#end, value, isLittleEndian);
    this.#end += 8;
  }

  /** Writes an integer of 0 … 2^53 − 1 as LEB128: 1 to 8 bytes of 7 bits each, low bits first. */
  varint(value: number): void {
    if (this.#end + 8 > this.#chunk.length) this.#grow(8);
    const chunk = this.#chunk;
    const at = this.#end;
    if ((value & 0x7f) === value) {
      chunk[at] = value;
      this.#end = at + 1;
    } else if ((value & 0x3fff) === value) {
      chunk[at] = (value & 0x7f) | 0x80;
      chunk[at + 1] = value >> 7;
      this.#end = at + 2;
    } else {
      this.#longVarint(value);
    }
  }

  #longVarint(value: number): void {
    // The check stands outside `assert`, or the message would be built for every number.
    if (!Number.isSafeInteger(value) || value < 0) assert(false, `not a varint: ${value}`);
    const chunk = this.#chunk;
    let at = this.#end;
    let rest = value;
    if (value > 0x7fffffff) {
      // Shifts see only the low 32 bits, and division is slow, so four bytes share one division.
      for (let shift = 0; shift < 28; shift += 7) chunk[at++] = (value >>> shift) | 0x80;
      rest = Math.floor(value / 2 ** 28);
    }
    while (rest > 0x7f) {
      chunk[at] = (rest & 0x7f) | 0x80;
      at += 1;
      rest >>>= 7;
    }
    chunk[at] = rest;
    this.#end = at + 1;
  }

  /** Writes bytes without a length prefix, so the reader must already know the length. */
  raw(bytes: Uint8Array): void {
    const { length } = bytes;
    if (this.#end + length > this.#chunk.length) this.#grow(length);
    if (length > fewBytes) {
      this.#chunk.set(bytes, this.#end);
      this.#end += length;
      return;
    }
    const chunk = this.#chunk;
    let at = this.#end;
    for (let index = 0; index < length; index += 1) {
      chunk[at] = bytes[index]!;
      at += 1;
    }
    this.#end = at;
  }

  /** Writes a varint length, then the bytes. */
  bytes(bytes: Uint8Array): void {
    this.varint(bytes.length);
    this.raw(bytes);
  }

  /**
   * Writes a string as UTF-8, prefixed by its byte length as a varint. Unpaired surrogates become
   * U+FFFD.
   */
  string(text: string): void {
    if (text.length > shortLength ? this.#longAscii(text) : this.shortAscii(text.length, text))
      return;
    const length = utf8Length(text);
    this.varint(length);
    this.text(text, length);
  }

  /** Writes the byte `head` and a short ASCII text. For other text, writes nothing and returns false. */
  shortAscii(head: number, text: string): boolean {
    const { length } = text;
    if (this.#end + length + 1 > this.#chunk.length) this.#grow(length + 1);
    const chunk = this.#chunk;
    const start = this.#end + 1;
    for (let index = 0; index < length; index += 1) {
      const code = text.charCodeAt(index);
      if (code > 0x7f) return false;
      chunk[start + index] = code;
    }
    chunk[start - 1] = head;
    this.#end = start + length;
    return true;
  }

  #longAscii(text: string): boolean {
    const before = this.length;
    this.varint(text.length);
    if (this.ascii(text)) return true;
    this.truncate(before);
    return false;
  }

  /** Writes `text` as UTF-8 without a length prefix. `length` must be its size in bytes. */
  text(text: string, length: number): void {
    if (this.#end + length > this.#chunk.length) this.#grow(length);
    const chunk = this.#chunk;
    const at = this.#end;
    this.#end = at + length;
    if (length > shortLength || length > text.length) {
      textEncoder.encodeInto(text, chunk.subarray(at, at + length));
      return;
    }
    for (let index = 0; index < length; index += 1) chunk[at + index] = text.charCodeAt(index);
  }

  /**
   * Writes ASCII text without a length prefix. For other text, writes nothing and returns false.
   */
  ascii(text: string): boolean {
    const { length } = text;
    if (this.#end + length > this.#chunk.length) this.#grow(length);
    const room = this.#chunk.subarray(this.#end, this.#end + length);
    // Non-ASCII text needs more than one byte per character, so it does not fit.
    if (textEncoder.encodeInto(text, room).read !== length) return false;
    this.#end += length;
    return true;
  }

  /** Starts a block that will be prefixed by its length as a varint; pass the result to `closeBlock`. */
  openBlock(): number {
    this.u8(0);
    return this.#end - this.#start;
  }

  /**
   * Ends a block started by `openBlock` and fills in its length prefix. Shifts the contents if the
   * prefix needs more than one byte.
   */
  closeBlock(opened: number): void {
    const from = this.#start + opened;
    const length = this.#end - from;
    if (length < 0x80) {
      this.#chunk[from - 1] = length;
      return;
    }
    const prefix = varintBytes(length);
    if (this.#end + 8 > this.#chunk.length) this.#grow(8);
    const at = this.#start + opened;
    this.#chunk.copyWithin(at + prefix - 1, at, at + length);
    this.#end = at - 1;
    this.#longVarint(length);
    this.#end = at - 1 + prefix + length;
  }

  /** Moves the bytes that `take` has not returned yet to a new chunk with room for `more` bytes. */
  #grow(more: number): void {
    const pending = this.#end - this.#start;
    const usual = Math.max(this.#chunkBytesMin, this.#largestTake * piecesPerChunk);
    const needed = (pending + more) * 2;
    const grown = new Uint8Array(Math.max(needed, Math.min(usual, chunkBytesMax)));
    grown.set(this.#chunk.subarray(this.#start, this.#end));
    this.#chunk = grown;
    this.#view = new DataView(grown.buffer);
    this.#start = 0;
    this.#end = pending;
    this.#largestTake = 0;
  }
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let rest = value; rest > 0x7f; rest = Math.floor(rest / 128)) bytes += 1;
  return bytes;
}
