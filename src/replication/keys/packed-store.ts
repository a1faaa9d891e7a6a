/**
 * The records of packed and cold entities, side by side in an `Arena`. As objects, they would take
 * several times the memory and burden the garbage collector. A record is identified by its offset.
 *
 *     touched at f64 · touched in u32 · length u32 · flags u8 · summary length u8 ·
 *       an image:  version f64 · address f64 · CRC u32 ·
 *       a commit:  writer f64 · sequence f64 · below u32 ·
 *         on another record, also:  base u32 · height u32 · stacked bytes u32 ·
 *     summary · interim hash · bytes
 *
 * An entity is a stack of records: its *base*, and any commits since. A record's summary describes
 * the entity up to that record. The base is an image or, after a replay, the entity's first commit.
 *
 * A plain entity's summary is short: digest f64 · hash f64 · hash from f64 · state bytes u32.
 * The bytes are left out if they are large, and so held by reference, or if the entity is cold.
 * Bytes are never overwritten, so views of them stay valid.
 */
import { assert } from "../../model/assert.ts";
import type { Chunked } from "../../model/chunked.ts";
import { byteCountOf, isCold, type ColdImage } from "../../model/cold-image.ts";
import { noBytes } from "../../model/empty.ts";
import {
  blankSummary,
  readSummary,
  summaryBytes,
  writeSummary,
  type EntitySummary,
} from "../../model/entity-summary.ts";
import type { Term } from "../../model/term.ts";
import type { Commit } from "../../wire/replication-messages.ts";
import { Arena } from "./arena.ts";
import type { Place } from "./cold.ts";
import type { Touched } from "./slot.ts";

/** The `stateHash` of an entity that has live call records. It holds up to the watermark `until`. */
interface InterimHash {
  readonly hash: number;
  readonly until: number;
}

/** An entity's image, with its bytes, its place or both. */
interface ImageRecord {
  /** Tells this state from all others of the entity. Each commit on the image adds 1. */
  readonly version: number;
  readonly summary: EntitySummary | undefined;
  readonly bytes?: Chunked | undefined;
  readonly place?: Place | undefined;
}

export type CommitRecord = Pick<Commit, "writer" | "sequence" | "delta">;

/** A commit that is being replayed, whose delta may still be in the log only. */
export interface ReplayedCommit extends Omit<Commit, "delta"> {
  readonly delta: Uint8Array | ColdImage;
}
export type NewCommit = Pick<ReplayedCommit, keyof CommitRecord>;

const at = {
  term: 8,
  length: 12,
  flags: 16,
  summaryLength: 17,
  version: 18,
  address: 26,
  crc: 34,
  writer: 18,
  sequence: 26,
  below: 34,
  base: 38,
  height: 42,
  stackedBytes: 46,
} as const;
const headerBytes = { base: 38, stacked: 50 };
const shortSummaryBytes = 28;
const interimBytes = 16;
export const flags = {
  commit: 1,
  /** The record lies on another. */
  stacked: 2,
  inline: 4,
  /** The log holds the image, synced. */
  placed: 8,
  /** Only the log holds the image. */
  cold: 16,
  /** An image of the entity up to this record is on its way to the log. */
  writing: 32,
  /** The image leaves memory as soon as it has a place. */
  evicting: 64,
} as const;
/** Larger contents get an array of their own, which costs about 250 bytes but is never moved. */
export const inlineBytesMax = 2048;
/** Stands for the position of an image, which arrives after its entities. */
export const onArrival: Touched = { touchedIn: { number: 0, process: "" }, touchedAt: -1 };

export class PackedStore {
  /** When the records that were stored as touched `onArrival` last changed. */
  arrivedAt = onArrival;
  readonly #terms: Term[] = [];
  readonly #arena = new Arena();
  #freedBytes = 0;
  readonly #large = new Map<number, Chunked | ColdImage>();

  get bufferBytes(): number {
    return this.#arena.reservedBytes;
  }

  get freedBytes(): number {
    return this.#freedBytes;
  }

  /** Whether so much of the memory has been freed that compacting is worthwhile. */
  get isSparse(): boolean {
    return this.#freedBytes > this.#arena.usedBytes / 4;
  }

  putImage({ version, summary, bytes, place }: ImageRecord, touched: Touched): number {
    const offset = this.#put(
      0,
      summary ? lengthOfSummary(summary) : 0,
      bytes && ownedIfLarge(bytes),
    );
    if (summary !== undefined) this.#writeSummary(offset, summary);
    this.#arena.setFloat64(offset + at.version, version);
    if (place !== undefined) this.setPlace(offset, place);
    return this.touch(offset, touched);
  }

  /**
   * Stores a commit. A large delta is kept by reference.
   * @param below the entity's top record, to which the commit applies
   */
  putCommit({ writer, sequence, delta }: NewCommit, touched: Touched, below?: number): number {
    const offset = this.#put(flags.commit | (below === undefined ? 0 : flags.stacked), 0, delta);
    this.#arena.setFloat64(offset + at.writer, writer);
    this.#arena.setFloat64(offset + at.sequence, sequence);
    if (below !== undefined) this.#layOn(below, offset);
    return this.touch(offset, touched);
  }

  /** Replaces a top record with one that has this summary, and returns its offset. */
  summarize(top: number, summary: EntitySummary, interim?: InterimHash): number {
    const length = lengthOfSummary(summary) + (interim ? interimBytes : 0);
    const offset = this.#put(this.#arena.getUint8(top + at.flags), length, this.bytes(top));
    // The new flags must stay: a small delta that a replay held by reference has become inline.
    this.#copy(top, offset, at.flags);
    this.#copy(top + at.version, offset + at.version, this.#summaryStart(top) - top - at.version);
    this.#writeSummary(offset, summary);
    if (interim !== undefined) {
      const start = this.#summaryEnd(offset) - interimBytes;
      this.#arena.setFloat64(start, interim.hash);
      this.#arena.setFloat64(start + 8, interim.until);
    }
    this.#freeOne(top);
    return offset;
  }

  /** Replaces the records up to the image's version with that image, and returns the top record. */
  rebase(top: number, image: ImageRecord): number {
    const later = this.#stack(top);
    const folded = later.splice(0, image.version - this.version(later[0]!) + 1);
    let below = this.putImage(image, this.touched(top));
    for (const offset of folded) this.#freeOne(offset);
    for (const offset of later) below = this.#layOn(below, offset);
    return below;
  }

  /** Frees a record and those below it. */
  free(top: number): void {
    for (const offset of this.#stack(top)) this.#freeOne(offset);
  }

  touch(offset: number, { touchedIn, touchedAt }: Touched): number {
    let term = this.#terms.lastIndexOf(touchedIn);
    if (term < 0) term = this.#terms.push(touchedIn) - 1;
    this.#arena.setFloat64(offset, touchedAt);
    this.#arena.setUint32(offset + at.term, term);
    return offset;
  }

  touched(offset: number): Touched {
    const touchedAt = this.#arena.getFloat64(offset);
    if (touchedAt === onArrival.touchedAt) return this.arrivedAt;
    return { touchedIn: this.#terms[this.#arena.getUint32(offset + at.term)]!, touchedAt };
  }

  byteCount(offset: number): number {
    return this.#arena.getUint32(offset + at.length);
  }

  /** The record's contents; `undefined` if they are only in the log. */
  bytes(offset: number): Chunked | undefined {
    if (!this.is(offset, flags.inline)) return this.#loadLarge(offset);
    return this.#arena.subarray(this.#summaryEnd(offset), this.byteCount(offset));
  }

  /** Reads the deltas that a replay has left in the log, where cleaning would not keep them. */
  loadDeltas(): void {
    for (const offset of this.#large.keys()) this.#loadLarge(offset);
  }

  #loadLarge(offset: number): Chunked | undefined {
    let bytes = this.#large.get(offset);
    if (bytes !== undefined && isCold(bytes)) this.#large.set(offset, (bytes = bytes.read()));
    return bytes;
  }

  hasSummary(offset: number): boolean {
    return this.#arena.getUint8(offset + at.summaryLength) !== 0;
  }

  summary(offset: number): EntitySummary | undefined {
    const length = this.#arena.getUint8(offset + at.summaryLength);
    if (length === 0) return undefined;
    const read = length < summaryBytes ? readShortSummary : readSummary;
    return this.#arena.withView(this.#summaryStart(offset), read);
  }

  /** The entity's `stateHash` at a watermark, if the record tells it. */
  stateHash(offset: number, watermark: number): number | undefined {
    const summary = this.summary(offset);
    if (summary !== undefined && watermark >= summary.hashFrom)
      return Number.isNaN(summary.hash) ? undefined : summary.hash;
    const ownBytes = this.#arena.getUint8(offset + at.summaryLength) - interimBytes;
    if (ownBytes !== shortSummaryBytes && ownBytes !== summaryBytes) return undefined;
    const start = this.#summaryStart(offset) + ownBytes;
    return watermark <= this.#arena.getFloat64(start + 8)
      ? this.#arena.getFloat64(start)
      : undefined;
  }

  /** Fills in the hash of a summary that lacked it. */
  setHash(offset: number, hash: number): void {
    this.#writeSummary(offset, { ...this.summary(offset)!, hash });
  }

  /** The version of the entity up to this record; 0 if its base is no image. */
  version(offset: number): number {
    const base = this.base(offset);
    if (this.is(base, flags.commit)) return 0;
    return this.#arena.getFloat64(base + at.version) + this.height(offset);
  }

  /** The commits in a stack, oldest first. */
  commits(top: number): CommitRecord[] {
    return this.#stack(top)
      .filter((offset) => this.is(offset, flags.commit))
      .map((offset) => ({
        writer: this.#arena.getFloat64(offset + at.writer),
        sequence: this.#arena.getFloat64(offset + at.sequence),
        delta: this.bytes(offset) as Uint8Array,
      }));
  }

  base(top: number): number {
    return this.is(top, flags.stacked) ? this.#arena.getUint32(top + at.base) : top;
  }

  /** The number of records on the base. */
  height(top: number): number {
    return this.is(top, flags.stacked) ? this.#arena.getUint32(top + at.height) : 0;
  }

  /** The size of the records on the base, without their summaries. */
  stackedBytes(top: number): number {
    return this.is(top, flags.stacked) ? this.#arena.getUint32(top + at.stackedBytes) : 0;
  }

  is(offset: number, flag: number): boolean {
    return (this.#arena.getUint8(offset + at.flags) & flag) !== 0;
  }

  mark(offset: number, flag: number): number {
    this.#arena.setUint8(offset + at.flags, this.#arena.getUint8(offset + at.flags) | flag);
    return offset;
  }

  clear(offset: number, flag: number): number {
    this.#arena.setUint8(offset + at.flags, this.#arena.getUint8(offset + at.flags) & ~flag);
    return offset;
  }

  /** Where the image lies in the log. The record must be placed. */
  place(offset: number): Place {
    const address = this.#arena.getFloat64(offset + at.address);
    const crc = this.#arena.getUint32(offset + at.crc);
    return { address, byteCount: this.byteCount(offset), crc };
  }

  /** Whether a place may hold this image. Two folds of one version can differ in their call records. */
  mayBeAt(offset: number, { byteCount, crc }: Place): boolean {
    if (!this.is(offset, flags.placed)) return true;
    return byteCount === this.byteCount(offset) && crc === this.#arena.getUint32(offset + at.crc);
  }

  /** Notes where the image lies in the log, and completes its eviction if one is under way. */
  setPlace(offset: number, { address, byteCount, crc }: Place): void {
    this.#arena.setFloat64(offset + at.address, address);
    this.#arena.setUint32(offset + at.crc, crc);
    this.#arena.setUint32(offset + at.length, byteCount);
    this.clear(offset, flags.writing);
    this.mark(offset, flags.placed);
    if (this.is(offset, flags.evicting)) this.evict(offset);
  }

  /** Drops the bytes of an image: now if it has a place, and otherwise when it gets one. */
  evict(offset: number): void {
    if (!this.is(offset, flags.placed)) {
      this.mark(offset, flags.evicting);
      return;
    }
    if (this.is(offset, flags.inline)) this.#freedBytes += this.byteCount(offset);
    this.#large.delete(offset);
    this.#arena.setUint8(offset + at.flags, flags.placed | flags.cold);
  }

  /** Gives up the room that was reserved for more records. */
  trim(): void {
    this.#arena.trim();
  }

  /**
   * Begins to reclaim the memory of freed records. The caller must then call `move` for every entity,
   * because `endCompaction` drops the old memory with any records that are still in it.
   */
  beginCompaction(): void {
    this.#arena.retire(this.#arena.usedBytes - this.#freedBytes);
  }

  /** Takes a record and those below it out of the memory that is being emptied. Returns its offset. */
  move(top: number): number {
    const stack = this.#stack(top);
    if (!stack.some((offset) => this.#arena.isRetired(offset))) return top;
    let below: number | undefined;
    for (const from of stack) {
      const size = this.#sizeOf(from);
      const offset = this.#arena.allocate(size);
      this.#copy(from, offset, size);
      const large = this.#large.get(from);
      if (large !== undefined) this.#large.set(offset, large);
      this.#freeOne(from);
      below = below === undefined ? offset : this.#layOn(below, offset);
    }
    return below!;
  }

  endCompaction(): void {
    const { usedBytes } = this.#arena;
    this.#arena.dropRetired();
    this.#freedBytes -= usedBytes - this.#arena.usedBytes;
  }

  /** Asserts that these stacks are sound, and that the store holds nothing else. */
  check(tops: readonly number[]): void {
    let bytes = this.#freedBytes;
    for (const offset of tops.flatMap((top) => this.#stack(top))) {
      const is = (flag: number): boolean => this.is(offset, flag);
      bytes += this.#sizeOf(offset);
      assert(is(flags.cold) === (this.bytes(offset) === undefined), "only cold bytes are missing");
      assert(!is(flags.cold) || is(flags.placed), "a cold image has a place");
      assert(!is(flags.placed) || this.hasSummary(offset), "a placed image has a summary");
      assert(!is(flags.evicting) || is(flags.writing), "an eviction waits only for a write");
    }
    assert(
      bytes === this.#arena.usedBytes,
      "every record is either freed or belongs to one entity",
    );
  }

  /** The offsets of a stack's records, from its base up. */
  #stack(top: number): number[] {
    const offsets = [top];
    for (let offset = top; this.is(offset, flags.stacked); offsets.push(offset))
      offset = this.#arena.getUint32(offset + at.below);
    return offsets.reverse();
  }

  #layOn(below: number, offset: number): number {
    const bytes = this.stackedBytes(below) + headerBytes.stacked + this.byteCount(offset);
    this.#arena.setUint32(offset + at.below, below);
    this.#arena.setUint32(offset + at.base, this.base(below));
    this.#arena.setUint32(offset + at.height, this.height(below) + 1);
    this.#arena.setUint32(offset + at.stackedBytes, bytes);
    return offset;
  }

  #put(bits: number, summaryLength: number, bytes: Chunked | ColdImage | undefined): number {
    const isInline = bytes instanceof Uint8Array && bytes.length <= inlineBytesMax;
    const offset = this.#arena.allocate(
      lengthOfHeader(bits) + summaryLength + (isInline ? bytes.length : 0),
    );
    this.#arena.setUint32(offset + at.length, byteCountOf(bytes ?? noBytes));
    this.#arena.setUint8(offset + at.flags, bits);
    this.#arena.setUint8(offset + at.summaryLength, summaryLength);
    if (isInline) {
      this.mark(offset, flags.inline);
      this.#arena.set(this.#summaryEnd(offset), bytes);
    } else if (bytes === undefined) this.mark(offset, flags.cold);
    else this.#large.set(offset, bytes);
    return offset;
  }

  #freeOne(offset: number): void {
    this.#freedBytes += this.#sizeOf(offset);
    this.#large.delete(offset);
  }

  #writeSummary(offset: number, summary: EntitySummary): void {
    const isShort = this.#arena.getUint8(offset + at.summaryLength) < summaryBytes;
    const write = isShort ? writeShortSummary : writeSummary;
    this.#arena.withView(this.#summaryStart(offset), (view, start) => write(view, start, summary));
  }

  #summaryStart(offset: number): number {
    return offset + lengthOfHeader(this.#arena.getUint8(offset + at.flags));
  }

  #summaryEnd(offset: number): number {
    return this.#summaryStart(offset) + this.#arena.getUint8(offset + at.summaryLength);
  }

  #sizeOf(offset: number): number {
    const inlineBytes = this.is(offset, flags.inline) ? this.byteCount(offset) : 0;
    return this.#summaryEnd(offset) - offset + inlineBytes;
  }

  #copy(from: number, to: number, byteCount: number): void {
    this.#arena.set(to, this.#arena.subarray(from, byteCount));
  }
}

/** The fields that a short summary leaves out. */
const rareFields = (Object.keys(blankSummary) as (keyof EntitySummary)[]).filter(
  (field) => !["digest", "hash", "hashFrom", "stateBytes"].includes(field),
);

function lengthOfHeader(bits: number): number {
  return (bits & flags.stacked) === 0 ? headerBytes.base : headerBytes.stacked;
}

function lengthOfSummary(summary: EntitySummary): number {
  const isPlain = rareFields.every((field) => summary[field] === blankSummary[field]);
  return isPlain ? shortSummaryBytes : summaryBytes;
}

function writeShortSummary(view: DataView, start: number, summary: EntitySummary): void {
  view.setFloat64(start, summary.digest);
  view.setFloat64(start + 8, summary.hash);
  view.setFloat64(start + 16, summary.hashFrom);
  view.setUint32(start + 24, summary.stateBytes);
}

function readShortSummary(view: DataView, start: number): EntitySummary {
  return {
    ...blankSummary,
    digest: view.getFloat64(start),
    hash: view.getFloat64(start + 8),
    hashFrom: view.getFloat64(start + 16),
    stateBytes: view.getUint32(start + 24),
  };
}

/** Returns a commit that may be stored, even if its delta is a view of a larger message. */
export function ownedCommit({ writer, sequence, delta }: CommitRecord): CommitRecord {
  return { writer, sequence, delta: ownedIfLarge(delta) as Uint8Array };
}

/** Makes bytes safe to store. Small ones are copied into the store's buffer in any case. */
function ownedIfLarge(bytes: Chunked): Chunked {
  if (!(bytes instanceof Uint8Array)) return bytes.map(owned);
  return bytes.length > inlineBytesMax ? owned(bytes) : bytes;
}

/** Copies a view, which would otherwise keep its whole buffer alive. */
function owned(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}
