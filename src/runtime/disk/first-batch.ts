/**
 * Collects records while a start is still verifying the log, so that they need not be read again.
 * Cold keys take far less memory than log, so this often covers a whole log of several gigabytes.
 * Nothing is applied yet, because the log may prove damaged.
 */
import type { PartitionId } from "../../model/ids.ts";
import { sharesAtStart } from "../../model/memory-shares.ts";
import type { RecordKind } from "../../storage/records.ts";
import type { ColdReader } from "./cold-reader.ts";
import { PartitionRecords } from "./partition-records.ts";

export class FirstBatch {
  /** The records of each partition, from its latest full image on. */
  readonly partitions = new Map<PartitionId, PartitionRecords>();
  /** The address of the first record that was left out. It is `Infinity` if none was. */
  end = Infinity;
  /** About how much memory the collected records take, including those that an image has replaced. */
  bytes = 0;
  readonly #cold: ColdReader | undefined;
  readonly #heapBytesMax: number;

  /** Without `cold`, the batch stays empty: copying whole records would save little. */
  constructor(cold: ColdReader | undefined, heapBytesMax: number) {
    this.#cold = cold;
    this.#heapBytesMax = heapBytesMax;
    if (cold === undefined) this.#giveUp();
  }

  /** Collects the log's next record, if there is room. */
  add(partition: PartitionId, bytes: Uint8Array, kind: RecordKind, address: number): void {
    if (address >= this.end) return;
    const beginsImage = kind === "image" || kind === "image-begin";
    let records = this.partitions.get(partition);
    if (records === undefined || beginsImage) {
      records = new PartitionRecords(beginsImage ? address : 0, this.#cold);
      this.partitions.set(partition, records);
    }
    // A partition's records are applied without packing in between, so they get only a usual batch.
    const isFull =
      this.bytes > sharesAtStart.firstBatch * this.#heapBytesMax ||
      records.addedBytes > sharesAtStart.logRecords * this.#heapBytesMax;
    if (isFull) this.end = address;
    else this.#collect(records, bytes, address);
  }

  /**
   * Keeps only the records that count, now that the whole log is known.
   * @param images the address at which each partition's last complete, full image begins
   */
  settle(images: ReadonlyMap<PartitionId, number>): void {
    for (const [partition, { from }] of this.partitions) {
      const image = images.get(partition) ?? 0;
      if (from < image) this.partitions.delete(partition);
      // An image that was never finished has displaced records that are still needed.
      else if (from > image) this.#giveUp();
    }
  }

  #collect(records: PartitionRecords, bytes: Uint8Array, address: number): void {
    try {
      this.bytes += records.add(bytes, address);
    } catch {
      // The second pass reports this record, unless an image replaces it.
      this.#giveUp();
    }
  }

  #giveUp(): void {
    this.partitions.clear();
    this.end = 0;
    this.bytes = 0;
  }
}
