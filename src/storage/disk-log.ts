/**
 * The append-only log of a node. It is a folder of segments in the node's folder:
 *
 *   log-3                the log
 *   log-4.part           a new one, which `restart` has begun; it counts when it is complete
 *   aside-2026-01-31     one that was damaged, kept for people
 *
 * One group of records is written and synced at a time, and what is appended meanwhile is the next
 * group. So only the last one can be torn.
 *
 *   read → append, append, … → close
 *            ├ nextImage: keeps the log short
 *            └ onFailed → restart → nextImage until there is none
 */
import { assert } from "../model/assert.ts";
import { lengthOf } from "../model/chunked.ts";
import type { LatticeError } from "../model/error.ts";
import type { Folder } from "../platform/folder.ts";
import type { Platform } from "../platform/platform.ts";
import { Backlog, type Group } from "./backlog.ts";
import { Cleaning } from "./cleaning.ts";
import { isFull, storageFailure } from "./failure.ts";
import { findLogs, findSegments, partOf, removeLeftovers } from "./log-folders.ts";
import type { ReadOutcome, RecordKind, RecordVisitor } from "./records.ts";
import { newMarker, recover, reread, type LogPlace, type Rereader } from "./recovery.ts";
import type { SegmentFile } from "./replay.ts";
import { SegmentWriter } from "./segment-writer.ts";
import { SyncedSegments } from "./synced-segments.ts";

export interface DiskLogOptions {
  readonly folder: Folder;
  readonly platform: Pick<Platform, "clock" | "timers" | "random">;
  /** Called when all records up to `mark`, a number returned by `append`, are on disk. */
  readonly onSynced: (mark: number) => void;
  /** The last chance to read the bytes below an address. Writing waits for the result. */
  readonly beforeDelete?: (below: number) => Promise<void>;
  /**
   * Called once for each disk failure. Nothing more is written until `restart`. The error names the
   * folder, the cause and the fix.
   */
  readonly onFailed: (error: LatticeError) => void;
  /**
   * How long changes may wait to share a sync with later ones, unless `hurry` is called.
   * @default 0
   */
  readonly lingerMs?: number;
  /** The size limits of segments, groups and the write backlog. @default logSizes */
  readonly sizes?: LogSizes;
}

export interface LogSizes {
  /** The size at which the log starts a new segment file. */
  readonly segmentBytes: number;
  /** The size at which a group, the records that share one write and sync, is closed. */
  readonly groupBytes: number;
  /**
   * With more unwritten bytes than this, the log reports `isBehind`, and the writing of partition
   * snapshots pauses.
   */
  readonly behindBytes: number;
  /**
   * With more unwritten bytes than this, not counting the largest record, the log fails as too
   * slow.
   */
  readonly waitingBytesMax: number;
}

const mebibyte = 1024 * 1024;
export const logSizes: LogSizes = {
  segmentBytes: 64 * mebibyte,
  groupBytes: mebibyte,
  behindBytes: 64 * mebibyte,
  waitingBytesMax: 256 * mebibyte,
};

/**
 * The longest delay before writing the next batch of records. The delay makes batches larger,
 * because syncing a small batch costs more CPU than running its calls. It equals the time that the
 * process was busy during the previous write, so an idle process or a fast disk adds none.
 */
const commitDelayMsMax = 5;

/** Statistics of the disk log, for status reports and metrics. */
export interface LogFigures {
  /** The log's size on disk, excluding logs that were set aside. */
  readonly bytes: number;
  readonly segments: number;
  /** The bytes that were appended but are not on disk yet. */
  readonly waitingBytes: number;
  /** The number of record groups synced since startup. */
  readonly groupCount: number;
  readonly syncedBytes: number;
  readonly syncMs: number;
}

/**
 * A pending replacement of the log, begun by `restart`: the folders to rename or delete once the
 * new log is complete.
 */
interface Replacement {
  /** The folder name that the new log gets once it is complete. */
  readonly name: string;
  /** The old log's folder name; `undefined` if there was no log. */
  readonly old: string | undefined;
  readonly oldSegments: readonly SegmentFile[];
  /** The folder names of even older logs, which were kept because they were still being read. */
  readonly older: readonly string[];
  /** The address at which the new log begins. */
  readonly address: number;
}

export class DiskLog {
  readonly #options: DiskLogOptions;
  readonly #sizes: LogSizes;
  #cleaning: Cleaning;
  #synced: SyncedSegments;
  #backlog: Backlog;
  /**
   * The writer of the current log; `undefined` before `read`, after a failure and after `close`.
   */
  #writer: SegmentWriter | undefined;
  /** The plan for replacing the old log. It is set from `restart` until the new log is complete. */
  #replacement: Replacement | undefined;
  #failure: LatticeError | undefined;
  /**
   * Whether `read` found a usable log. Until then `restart` is forbidden, as it could overwrite a
   * log that a newer release wrote.
   */
  #isRead = false;
  #mark = 0;
  #lastAddress = -Infinity;
  /** Records up to this sequence number are written without waiting for `lingerMs`. */
  #urgentMark = 0;
  #takenMark = 0;
  /** When the next group of records may be written. A busy process waits, to sync less often. */
  #delayedUntil = -Infinity;
  #endLinger: (() => void) | undefined;
  /** The running write loop, which resolves when the backlog is empty or the log has stopped. */
  #writing: Promise<void> | undefined;
  #writingBytes = 0;
  #groupCount = 0;
  #syncedBytes = 0;
  #syncMs = 0;

  constructor(options: DiskLogOptions) {
    this.#options = options;
    this.#sizes = options.sizes ?? logSizes;
    this.#cleaning = new Cleaning(this.#sizes.segmentBytes);
    this.#synced = new SyncedSegments(options.folder);
    this.#backlog = new Backlog(1, this.#sizes.groupBytes);
  }

  /**
   * Locks the folder and replays the log. Call this first. It blocks the event loop for about 10 ms
   * at a time, and needs memory for one group. On a full disk it still resolves, and calls
   * `onFailed`.
   * @param progress called periodically
   * @param onDamage called before a damaged log is set aside; it may throw to prevent that
   * @throws `failed_precondition` if another process uses the folder, or it cannot be read
   */
  async read(
    visit: RecordVisitor,
    progress: (readBytes: number, allBytes: number) => void = () => {},
    onDamage: (problem: string) => void = () => {},
  ): Promise<ReadOutcome> {
    const { folder, platform } = this.#options;
    const { segmentBytes } = this.#sizes;
    try {
      await folder.hold();
      const recovery = await recover({ folder, platform, segmentBytes, visit, progress, onDamage });
      const { outcome, cleaning, synced, place, lastGroup } = recovery;
      this.#cleaning = cleaning;
      this.#synced = synced;
      if (place === undefined) {
        await folder.close();
        return outcome;
      }
      const writer = this.#open(place);
      this.#isRead = true;
      try {
        if (lastGroup !== undefined) await writer.write(lastGroup);
        await synced.removeRetired();
      } catch (error) {
        if (!isFull(storageFailure(folder.path, error))) throw error;
        this.#fail(error);
      }
      return outcome;
    } catch (error) {
      this.#stop();
      await this.#writing;
      await folder.close();
      throw storageFailure(folder.path, error);
    }
  }

  /**
   * Replays the log a second time, except for the segments that `read` has deleted as unneeded.
   * Call it before the first `append`. Its callbacks may use `readSync`.
   * @throws `failed_precondition` if the log cannot be read
   */
  async reread(reader: Rereader): Promise<void> {
    try {
      await reread(this.#options, this.#synced, reader);
    } catch (error) {
      throw storageFailure(this.#options.folder.path, error);
    }
  }

  /**
   * Adds a record and returns its sequence number (mark), counted from 1. It never throws. While
   * the disk is failing, records are dropped; the snapshots written after `restart` include their
   * changes.
   * @param partition a partition number, or `ofNode`
   * @param bytes the record, whole or in pieces; it is copied, so the memory may be reused
   */
  append(
    partition: number,
    bytes: Uint8Array | readonly Uint8Array[],
    kind: RecordKind = "plain",
  ): number {
    this.#mark += 1;
    if (this.#writer === undefined) {
      this.#cleaning.know(partition);
      this.#lastAddress = -Infinity;
      return this.#mark;
    }
    const length = this.#backlog.add(partition, bytes, kind, this.#mark);
    this.#lastAddress = this.#backlog.endAddress - lengthOf(bytes);
    this.#cleaning.note(partition, length, kind, this.#backlog.openGroup);
    if (kind !== "plain" || this.#backlog.bytes >= this.#sizes.groupBytes) this.hurry();
    this.#writing ??= this.#write(this.#writer);
    // One huge record says nothing about the speed of the disk.
    const { bytes: waitingBytes, largestRecordBytes } = this.#backlog;
    if (waitingBytes - largestRecordBytes > this.#sizes.waitingBytesMax) this.giveUp();
    return this.#mark;
  }

  /**
   * Marks the log as failed with `ETIMEDOUT`. Called when too much data is waiting to be written to
   * disk.
   */
  giveUp(): void {
    if (this.#writer !== undefined) this.#fail({ code: "ETIMEDOUT" });
  }

  /** Makes a crash keep all or none of the records that `append` appends. */
  together(append: () => void): void {
    this.#backlog.together(append);
  }

  /** The sequence number (mark) of the most recently appended record. */
  get lastMark(): number {
    return this.#mark;
  }

  /** The address of the first byte of the most recently appended record. */
  get lastAddress(): number {
    return this.#lastAddress;
  }

  /**
   * Whether the byte at `address` is synced, and cleaning has not given up its segment. A record
   * that a disk failure has discarded is never held, although its mark counts as synced after
   * `restart`.
   */
  holds(address: number): boolean {
    return this.#synced.holds(address);
  }

  /**
   * Reads bytes of one synced record, blocking the event loop. This also works while writing fails.
   * A record stays readable until `onSynced` has reported a later image of its partition.
   * @param crc the CRC-32 that the bytes must have
   * @throws LatticeError `failed_precondition`, naming the file, if it is unreadable or damaged
   */
  readSync(address: number, byteCount: number, crc: number): Uint8Array {
    return this.#synced.readSync(address, byteCount, crc);
  }

  /**
   * Like `readSync`, but does not block. It resolves to `undefined` after any failure, because
   * cleaning may delete the file meanwhile.
   */
  tryRead(address: number, byteCount: number, crc: number): Promise<Uint8Array | undefined> {
    return this.#synced.tryRead(address, byteCount, crc);
  }

  /**
   * Keeps all records readable that the log holds now or later, until the returned function is
   * called. The log only grows meanwhile.
   */
  pin(): () => void {
    const release = this.#synced.pin();
    return () => {
      release();
      if (this.#writer === undefined || !this.#synced.mayRemove) return;
      this.#writing ??= this.#write(this.#writer);
    };
  }

  /**
   * Whether the record with sequence number `mark` is still queued, with its disk write not yet
   * started.
   */
  isWaiting(mark: number): boolean {
    return mark > this.#takenMark && this.#backlog.bytes > 0;
  }

  /**
   * Writes the records appended so far without waiting for `lingerMs`, because a caller is waiting.
   */
  hurry(): void {
    this.#urgentMark = this.#mark;
    this.#endLinger?.();
  }

  /** Whether the disk is falling behind the appends. No images should be written meanwhile. */
  get isBehind(): boolean {
    return this.#backlog.bytes > this.#sizes.behindBytes;
  }

  /**
   * The partition (or `ofNode`) whose image, a full snapshot, should be written next, if any. Write
   * the image and call this again. If this node no longer holds the partition, write an image that
   * records its absence. After `restart`, this returns every known partition in turn.
   */
  nextImage(): number | undefined {
    return this.#writer === undefined ? undefined : this.#cleaning.next();
  }

  /** Makes `nextImage` name every partition, unless the log has turned over since the last call. */
  renew(): void {
    this.#cleaning.renew(this.#backlog.openGroup);
  }

  /**
   * Starts a new log after a failure; retry it periodically. Once all images that `nextImage` names
   * are on disk, the new log replaces the old one. Until then nothing is reported as synced, and a
   * crash restores the old log. It first waits for any write in progress.
   * @throws the failure, if its cause persists
   */
  async restart(): Promise<void> {
    const { folder, platform } = this.#options;
    assert(this.#isRead, "a log is restarted that was not read");
    this.#stop();
    await this.#writing;
    this.#synced.restart();
    const { openGroup: nextGroup, endAddress: nextAddress } = this.#backlog;
    try {
      await folder.hold();
      const logs = await findLogs(folder);
      const older = logs.leftovers.filter((log) => this.#synced.uses(log));
      const unused = logs.leftovers.filter((log) => !older.includes(log));
      await removeLeftovers(folder, unused);
      if ((await folder.freeBytes()) <= this.#cleaning.imageBytes) {
        throw storageFailure(folder.path, { code: "ENOSPC" });
      }
      const { current: old, unused: name } = logs;
      const oldSegments = old === undefined ? [] : await findSegments(folder, old);
      this.#replacement = { name, old, oldSegments, older, address: nextAddress };
    } catch (error) {
      this.#failure = storageFailure(folder.path, error);
      throw this.#failure;
    }
    this.#failure = undefined;
    this.#cleaning.restart();
    const marker = newMarker(platform.random);
    this.#open({
      path: partOf(this.#replacement.name),
      exists: false,
      marker,
      nextGroup,
      nextAddress,
    });
  }

  /** The error that has stopped the log from writing; `undefined` while the disk works. */
  get failure(): LatticeError | undefined {
    return this.#failure;
  }

  get figures(): LogFigures {
    const segments = [
      ...this.#cleaning.segments,
      ...this.#synced.retired,
      ...(this.#replacement?.oldSegments ?? []),
    ];
    return {
      bytes: segments.reduce((sum, { bytes }) => sum + bytes, 0),
      segments: segments.length,
      waitingBytes: this.#backlog.bytes + this.#writingBytes,
      groupCount: this.#groupCount,
      syncedBytes: this.#syncedBytes,
      syncMs: this.#syncMs,
    };
  }

  /** Flushes the pending records and unlocks the folder. Do not append after calling this. */
  async close(): Promise<void> {
    this.hurry();
    await this.#writing;
    this.#stop();
    await this.#writing;
    await this.#options.folder.close();
  }

  #open(place: LogPlace): SegmentWriter {
    const { folder, platform } = this.#options;
    const { segmentBytes, groupBytes } = this.#sizes;
    const cleaning = this.#cleaning;
    this.#backlog = new Backlog(place.nextGroup, groupBytes, place.nextAddress);
    this.#writer = new SegmentWriter({
      folder,
      clock: platform.clock,
      cleaning,
      synced: this.#synced,
      segmentBytes,
      ...place,
    });
    return this.#writer;
  }

  /** Writes groups and deletes retired segments, until none are left or the log has stopped. */
  async #write(writer: SegmentWriter): Promise<void> {
    try {
      do {
        await this.#gather();
        const group = this.#backlog.take();
        if (group !== undefined) await this.#writeAndDelay(writer, group);
        if (this.#writer === writer && this.#synced.mayRemove)
          await this.#synced.removeRetired(this.#options.beforeDelete);
      } while (this.#writer === writer && this.#backlog.bytes > 0);
    } catch (error) {
      if (this.#writer === writer) this.#fail(error);
    }
    this.#writingBytes = 0;
    if (this.#writer === writer) this.#writing = undefined;
    else await this.#abandon(writer);
  }

  /**
   * Waits so that more records can share the next write: one pass of the event loop, or longer if
   * no caller is waiting or the process is busy.
   */
  #gather(): Promise<void> {
    const { platform, lingerMs = 0 } = this.#options;
    const { clock, timers } = platform;
    return new Promise((resolve) => {
      const end = (): void => {
        timers.afterPoll(resolve);
      };
      if (lingerMs === 0 || this.#urgentMark > this.#takenMark) {
        const delayMs = this.#delayedUntil - clock.now();
        if (delayMs >= 1 && this.#backlog.bytes < this.#sizes.groupBytes)
          timers.after(delayMs, end);
        else end();
        return;
      }
      this.#endLinger = () => {
        this.#endLinger = undefined;
        timer.cancel();
        end();
      };
      const timer = timers.after(lingerMs, this.#endLinger);
    });
  }

  /** Writes a group, and delays the next one if the process was busy meanwhile. */
  async #writeAndDelay(writer: SegmentWriter, group: Group): Promise<void> {
    const { clock } = this.#options.platform;
    this.#takenMark = group.mark;
    const busyBefore = clock.busyMs?.() ?? 0;
    await this.#writeGroup(writer, group);
    const busyMs = (clock.busyMs?.() ?? 0) - busyBefore;
    this.#delayedUntil = clock.now() + Math.min(busyMs, commitDelayMsMax);
  }

  async #writeGroup(writer: SegmentWriter, group: Group): Promise<void> {
    const { clock } = this.#options.platform;
    const startedAt = clock.now();
    this.#writingBytes = group.bytes;
    await writer.write(group);
    this.#writingBytes = 0;
    this.#groupCount += 1;
    this.#syncedBytes += group.bytes;
    this.#syncMs += clock.now() - startedAt;
    if (this.#writer !== writer) return;
    const unneeded = this.#cleaning.synced(group.number);
    if (this.#replacement !== undefined) {
      if (!this.#cleaning.isComplete) return;
      await this.#replace(writer, this.#replacement);
    }
    this.#synced.end = group.address + group.bytes;
    this.#options.onSynced(group.mark);
    this.#synced.retireOldest(unneeded);
  }

  async #replace(writer: SegmentWriter, by: Replacement): Promise<void> {
    const { folder } = this.#options;
    await writer.rename(by.name);
    this.#replacement = undefined;
    this.#cleaning.replaced();
    this.#synced.retire(by.address, by.oldSegments, async () => {
      for (const log of by.older) await folder.remove(log);
      if (by.old !== undefined) await folder.remove(by.old);
    });
  }

  #fail(cause: unknown): void {
    const failure = storageFailure(this.#options.folder.path, cause);
    this.#failure = failure;
    this.#stop();
    this.#options.platform.timers.defer(() => {
      this.#options.onFailed(failure);
    });
  }

  /**
   * Stops writing and discards the backlog. A file that failed once is never reused, as it may have
   * lost data that it appears to hold.
   */
  #stop(): void {
    const writer = this.#writer;
    this.#writer = undefined;
    this.#backlog.clear();
    this.#endLinger?.();
    // If a write is in progress, the write loop closes the file afterwards.
    // eslint-disable-next-line @typescript-eslint/prefer-nullish-coalescing -- the condition is the point here
    if (this.#writing === undefined) this.#writing = this.#abandon(writer);
  }

  async #abandon(writer: SegmentWriter | undefined): Promise<void> {
    try {
      await writer?.close();
    } catch {
      // An earlier failure of this file has already been reported.
    }
    this.#writing = undefined;
  }
}
