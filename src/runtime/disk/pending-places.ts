/**
 * Tells copies where the images of their entities lie in the log, once those are synced. Entries
 * are reported in the order of the log, so an entity ends up with its latest place.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import type { PagedImages } from "./paged-images.ts";
import type { Placement } from "./stored-codec.ts";

/** A record that was appended to the log, and the images in it. */
export interface Appended {
  readonly address: number;
  readonly placements: readonly Placement[];
}

interface Pending {
  readonly partition: PartitionId;
  readonly mark: number;
  readonly records: readonly Appended[];
}

export class PendingPlaces {
  readonly #log: DiskLog;
  readonly #paged: PagedImages;
  readonly #onLost: (partition: PartitionId) => void;
  readonly #pending: Pending[] = [];

  /** @param onLost called if a disk failure has discarded images of the partition */
  constructor(log: DiskLog, paged: PagedImages, onLost: (partition: PartitionId) => void) {
    this.#log = log;
    this.#paged = paged;
    this.#onLost = onLost;
  }

  /** Takes all records of one journal entry, right after the last was appended. */
  add(partition: PartitionId, records: readonly Appended[]): void {
    if (records.some(({ placements }) => placements.length > 0))
      this.#pending.push({ partition, mark: this.#log.lastMark, records });
  }

  /** Reports the entries up to `mark`, each of which is by now either synced or lost. */
  settle(mark: number): void {
    if (this.#pending.length === 0) return;
    const count = this.#pending.findLastIndex((pending) => pending.mark <= mark) + 1;
    for (const { partition, records } of this.#pending.splice(0, count)) {
      if (records.every(({ address }) => this.#log.holds(address)))
        for (const record of records) this.#report(record);
      else this.#onLost(partition);
    }
  }

  #report({ address, placements }: Appended): void {
    for (const { offset, byteCount, crc, directory, from, placed } of placements) {
      const place = { address: address + offset, byteCount, crc };
      if (directory !== undefined) this.#paged.add(place, directory, from);
      placed(place);
    }
  }
}
