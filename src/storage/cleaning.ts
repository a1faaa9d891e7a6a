/**
 * Which segments of the log are still needed, and whose image should be written so that the oldest
 * one is not. A segment goes when each partition has a whole, synced image behind it.
 *
 * Images are paid for by changes: every byte of changes earns about half a byte of images, always of
 * the partition whose last one is the oldest. So they are spread over time, an idle node writes none,
 * and while 2 bytes of changes come for each byte of state, every image is written anew. With L bytes
 * of images, the log takes at most some 3 × L and three segments.
 */
import type { RecordKind } from "./records.ts";

export interface Segment {
  readonly firstGroup: number;
  bytes: number;
  /** Partitions whose records are needed from here on. */
  pins: number;
}

interface Kept {
  readonly partition: number;
  /** Has its first record that is needed; `undefined` if this log has none. */
  from: Segment | undefined;
  /** The group in which its newest image began; `nowhere` if this log has none. */
  begun: number;
  /** Of its last whole image. */
  bytes: number;
  /** Of the image that has begun and not ended. */
  partBytes: number | undefined;
}

/** Takes effect when this group is on the disk. */
interface Settling {
  readonly group: number;
  readonly kept: Kept;
  readonly from: number;
}

const nowhere = 0;
const liveFactor = 3;
const spareSegments = 3;
/** What a small segment counts at least, as a share of a full one: files take time to open. */
const segmentShareMin = 1 / 64;
/** When the log is too long, images of as many bytes may be written before they are earned. */
const advanceShare = 1 / 16;

export class Cleaning {
  readonly #segmentBytes: number;
  /** By partition; the one whose newest image is the oldest comes first. */
  readonly #kept = new Map<number, Kept>();
  #segments: Segment[] = [];
  #settling: Settling[] = [];
  /** How many partitions need records that this log does not have. */
  #missing = 0;
  #isRestarting = false;
  /** Of all last whole images. */
  #imageBytes = 0;
  /** Bytes of images that changes have paid for. */
  #earned = 0;
  #lastChange = nowhere;
  /** Whose image was begun last. */
  #latest: Kept | undefined;

  constructor(segmentBytes: number) {
    this.#segmentBytes = segmentBytes;
  }

  get segments(): readonly Segment[] {
    return this.#segments;
  }

  /** Of the last whole images, which is about what all would take now. */
  get imageBytes(): number {
    return this.#imageBytes;
  }

  /** All that it was told of is in this log. */
  get isComplete(): boolean {
    return this.#missing === 0;
  }

  /** A new log begins, which needs an image of every partition. */
  restart(): void {
    for (const kept of this.#kept.values()) {
      kept.from = undefined;
      kept.begun = nowhere;
      kept.partBytes = undefined;
    }
    this.#segments = [];
    this.#settling = [];
    this.#missing = this.#kept.size;
    this.#isRestarting = true;
    this.#earned = 0;
  }

  /** The log has been read. Images that have not ended never will, so their partitions are next. */
  abandonImages(): void {
    for (const kept of [...this.#kept.values()]) {
      if (kept.partBytes === undefined) this.#moveToEnd(kept);
      else {
        kept.partBytes = undefined;
        kept.begun = nowhere;
        this.#earned += kept.bytes;
      }
    }
  }

  /** The new log replaces the old one. */
  replaced(): void {
    this.#isRestarting = false;
  }

  /** It replaces the last one if that began with the same group. */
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

  /** There is such a partition, although nothing of it can be appended now. */
  know(partition: number): void {
    if (!this.#kept.has(partition)) this.#keep(partition);
  }

  /** A record becomes part of this group. */
  note(partition: number, bytes: number, kind: RecordKind, group: number): void {
    const known = this.#kept.get(partition);
    if (kind === "plain" && known !== undefined) {
      if (known.partBytes === undefined) this.#noteChange(bytes, group);
      else known.partBytes += bytes;
      return;
    }
    const kept = known ?? this.#keep(partition);
    if (known === undefined) this.#settling.push({ group, kept, from: group });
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

  /** Everything up to this group is on the disk. Returns the segments that may go, oldest first. */
  synced(group: number): Segment[] {
    while ((this.#settling[0]?.group ?? Infinity) <= group) this.#apply(this.#settling.shift()!);
    if (this.#isRestarting) return [];
    const pinned = this.#segments.findIndex(({ pins }) => pins > 0);
    const unneeded = this.#segments.splice(0, Math.min(pinned, this.#segments.length - 1));
    const isUnderWay = this.#settling.length > 0 || this.#latest?.partBytes !== undefined;
    if (!isUnderWay && this.#countBytes() > this.#bytesMax) {
      this.#earned = Math.max(this.#earned, advanceShare * this.#segmentBytes);
    }
    return unneeded;
  }

  /** Whose image should be written next. */
  next(): number | undefined {
    const [oldest] = this.#kept.values();
    if (oldest === undefined) return undefined;
    if (this.#isRestarting) return oldest.begun === nowhere ? oldest.partition : undefined;
    // Nothing has changed since: the log would only get longer.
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

  /** It is paid for by what the last one took. One that nobody asked for costs no more than that. */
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
   * What is left of the price comes back, and more: if a lot was deleted from this partition, the
   * images of others will be smaller as well.
   */
  #end(kept: Kept, bytes: number, group: number): void {
    // Its beginning is not in this log.
    if (kept.partBytes === undefined) return;
    const imageBytes = kept.partBytes + bytes;
    const saved = kept.bytes - imageBytes;
    this.#earned += saved + liveFactor * Math.max(0, saved);
    this.#imageBytes -= saved;
    kept.bytes = imageBytes;
    kept.partBytes = undefined;
    this.#settling.push({ group, kept, from: kept.begun });
  }

  #apply({ kept, from }: Settling): void {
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
