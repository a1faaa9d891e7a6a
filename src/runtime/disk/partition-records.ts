/**
 * Rebuilds one partition's copy from its log records. They are collected and then applied in
 * batches, so that the entities in use fit into the processor's cache. Most entities stay encoded
 * as bytes (`replication/keys/key-store.ts`), and cold ones stay in the log.
 */
import { ByteWriter } from "../../codec/byte-writer.ts";
import { isCold } from "../../model/cold-image.ts";
import type { PageDirectory } from "../../model/paged-image.ts";
import { Arrivals } from "../../replication/keys/arrivals.ts";
import { PlacedImage, type Place } from "../../replication/keys/cold.ts";
import type { ImageEntry, JournalEntry } from "../../replication/copy/journal.ts";
import { Replay, type ReplayedEntry } from "../../replication/copy/replay.ts";
import { limits } from "../../replication/timing.ts";
import { Entity } from "../../state/entity.ts";
import { packedDigestOf } from "../../state/encoding/first-commit.ts";
import { directoryOf } from "../../state/encoding/page-directory.ts";
import { crcOf } from "../../storage/crc.ts";
import { JoinedContents } from "../partitions/image-contents.ts";
import type { ColdReader } from "./cold-reader.ts";
import { decodeEntries, decodePart, type ImagePart, type LongEntry } from "./entry-codec.ts";
import { withContents } from "./image-parts.ts";
import { decodeStored, type StoredRecord } from "./stored-codec.ts";

/**
 * Records are buffered in pieces of about this size, because growing one large buffer would copy it
 * repeatedly.
 */
const pieceBytes = 2 * 1024;
/** A replay pauses after this many bytes of entries, and after an eviction or a large image. */
const stepBytes = 64 * 1024;
/** The estimated memory of an image whose bytes stay in the log. */
const placeBytes = 512;
/** A commit that stays there counts with this share of its size, as a few have to be read after all. */
const unreadShare = 1 / 4;
/** Copying a smaller record is cheaper than the risk of reading it again. */
const unreadBytesMin = 1024;

export class PartitionRecords {
  readonly replay: Replay<Entity>;
  /** The bytes of the images that were loaded, but would have stayed in the log with cold keys. */
  loadedBytes = 0;
  /** About how much memory the added records have taken, in all. */
  addedBytes = 0;
  readonly from: number;
  readonly #cold: ColdReader | undefined;
  readonly #writer = new ByteWriter();
  /** The entries that wait to be applied, most of them still encoded. */
  readonly #pieces: (Uint8Array | ReplayedEntry)[] = [];
  /** The directories of the collected images. Only a verified log may tell them to the reader. */
  readonly #directories: (readonly [Place, PageDirectory])[] = [];
  /** The entry whose parts are being joined. */
  #begun: { readonly head: LongEntry; readonly contents: JoinedContents } | undefined;

  /**
   * @param from the address at which the partition's last complete, full image begins, or 0 if it
   *   has none. Earlier records are ignored.
   * @param cold reads cold entities. Without it, all entities are loaded into memory.
   */
  constructor(from = 0, cold?: ColdReader) {
    this.from = from;
    this.#cold = cold;
    this.replay = new Replay(Entity, { packedDigest: packedDigestOf, cold });
  }

  /** Whether `apply` has anything to do. Entries between the parts of an image wait for its end. */
  get #isReady(): boolean {
    if (this.#begun !== undefined && isFullImage(this.#begun.head)) return false;
    return this.#pieces.length > 0 || this.#writer.length > 0;
  }

  /** Collects the partition's next record, and returns about how much memory that takes. */
  add(bytes: Uint8Array, address: number): number {
    const addedBytes = address < this.from ? 0 : this.#add(bytes, address);
    this.addedBytes += addedBytes;
    return addedBytes;
  }

  #add(bytes: Uint8Array, address: number): number {
    const record = decodeStored(bytes, address) ?? decodePart(bytes);
    if (record === undefined) return this.#addEntry(bytes, address);
    if (record.type === "stored" || record.type === "evicted") {
      this.#addStored(record);
      if (this.#cold !== undefined) return record.entities.length * placeBytes;
    } else this.#addPart(record, address);
    return bytes.length;
  }

  #addEntry(bytes: Uint8Array, address: number): number {
    const unread = this.#cold && leftInLog(bytes, address, this.#cold);
    if (unread === undefined && bytes.length <= pieceBytes) {
      this.#writer.raw(bytes);
      if (this.#writer.length > pieceBytes) this.#pieces.push(this.#writer.take());
      return bytes.length;
    }
    if (this.#writer.length > 0) this.#pieces.push(this.#writer.take());
    // A large commit gets memory of its own, which the copy can then keep without copying it.
    this.#pieces.push(unread ?? new Uint8Array(bytes));
    return unread === undefined ? bytes.length : bytes.length * unreadShare;
  }

  #addStored(record: StoredRecord): void {
    if (record.type === "stored" && this.#begun === undefined) return;
    const cold = this.#cold;
    const entities = record.entities.map(({ name, summary, image, place }) => {
      if (cold !== undefined) {
        const directory = directoryOf(name, image, crcOf);
        if (directory !== undefined) this.#directories.push([place, directory]);
        return { name, summary, image: new PlacedImage(cold, place) };
      }
      this.loadedBytes += image.length;
      return { name, summary, image: image.slice() };
    });
    if (record.type === "stored") this.#begun!.contents.add({ entities, log: [] });
    else this.#pieces.push(this.#writer.take(), { ...record, entities });
  }

  #addPart(part: ImagePart, address: number): void {
    if (part.type === "first") {
      // A full image after the last complete one was never finished.
      const isUnfinished = isFullImage(part.head) && address > this.from;
      this.#begun = isUnfinished ? undefined : { head: part.head, contents: new JoinedContents() };
    }
    if (this.#begun === undefined) return;
    const { head, contents } = this.#begun;
    if (part.type === "middle") contents.add(part);
    if (part.type !== "last") return;
    this.#begun = undefined;
    // Only a full image can have other entries between its parts, and they apply on top of it.
    if (isFullImage(head)) this.#pieces.unshift(withContents(head, contents));
    else this.#pieces.push(this.#writer.take(), withContents(head, contents));
  }

  /**
   * Applies the collected records to `replay`, if they are ready.
   * @param pause lets the event loop run
   * @throws if a record cannot be read
   */
  async apply(pause: () => Promise<void>): Promise<void> {
    for (const [place, directory] of this.#directories.splice(0))
      this.#cold!.paged.add(place, directory);
    if (!this.#isReady) return;
    const take = this.replay.take.bind(this.replay);
    let bytes = 0;
    for (const piece of [...this.#pieces.splice(0), this.#writer.take()]) {
      if (piece instanceof Uint8Array) decodeEntries(piece, take);
      else take(isLargeFullImage(piece) ? await withBulk(piece, pause) : piece);
      bytes += workOf(piece);
      if (bytes < stepBytes) continue;
      bytes = 0;
      await pause();
    }
    await pause();
  }
}

function isFullImage(entry: LongEntry): boolean {
  return entry.type === "image" && entry.image.from === undefined;
}

function isLargeFullImage(entry: ReplayedEntry): entry is ImageEntry {
  if (entry.type !== "image" || !isFullImage(entry)) return false;
  return entry.image.entities.length > limits.sliceKeys;
}

/** Packs the entities of an image a slice at a time, so that installing it is a short step. */
async function withBulk(entry: ImageEntry, pause: () => Promise<void>): Promise<ImageEntry> {
  const bulk = new Arrivals(Entity, true);
  const entities = [];
  for (const [at, entity] of entry.image.entities.entries()) {
    if (!bulk.add(entity)) entities.push(entity);
    if (at % limits.sliceKeys === 0) await pause();
  }
  return { ...entry, image: { ...entry.image, entities, bulk } };
}

/**
 * If a record is one ordinary commit, returns it with its delta left in the log. With cold keys, a
 * later image replaces most large commits, so copying them would only make garbage.
 */
function leftInLog(
  record: Uint8Array,
  address: number,
  cold: ColdReader,
): ReplayedEntry | undefined {
  if (record.length < unreadBytesMin) return undefined;
  const entries: JournalEntry[] = [];
  decodeEntries(record, (entry) => entries.push(entry));
  const [entry] = entries;
  if (entries.length > 1 || entry?.type !== "position") return undefined;
  const { commit } = entry;
  if (commit === undefined || commit.kind !== undefined) return undefined;
  const { byteOffset, length: byteCount } = commit.delta;
  const place = {
    address: address + byteOffset - record.byteOffset,
    byteCount,
    crc: crcOf([commit.delta]),
  };
  return { ...entry, commit: { ...commit, delta: new PlacedImage(cold, place) } };
}

function workOf(piece: Uint8Array | ReplayedEntry): number {
  if (piece instanceof Uint8Array) return piece.length;
  const commit = piece.type === "position" ? piece.commit : undefined;
  return commit && isCold(commit.delta) ? commit.delta.byteCount : stepBytes;
}
