/** Reads consecutive blocks from bytes that are in several chunks. */
import { lengthOf } from "../model/chunked.ts";
import { MalformedBytes } from "./malformed.ts";

export class ChunkReader {
  readonly #chunks: readonly Uint8Array[];
  #index = 0;
  #offset = 0;
  #remaining: number;

  constructor(chunks: readonly Uint8Array[]) {
    this.#chunks = chunks;
    this.#remaining = lengthOf(chunks);
  }

  get remaining(): number {
    return this.#remaining;
  }

  /**
   * Reads the next `length` bytes. If they are exactly one chunk, it is returned itself. Otherwise
   * they are copied, because a view would keep a larger chunk alive.
   */
  take(length: number): Uint8Array {
    if (length > this.#remaining) throw new MalformedBytes("ends too early");
    this.#remaining -= length;
    if (this.#offset === 0 && this.#chunks[this.#index]?.length === length)
      return this.#chunks[this.#index++]!;
    const block = new Uint8Array(length);
    for (let at = 0; at < length;) {
      const chunk = this.#chunks[this.#index]!;
      const slice = chunk.subarray(this.#offset, this.#offset + length - at);
      block.set(slice, at);
      at += slice.length;
      this.#offset += slice.length;
      if (this.#offset < chunk.length) break;
      this.#index += 1;
      this.#offset = 0;
    }
    return block;
  }

  /** Like `take`, but copies only bytes that span several chunks. */
  view(length: number): Uint8Array {
    const chunk = this.#chunks[this.#index];
    const [start, end] = [this.#offset, this.#offset + length];
    if (chunk === undefined || end > chunk.length) return this.take(length);
    this.#remaining -= length;
    this.#offset = end === chunk.length ? 0 : end;
    if (end === chunk.length) this.#index += 1;
    return chunk.subarray(start, end);
  }
}
