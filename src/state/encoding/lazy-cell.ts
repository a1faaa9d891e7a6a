/** An entry of a cell, whose value is decoded on first use. It comes from an image or a commit. */
import { emptyBytes } from "../../codec/byte-reader.ts";
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Value } from "../../model/value.ts";
import type { CellEntry } from "../crdt/cell-entry.ts";
import { valueBytes } from "../crdt/stored-value.ts";
import { decoding } from "./damage.ts";

/** Where an encoded value lies. */
export interface EncodedValue {
  readonly source: Uint8Array;
  readonly start: number;
  readonly end: number;
  /** The value's `valueBytes`, if that is known. */
  readonly bytes: number | undefined;
}

export class LazyCell implements CellEntry {
  readonly type = "cell";
  readonly writer: number;
  readonly sequence: number;
  readonly hybridTime: number;
  next: CellEntry | undefined = undefined;
  #value: Value | undefined = undefined;
  #bytes: number | undefined;
  #source: Uint8Array;
  readonly #start: number;
  readonly #end: number;

  constructor(writer: number, sequence: number, hybridTime: number, encoded: EncodedValue) {
    this.writer = writer;
    this.sequence = sequence;
    this.hybridTime = hybridTime;
    this.#bytes = encoded.bytes;
    this.#source = encoded.source;
    this.#start = encoded.start;
    this.#end = encoded.end;
  }

  get value(): Value {
    if (this.#value !== undefined) return this.#value;
    this.#value = decoding("a stored value", () => decodeValue(this.encoded!));
    this.#source = emptyBytes;
    return this.#value;
  }

  get bytes(): number {
    return (this.#bytes ??= valueBytes(this.value));
  }

  linkedUndecoded(next: CellEntry | undefined): LazyCell | undefined {
    if (this.#value !== undefined) return undefined;
    const encoded = {
      source: this.#source,
      start: this.#start,
      end: this.#end,
      bytes: this.#bytes,
    };
    const copy = new LazyCell(this.writer, this.sequence, this.hybridTime, encoded);
    copy.next = next;
    return copy;
  }

  /** The encoded value, if it has not been used yet. */
  get encoded(): Uint8Array | undefined {
    return this.#value === undefined ? this.#source.subarray(this.#start, this.#end) : undefined;
  }
}
