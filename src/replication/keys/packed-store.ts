/**
 * The records of packed and cold entities, side by side in one buffer. As objects, they would take
 * several times the memory and burden the garbage collector. A record is identified by its offset.
 *
 *     touched at f64 · touched in u32 · length u32 · flags u8 · summary length u8 ·
 *       an image:  version f64 · address f64 · CRC u32 · summary · interim hash · bytes
 *       a commit:  writer f64 · sequence f64 · below u32 · bytes
 *
 * A plain entity's summary is short: digest f64 · hash f64 · hash from f64 · state bytes u32.
 * The bytes are left out if they are large, and so held by reference, or if the entity is cold.
 * Only a replay stores commits: each lies on the record `below` it, or refers to itself if it is
 * the entity's first. Bytes are never overwritten, so views of them stay valid.
 */
import { lengthOf, type Chunked } from "../../model/chunked.ts";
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
import type { Place } from "./cold.ts";
import type { Touched } from "./slot.ts";

/** The `stateHash` of an entity that has live call records. It holds up to the watermark `until`. */
interface InterimHash {
  readonly hash: number;
  readonly until: number;
}

/** An entity's image, with either its bytes or its place. */
export interface ImageRecord {
  /** Tells this image from all others that the copy has stored. */
  readonly version: number;
  readonly summary: EntitySummary | undefined;
  readonly interim?: InterimHash;
  readonly bytes?: Chunked;
  readonly place?: Place;
}

type CommitRecord = Pick<Commit, "writer" | "sequence" | "delta">;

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
  summary: 38,
} as const;
const shortSummaryBytes = 28;
const interimBytes = 16;
const flags = { commit: 1, inline: 2, placed: 4, cold: 8, evicting: 16 } as const;
/** Larger contents get an array of their own, which costs about 250 bytes but is never moved. */
export const inlineBytesMax = 2048;

export class PackedStore {
  /** The size of the images and commits that are in memory. */
  packedBytes = 0;
  /** The part of `packedBytes` that leaves memory as soon as it has a place. */
  evictingBytes = 0;
  coldCount = 0;
  coldBytes = 0;
  #terms: Term[] = [];
  #bytes: Uint8Array = noBytes;
  #view = new DataView(this.#bytes.buffer);
  #end = 0;
  #freedBytes = 0;
  #inlineBytes = 0;
  readonly #large = new Map<number, Chunked>();

  /** The memory that the store takes in addition to `packedBytes`. */
  get overheadBytes(): number {
    return this.#bytes.length - this.#inlineBytes;
  }

  /** Whether so much of the buffer has been freed that compacting is worthwhile. */
  get isSparse(): boolean {
    return this.#freedBytes > this.#end / 4;
  }

  putImage({ version, summary, interim, bytes, place }: ImageRecord, touched: Touched): number {
    const isShort = summary !== undefined && isPlain(summary);
    const ownBytes = summary === undefined ? 0 : isShort ? shortSummaryBytes : summaryBytes;
    const offset = this.#put(touched, ownBytes + (interim ? interimBytes : 0), bytes);
    if (summary !== undefined)
      (isShort ? writeShortSummary : writeSummary)(this.#view, offset + at.summary, summary);
    if (interim !== undefined) {
      this.#view.setFloat64(offset + at.summary + ownBytes, interim.hash);
      this.#view.setFloat64(offset + at.summary + ownBytes + 8, interim.until);
    }
    this.#view.setFloat64(offset + at.version, version);
    if (place !== undefined) this.setPlace(offset, place);
    return offset;
  }

  /** @param below the entity's previous record, to which the commit applies */
  putCommit({ writer, sequence, delta }: CommitRecord, touched: Touched, below?: number): number {
    const offset = this.#put(touched, 0, delta);
    this.#bytes[offset + at.flags]! |= flags.commit;
    this.#view.setFloat64(offset + at.writer, writer);
    this.#view.setFloat64(offset + at.sequence, sequence);
    this.#view.setUint32(offset + at.below, below ?? offset);
    return offset;
  }

  /** Frees a record and those below it. */
  free(offset: number): void {
    this.#count(offset, -1);
    this.#freedBytes += this.#sizeOf(offset);
    this.#large.delete(offset);
    const below = this.below(offset);
    if (below !== undefined) this.free(below);
  }

  touched(offset: number): Touched {
    const touchedIn = this.#terms[this.#view.getUint32(offset + at.term)]!;
    return { touchedIn, touchedAt: this.#view.getFloat64(offset) };
  }

  byteCount(offset: number): number {
    return this.#view.getUint32(offset + at.length);
  }

  /** The record's contents; `undefined` if they are only in the log. */
  bytes(offset: number): Chunked | undefined {
    if (!this.#is(offset, flags.inline)) return this.#large.get(offset);
    const start = this.#summaryEnd(offset);
    return this.#bytes.subarray(start, start + this.byteCount(offset));
  }

  hasSummary(offset: number): boolean {
    return this.#bytes[offset + at.summaryLength] !== 0;
  }

  summary(offset: number): EntitySummary | undefined {
    const length = this.#bytes[offset + at.summaryLength]!;
    if (length === 0) return undefined;
    const read = length < summaryBytes ? readShortSummary : readSummary;
    return read(this.#view, offset + at.summary);
  }

  /** The entity's `stateHash` at a watermark, if the record tells it. */
  stateHash(offset: number, watermark: number): number | undefined {
    const summary = this.summary(offset);
    if (summary !== undefined && watermark >= summary.hashFrom) return summary.hash;
    const ownBytes = this.#bytes[offset + at.summaryLength]! - interimBytes;
    if (ownBytes !== shortSummaryBytes && ownBytes !== summaryBytes) return undefined;
    const start = offset + at.summary + ownBytes;
    return watermark <= this.#view.getFloat64(start + 8) ? this.#view.getFloat64(start) : undefined;
  }

  /** The version of an image; 0 for a commit. */
  version(offset: number): number {
    return this.#is(offset, flags.commit) ? 0 : this.#view.getFloat64(offset + at.version);
  }

  /** The record's commit; `undefined` if it holds an image. */
  commit(offset: number): CommitRecord | undefined {
    if (!this.#is(offset, flags.commit)) return undefined;
    return {
      writer: this.#view.getFloat64(offset + at.writer),
      sequence: this.#view.getFloat64(offset + at.sequence),
      delta: this.bytes(offset) as Uint8Array,
    };
  }

  below(offset: number): number | undefined {
    if (!this.#is(offset, flags.commit)) return undefined;
    const below = this.#view.getUint32(offset + at.below);
    return below === offset ? undefined : below;
  }

  /** The number of records that make up the entity at `offset`. */
  height(offset: number): number {
    const below = this.below(offset);
    return below === undefined ? 1 : 1 + this.height(below);
  }

  isCold(offset: number): boolean {
    return this.#is(offset, flags.cold);
  }

  /** Where the image lies in the log. The record must be cold. */
  place(offset: number): Place {
    const address = this.#view.getFloat64(offset + at.address);
    const crc = this.#view.getUint32(offset + at.crc);
    return { address, byteCount: this.byteCount(offset), crc };
  }

  /** Notes where the image lies in the log, and completes its eviction if one is under way. */
  setPlace(offset: number, { address, byteCount, crc }: Place): void {
    this.#view.setFloat64(offset + at.address, address);
    this.#view.setUint32(offset + at.crc, crc);
    this.#count(offset, -1);
    this.#view.setUint32(offset + at.length, byteCount);
    this.#bytes[offset + at.flags]! |= flags.placed;
    this.#count(offset, 1);
    if (this.#is(offset, flags.evicting)) this.evict(offset);
  }

  /** Drops the bytes of an image: now if it has a place, and otherwise when it gets one. */
  evict(offset: number): void {
    if (!this.#is(offset, flags.placed)) {
      this.#setFlags(offset, this.#bytes[offset + at.flags]! | flags.evicting);
      return;
    }
    if (this.#is(offset, flags.inline)) this.#freedBytes += this.byteCount(offset);
    this.#large.delete(offset);
    this.#setFlags(offset, flags.placed | flags.cold);
  }

  abandonEviction(offset: number): void {
    this.#setFlags(offset, this.#bytes[offset + at.flags]! & ~flags.evicting);
  }

  /** Shrinks the buffer to its contents. */
  trim(): void {
    if (this.#end < this.#bytes.length) this.#resize(this.#end);
  }

  /** Returns an empty store with just enough room to `take` the records that are in use here. */
  successor(): PackedStore {
    const store = new PackedStore();
    store.#terms = this.#terms;
    store.#resize(this.#end - this.#freedBytes);
    return store;
  }

  /** Copies a record and those below it from this store's predecessor, and returns its new offset. */
  take(old: PackedStore, from: number): number {
    const oldBelow = old.below(from);
    const below = oldBelow === undefined ? undefined : this.take(old, oldBelow);
    const size = old.#sizeOf(from);
    const offset = this.#allocate(size);
    this.#bytes.set(old.#bytes.subarray(from, from + size), offset);
    if (this.#is(offset, flags.commit)) this.#view.setUint32(offset + at.below, below ?? offset);
    const large = old.#large.get(from);
    if (large !== undefined) this.#large.set(offset, large);
    this.#count(offset, 1);
    return offset;
  }

  #put({ touchedIn, touchedAt }: Touched, summaryLength: number, bytes?: Chunked): number {
    const isInline = bytes instanceof Uint8Array && bytes.length <= inlineBytesMax;
    const offset = this.#allocate(at.summary + summaryLength + (isInline ? bytes.length : 0));
    let term = this.#terms.lastIndexOf(touchedIn);
    if (term < 0) term = this.#terms.push(touchedIn) - 1;
    this.#view.setFloat64(offset, touchedAt);
    this.#view.setUint32(offset + at.term, term);
    this.#view.setUint32(offset + at.length, lengthOf(bytes ?? noBytes));
    this.#bytes[offset + at.summaryLength] = summaryLength;
    if (isInline) {
      this.#bytes[offset + at.flags] = flags.inline;
      this.#bytes.set(bytes, this.#summaryEnd(offset));
    } else if (bytes === undefined) this.#bytes[offset + at.flags] = flags.cold;
    else this.#large.set(offset, bytes instanceof Uint8Array ? owned(bytes) : bytes.map(owned));
    this.#count(offset, 1);
    return offset;
  }

  #is(offset: number, flag: number): boolean {
    return (this.#bytes[offset + at.flags]! & flag) !== 0;
  }

  #setFlags(offset: number, value: number): void {
    this.#count(offset, -1);
    this.#bytes[offset + at.flags] = value;
    this.#count(offset, 1);
  }

  /** Adds a record to the totals, or subtracts it. */
  #count(offset: number, sign: 1 | -1): void {
    const bytes = sign * this.byteCount(offset);
    if (this.isCold(offset)) {
      this.coldCount += sign;
      this.coldBytes += bytes;
    } else this.packedBytes += bytes;
    if (this.#is(offset, flags.inline)) this.#inlineBytes += bytes;
    if (this.#is(offset, flags.evicting)) this.evictingBytes += bytes;
  }

  #summaryEnd(offset: number): number {
    return offset + at.summary + this.#bytes[offset + at.summaryLength]!;
  }

  #sizeOf(offset: number): number {
    const inlineBytes = this.#is(offset, flags.inline) ? this.byteCount(offset) : 0;
    return this.#summaryEnd(offset) - offset + inlineBytes;
  }

  #allocate(size: number): number {
    const offset = this.#end;
    if (offset + size > this.#bytes.length) this.#resize(Math.ceil(1.5 * (offset + size)));
    this.#end += size;
    return offset;
  }

  #resize(byteCount: number): void {
    const bytes = new Uint8Array(byteCount);
    bytes.set(this.#bytes.subarray(0, this.#end));
    this.#bytes = bytes;
    this.#view = new DataView(bytes.buffer);
  }
}

/** The fields that a short summary leaves out. */
const rareFields = (Object.keys(blankSummary) as (keyof EntitySummary)[]).filter(
  (field) => !["digest", "hash", "hashFrom", "stateBytes"].includes(field),
);

function isPlain(summary: EntitySummary): boolean {
  return rareFields.every((field) => summary[field] === blankSummary[field]);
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

/** Copies a view, which would otherwise keep its whole buffer alive. */
function owned(bytes: Uint8Array): Uint8Array {
  return bytes.length === bytes.buffer.byteLength ? bytes : new Uint8Array(bytes);
}
