/**
 * An entry of a cell that keeps its value encoded, and decodes it on every use. That suits retained events,
 * which are many and seldom read. The bytes are kept as text, because a typed array has 200 bytes of overhead.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Value } from "../../model/value.ts";
import type { CellEntry, EntryFields } from "../crdt/cell-entry.ts";

export class PackedCell implements CellEntry {
  readonly type = "cell";
  readonly writer: number;
  readonly sequence: number;
  readonly hybridTime: number;
  readonly bytes: number;
  readonly next = undefined;
  readonly #base64: string;

  /** @param encoded the entry's value as bytes */
  constructor({ writer, sequence, hybridTime, bytes }: EntryFields, encoded: Uint8Array) {
    this.writer = writer;
    this.sequence = sequence;
    this.hybridTime = hybridTime;
    this.bytes = bytes;
    this.#base64 = encoded.toBase64();
  }

  get value(): Value {
    return decodeValue(this.encoded);
  }

  linkedUndecoded(next: CellEntry | undefined): this | undefined {
    return next === undefined ? this : undefined;
  }

  get encoded(): Uint8Array {
    return Uint8Array.fromBase64(this.#base64);
  }
}
