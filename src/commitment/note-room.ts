/** Keeps the notes of transactions small, because those of a partition travel with each of its snapshots in one piece. */
import type { PartitionId } from "../model/ids.ts";

const partitionBytesMax = 512 * 1024;
/** A larger intent or decision goes into the ledger of its key. */
export const noteBytesMax = 16 * 1024;

export class NoteRoom {
  readonly #bytes: number[] = [];

  /** Takes room for notes, unless there is none. */
  take(partition: PartitionId, bytes: number): boolean {
    const used = this.#bytes[partition] ?? 0;
    if (bytes > noteBytesMax || used + bytes > partitionBytesMax) return false;
    this.#bytes[partition] = used + bytes;
    return true;
  }

  giveBack(partition: PartitionId, bytes: number): void {
    if (bytes > 0) this.#bytes[partition]! -= bytes;
  }
}
