/**
 * Decides which segments of the log are still needed, and which partition's image (full snapshot)
 * to write next so that the oldest segment can go. A segment is deleted once every partition has a
 * complete, synced image after it.
 *
 * Each byte of logged changes adds about half a byte to a budget for writing images. The budget is
 * spent on the partition whose last image is the oldest. Images are thus spread over time, and an
 * idle node writes none. All are rewritten by the time the changes add up to twice the size of the
 * state. With L bytes of images, the log takes at most about 3 × L plus three segments. `renew`
 * rewrites them without a budget, so that deleted data leaves a quiet node too.
 */
import type { RecordKind } from "./records.ts";

export interface Segment {
  readonly firstGroup: number;
  bytes: number;
  /**
   * The number of partitions whose oldest needed record is in this segment. While it is above 0,
   * this segment and all later ones must stay.
   */
  pins: number;
}

interface Kept {
  readonly partition: number;
  /** The segment with the partition's oldest needed record; `undefined` if this log has none. */
  from: Segment | undefined;
  /**
   * The number of the write batch in which the partition's newest snapshot began; `nowhere` if this
   * log has no snapshot of it.
   */
  begun: number;
  /** The size of the partition's last complete image. */
  bytes: number;
  /** The bytes written so far of the partition's unfinished image; `undefined` if there is none. */
  partBytes: number | undefined;
}

/**
 * A pending advance of a partition's starting point in the log. Once the write batch `group` is on
 * disk, the partition needs only the records from batch `from` on.
 */
interface Unsynced {
  readonly group: number;
  readonly kept: Kept;
  readonly from: number;
}

const nowhere = 0;
const liveFactor = 3;
const spareSegments = 3;
/**
 * When the log's length is measured, a small segment counts as at least this fraction of a full
 * one, because each file takes time to open.
 */
const segmentShareMin = 1 / 64;
/**
 * When the log is too long, the budget for writing snapshots is topped up to this fraction of a
 * segment. Compaction can then proceed without waiting for new changes, which normally supply that
 * budget.
 */
const advanceShare = 1 / 16;

export class Cleaning {
  readonly #segmentBytes: number;
  /** The cleaning state of each partition, ordered by the age of its last image, oldest first. */
  readonly #kept = new Map<number, Kept>();
  #segments: Segment[] = [];
  #unsynced: Unsynced[] = [];
  /**
   * The number of partitions that cannot yet be restored from this log, because the records they
   * need are not on disk.
   */
  #missing = 0;
  #isRestarting = false;
  /** The total size of all partitions' last complete images. */
  #imageBytes = 0;
  /**
   * How many bytes of partition snapshots may be written now. Logging changes adds to this budget,
   * and writing snapshots uses it up.
   */
  #earned = 0;
  #lastChange = nowhere;
  /** The partition whose image was started most recently. */
  #latest: Kept | undefined;
  /** The write batch at the last call of `renew`. */
  #lookedAt = Infinity;
  /** All records before this write batch are to be replaced by images, in segments of their own. */
  renewedFrom = nowhere;

  constructor(segmentBytes: number) {
    this.#segmentBytes = segmentBytes;
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /**
   * The total size of all partitions' last complete images, which estimates the size of a new log.
   */
  get imageBytes(): number {
    return this.#imageBytes;
  }

  /** Whether this log has the needed records of every known partition on disk. */
  get isComplete(): boolean {
    return this.#missing === 0;
  }

  /**
   * Replaces the whole log by images, unless it has no changes, or nothing from before the last call.
   * @param group the write batch that takes the next record
   */
  renew(group: number): void {
    const oldest = this.#segments[0]?.firstGroup ?? Infinity;
    if (oldest <= this.#lastChange && oldest <= this.#lookedAt) this.renewedFrom = group;
    this.#lookedAt = group;
  }

  /** Resets the bookkeeping for a new log, which needs an image of every partition. */
  restart(): void {
    for (const kept of this.#kept.values()) {
      kept.from = undefined;
      kept.begun = nowhere;
      kept.partBytes = undefined;
    }
    this.#segments = [];
    this.#unsynced = [];
    this.#missing = this.#kept.size;
    this.#isRestarting = true;
    this.#earned = 0;
  }

  /**
   * Discards the images that a crash left unfinished, after the log has been read. Their partitions
   * get new images first. The changes that were read earn nothing, having been paid for before.
   */
  abandonImages(): void {
    this.#earned = 0;
    for (const kept of [...this.#kept.values()]) {
      if (kept.partBytes === undefined) this.#moveToEnd(kept);
      else {
        kept.partBytes = undefined;
        kept.begun = nowhere;
        this.#earned += kept.bytes;
      }
    }
  }

  /** Notes that the restarted log has replaced the old one, so normal cleaning resumes. */
  replaced(): void {
    this.#isRestarting = false;
  }

  /**
   * Registers a segment file. It replaces the last registered segment if both begin with the same
   * batch of records, `firstGroup`.
   */
  addSegment(firstGroup: number, bytes: number): Segment {
    const last = this.#segments.at(-1);
    if (last?.firstGroup === firstGroup) {
      last.bytes = bytes;
      return last;
    }
    const segment = { firstGroup, bytes, pins: 0 };
    this.#segments.push(segment);
    return segment;
  }

  /**
   * Registers a partition while the log cannot be written, so that the replacement log will include
   * a snapshot of that partition.
   */
  know(partition: number): void {
    if (!this.#kept.has(partition)) this.#keep(partition);
  }

  /** Accounts for a record of a partition that was appended to, or read from, the given group. */
  note(partition: number, bytes: number, kind: RecordKind, group: number): void {
    const known = this.#kept.get(partition);
    if (kind === "plain" && known !== undefined) {
      if (known.partBytes === undefined) this.#noteChange(bytes, group);
      else known.partBytes += bytes;
      return;
    }
    const kept = known ?? this.#keep(partition);
    if (known === undefined) this.#unsynced.push({ group, kept, from: group });
    switch (kind) {
      case "plain":
        this.#noteChange(bytes, group);
        return;
      case "image":
        this.#begin(kept, bytes, group);
        this.#end(kept, 0, group);
        return;
      case "image-begin":
        this.#begin(kept, bytes, group);
        return;
      case "image-end":
        this.#end(kept, bytes, group);
    }
  }

  /**
   * Notes that everything up to this group is on disk. Returns the segments that may be deleted,
   * oldest first.
   */
  synced(group: number): Segment[] {
    while ((this.#unsynced[0]?.group ?? Infinity) <= group) this.#apply(this.#unsynced.shift()!);
    if (this.#isRestarting) return [];
    const pinned = this.#segments.findIndex(({ pins }) => pins > 0);
    const unneeded = this.#segments.splice(0, Math.min(pinned, this.#segments.length - 1));
    const isUnderWay = this.#unsynced.length > 0 || this.#latest?.partBytes !== undefined;
    if (!isUnderWay && this.#countBytes() > this.#bytesMax) {
      this.#earned = Math.max(this.#earned, advanceShare * this.#segmentBytes);
    }
    return unneeded;
  }

  /** The partition whose image should be written next; `undefined` if none is due. */
  next(): number | undefined {
    const [oldest] = this.#kept.values();
    if (oldest === undefined) return undefined;
    if (this.#isRestarting) return oldest.begun === nowhere ? oldest.partition : undefined;
    if (oldest.begun < this.renewedFrom) return oldest.partition;
    // Nothing has changed since the oldest image, so rewriting it would only lengthen the log.
    if (oldest.begun > this.#lastChange) return undefined;
    return this.#earned > 0 ? oldest.partition : undefined;
  }

  get #bytesMax(): number {
    return liveFactor * this.#imageBytes + spareSegments * this.#segmentBytes;
  }

  #countBytes(): number {
    let count = 0;
    const countMin = this.#segmentBytes * segmentShareMin;
    for (const { bytes } of this.#segments) count += Math.max(bytes, countMin);
    return count;
  }

  #keep(partition: number): Kept {
    const kept = { partition, from: undefined, begun: nowhere, bytes: 0, partBytes: undefined };
    this.#kept.set(partition, kept);
    this.#missing += 1;
    return kept;
  }

  #noteChange(bytes: number, group: number): void {
    this.#lastChange = group;
    const live = this.#imageBytes;
    this.#earned += (bytes * live) / ((liveFactor - 1) * live + this.#segmentBytes);
  }

  /**
   * Notes the start of a partition's snapshot, and deducts the previous snapshot's size from the
   * write budget as an estimate. A negative budget is first reset to zero, so that snapshots which
   * compaction did not request cannot pile up debt.
   */
  #begin(kept: Kept, bytes: number, group: number): void {
    this.#earned = Math.max(this.#earned, 0) - kept.bytes;
    this.#latest = kept;
    kept.begun = group;
    kept.partBytes = bytes;
    this.#moveToEnd(kept);
  }

  #moveToEnd(kept: Kept): void {
    this.#kept.delete(kept.partition);
    this.#kept.set(kept.partition, kept);
  }

  /**
   * Notes the end of a partition's snapshot, and corrects the write budget now that its real size
   * is known. If it shrank, the budget gets a bonus: the other partitions have probably shrunk too,
   * so rewriting them sooner frees space.
   */
  #end(kept: Kept, bytes: number, group: number): void {
    // The image's beginning is not in this log.
    if (kept.partBytes === undefined) return;
    const imageBytes = kept.partBytes + bytes;
    const saved = kept.bytes - imageBytes;
    this.#earned += saved + liveFactor * Math.max(0, saved);
    this.#imageBytes -= saved;
    kept.bytes = imageBytes;
    kept.partBytes = undefined;
    this.#unsynced.push({ group, kept, from: kept.begun });
  }

  #apply({ kept, from }: Unsynced): void {
    if (kept.from === undefined) this.#missing -= 1;
    else kept.from.pins -= 1;
    kept.from = this.#segmentOf(from);
    kept.from.pins += 1;
  }

  #segmentOf(group: number): Segment {
    for (let index = this.#segments.length - 1; ; index--) {
      const segment = this.#segments[index]!;
      if (segment.firstGroup <= group) return segment;
    }
  }
}
