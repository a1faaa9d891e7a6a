/**
 * Writes one partition's entries to the disk log. Most are appended immediately. A large image is
 * appended in parts, at the pace of the disk, so that records of other partitions can be
 * interleaved.
 *
 * After a crash, an image without its last part is ignored. What that means for later entries
 * depends on the image:
 *
 * - One that only compacts the log repeats existing data. Later entries are valid with or without
 *   it, so they go between its parts, and durable calls do not wait for it.
 * - One from another node holds new data, on which later entries depend. They queue behind it. The
 *   same holds for a large `whole` commit.
 *
 * An image that holds summaries of entities is always written in parts. With cold keys, it gives
 * those entities new places. It copies cold ones from their old places, so it pins the log meanwhile.
 */
import { assert } from "../../model/assert.ts";
import { lengthOf } from "../../model/chunked.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Eviction } from "../../replication/keys/cold.ts";
import type { Journal, JournalEntry, LazyImage } from "../../replication/copy/journal.ts";
import { limits } from "../../replication/timing.ts";
import { logSizes, type DiskLog } from "../../storage/disk-log.ts";
import {
  bytesOfEntity,
  imageBytes,
  type ImageContents,
  type ImageEntity,
} from "../partitions/image-contents.ts";
import { encodeEntry, type LongEntry } from "./entry-codec.ts";
import {
  contentsOf,
  cutEviction,
  cutIntoParts,
  keepsSummary,
  partBytes,
  type LogRecord,
} from "./image-parts.ts";
import type { Appended, PendingPlaces } from "./pending-places.ts";

/** Partition images without summaries are written as a single log record up to this many bytes. */
const singleRecordBytesMax = 8 * 1024 * 1024;

/** The disk log and the services shared by all partition journals of a node. */
export interface JournalHost {
  readonly log: DiskLog;
  readonly places: PendingPlaces;
  readonly hasColdKeys: boolean;
  isSynced(mark: number): boolean;
  /** Keeps all current places readable until the returned function is called. */
  pin(): () => void;
  /** Asks for the journal to be notified once the log is on disk up to the position `mark`. */
  ask(journal: PartitionJournal, mark: number): void;
  /** Schedules calls of the journal's `writeQueued` until its queue is empty. */
  queued(journal: PartitionJournal): void;
  /** Called when an entry begins that supersedes all earlier entries of its partition. */
  superseding(partition: PartitionId): void;
}

/** A journal entry that has not been fully appended to the disk log yet. */
interface Queued {
  readonly records: Iterator<LogRecord, void>;
  /** The bytes that this entry counts toward the size of the journal's queue. */
  readonly bytes: number;
  readonly release?: () => void;
}

export class PartitionJournal implements Journal {
  readonly partition: PartitionId;
  readonly #host: JournalHost;
  #written: number;
  readonly #queue: Queued[] = [];
  /** The records that were appended of the first entry in the queue. */
  readonly #appended: Appended[] = [];
  /** The bytes queued for writing, used to detect a disk that cannot keep up. */
  #waitingBytes = 0;
  /**
   * The log position that must be on disk before any sync is reported to the replica. An earlier
   * position would miss entries that waited in the write queue. It is `undefined` while that queue
   * still holds new data.
   */
  #barrier: number | undefined = 0;
  /**
   * The earliest log position for which the replica has requested a sync notification. It is
   * cleared once all requested positions are on disk.
   */
  firstAsked: number | undefined = undefined;
  lastAsked = 0;

  constructor(partition: PartitionId, host: JournalHost, firstMark: number) {
    this.partition = partition;
    this.#host = host;
    this.#written = firstMark;
  }

  get isIdle(): boolean {
    return this.#queue.length === 0;
  }

  /**
   * Whether the write queue holds new data, rather than just a compacted image of what is already
   * in the log.
   */
  get hasQueuedNews(): boolean {
    return this.#barrier === undefined;
  }

  get hasUnsyncedNews(): boolean {
    return this.#barrier === undefined || !this.#host.isSynced(this.#barrier);
  }

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** Whether the replica may be told that the log is synced up to the position `mark`. */
  mayTell(mark: number): boolean {
    return this.#barrier !== undefined && this.#barrier <= mark;
  }

  write(entry: JournalEntry): void {
    const { log } = this.#host;
    if (isWhole(entry)) this.#supersede();
    if (entry.type === "evicted") this.#writeEviction(entry);
    else if (mayBeLong(entry) && this.#isLong(contentsOf(entry))) {
      const bytes = backlogOf(imageBytes(contentsOf(entry)));
      const records = cutIntoParts(entry, undefined, this.#host.hasColdKeys);
      this.#enqueue({ records, bytes, release: this.#host.pin() }, true);
    } else if (isWhole(entry)) {
      this.#written = log.append(this.partition, encodeEntry(entry), "image");
      this.#barrier ??= this.#written;
    } else if (this.hasQueuedNews) {
      const record = { bytes: encodeEntry(entry).slice(), kind: "plain" } as const;
      this.#enqueue({ records: [record].values(), bytes: record.bytes.length }, true);
    } else this.#written = log.append(this.partition, encodeEntry(entry));
  }

  writeLazily({ head, entities, packedBytes, release }: LazyImage, isNews: boolean): void {
    // The size of the image is known only by encoding it.
    const encoded: ImageEntity[] = [];
    let bytes = 0;
    for (let next = entities.next(); next.done !== true; next = entities.next()) {
      encoded.push(next.value);
      bytes += bytesOfEntity(next.value);
      const isLong = encoded.length > limits.sliceKeys;
      if (!isLong && !this.#needsParts(bytes) && !this.#keepsSummary(next.value)) continue;
      this.#supersede();
      const records = cutIntoParts(head, chain(encoded, entities), this.#host.hasColdKeys);
      const unpin = this.#host.pin();
      const releaseBoth = (): void => {
        release();
        unpin();
      };
      const newBytes = isNews ? backlogOf(packedBytes) : 0;
      this.#enqueue({ records, bytes: newBytes, release: releaseBoth }, isNews);
      return;
    }
    release();
    this.write({ ...head, image: { ...head.image, entities: encoded } });
  }

  mark(): number {
    this.#host.ask(this, this.#written);
    return this.#written;
  }

  /** Appends queued records until their bytes are enough or the queue is empty. Returns those bytes. */
  writeQueued(areEnough: (bytes: number) => boolean): number {
    let bytes = 0;
    let doneCount = 0;
    while ((bytes === 0 || !areEnough(bytes)) && doneCount < this.#queue.length) {
      const { done, value: record } = this.#queue[doneCount]!.records.next();
      if (done === true) {
        doneCount += 1;
        this.#host.places.add(this.partition, this.#appended.splice(0));
      } else {
        this.#appended.push(this.#append(record));
        this.#written = this.#host.log.lastMark;
        // The sync of an image's end frees the old places, so the new ones must be pending by then.
        if (record.kind !== "image-end") bytes += lengthOf(record.bytes);
      }
    }
    this.#dropQueue(doneCount);
    // Asking again notifies the waiting replica even if the last record is already synced.
    if (this.isIdle && this.hasQueuedNews) this.#barrier = this.mark();
    return bytes;
  }

  #append({ bytes, kind, placements = [] }: LogRecord): Appended {
    const { log } = this.#host;
    log.append(this.partition, bytes, kind);
    return { address: log.lastAddress, placements };
  }

  #writeEviction(eviction: Eviction): void {
    assert(!this.hasQueuedNews, "an eviction overtakes the data that it repeats");
    for (const record of cutEviction(eviction))
      this.#host.places.add(this.partition, [this.#append(record)]);
  }

  #isLong(contents: ImageContents): boolean {
    return (
      this.#needsParts(imageBytes(contents)) ||
      contents.entities.some((entity) => this.#keepsSummary(entity))
    );
  }

  #keepsSummary(entity: ImageEntity): boolean {
    return keepsSummary(entity, this.#host.hasColdKeys);
  }

  /**
   * Whether an image of this size is written in parts. The size threshold is lower while the disk
   * has a backlog of writes, such as when a node joins.
   */
  #needsParts(bytes: number): boolean {
    const bytesMax = this.#host.log.isBehind ? partBytes : singleRecordBytesMax;
    return bytes > bytesMax;
  }

  #enqueue(queued: Queued, isNews: boolean): void {
    if (this.#waitingBytes > logSizes.waitingBytesMax) this.#host.log.giveUp();
    if (isNews) this.#barrier = undefined;
    this.#waitingBytes += queued.bytes;
    this.#queue.push(queued);
    if (this.#queue.length > 1) return;
    // The first part fixes the image's place among the partition's entries. Even small images
    // may have parts, and need not wait for their turn.
    const bytesMin = this.#host.log.isBehind ? 1 : partBytes;
    this.writeQueued((bytes) => bytes >= bytesMin);
    if (!this.isIdle) this.#host.queued(this);
  }

  #supersede(): void {
    this.#dropQueue();
    this.#host.superseding(this.partition);
  }

  #dropQueue(count = this.#queue.length): void {
    if (count === this.#queue.length) this.#appended.length = 0;
    for (const { bytes, release } of this.#queue.splice(0, count)) {
      this.#waitingBytes -= bytes;
      release?.();
    }
  }
}

/** What an image counts as in the backlog. One huge image says nothing about the speed of the disk. */
function backlogOf(bytes: number): number {
  return Math.min(bytes, logSizes.behindBytes);
}

function mayBeLong(entry: JournalEntry): entry is LongEntry {
  return entry.type === "position" ? entry.commit?.chunks !== undefined : entry.type === "image";
}

/** Whether a journal entry supersedes all earlier entries of its partition. */
function isWhole(entry: JournalEntry): boolean {
  return entry.type === "dropped" || (entry.type === "image" && entry.image.from === undefined);
}

function* chain<T>(first: Iterable<T>, second: Iterable<T>): Generator<T> {
  yield* first;
  yield* second;
}
