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
import type { LatticeError } from "../model/error.ts";
import type { Folder } from "../platform/folder.ts";
import type { Platform } from "../platform/platform.ts";
import { Backlog, type Group } from "./backlog.ts";
import { Cleaning } from "./cleaning.ts";
import { isFull, storageFailure } from "./failure.ts";
import { firstVersion } from "./format.ts";
import { findLogs, findSegments, partOf, removeLeftovers } from "./log-folders.ts";
import type { ReadOutcome, RecordKind, RecordVisitor } from "./records.ts";
import { newMarker, recover, type LogPlace } from "./recovery.ts";
import type { SegmentFile } from "./replay.ts";
import { SegmentWriter } from "./segment-writer.ts";

export interface DiskLogOptions {
  readonly folder: Folder;
  readonly platform: Pick<Platform, "clock" | "timers" | "random">;
  /** Everything up to this mark is on the disk. */
  readonly onSynced: (mark: number) => void;
  /**
   * Nothing more reaches the disk until `restart`. Told once for each failure; the text names the
   * folder, the cause and the way out.
   */
  readonly onFailed: (error: LatticeError) => void;
  /** Changes may wait so long for others to share their sync, unless `hurry` is called. @default 0 */
  readonly lingerMs?: number;
  /** @default logSizes */
  readonly sizes?: LogSizes;
}

export interface LogSizes {
  /** A segment that has as many is followed by another. */
  readonly segmentBytes: number;
  /** A group that has as many is followed by another. */
  readonly groupBytes: number;
  /** With more in memory the log is behind. */
  readonly behindBytes: number;
  /** With more it gives up. */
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
 * A sync and the messages that follow it cost the processor more than the calls in a small group do. So a
 * group waits for as long as the process was busy while the one before was written, up to this. Where the
 * processor is idle or the disk is quick, that is no time.
 */
const commitDelayMsMax = 5;

/** For status and metrics. */
export interface LogFigures {
  /** On the disk, without what was put aside. */
  readonly bytes: number;
  readonly segments: number;
  /** In memory, not yet on the disk. */
  readonly waitingBytes: number;
  /** Since the start: groups that were synced, their bytes, and how long that took in all. */
  readonly groupCount: number;
  readonly syncedBytes: number;
  readonly syncMs: number;
}

/** What `restart` does to the old log when the new one is complete. */
interface Replacement {
  /** Of the new log then. */
  readonly name: string;
  /** `undefined` if there was none. */
  readonly old: string | undefined;
  readonly oldSegments: readonly SegmentFile[];
  /** To keep the old one under. */
  readonly asideName: string | undefined;
}

export class DiskLog {
  readonly #options: DiskLogOptions;
  readonly #sizes: LogSizes;
  #cleaning: Cleaning;
  #backlog: Backlog;
  /** `undefined` while nothing can be written. */
  #writer: SegmentWriter | undefined;
  /** Until the new log is complete. */
  #replacement: Replacement | undefined;
  #failure: LatticeError | undefined;
  /** Else it may be of a later version, which nobody here may replace. */
  #isRead = false;
  #version = firstVersion;
  #mark = 0;
  /** Up to here records do not linger, and up to here they have left the backlog. */
  #urgentMark = 0;
  #takenMark = 0;
  /** See `commitDelayMsMax`. */
  #delayedUntil = -Infinity;
  #endLinger: (() => void) | undefined;
  /** Ends when nothing waits. */
  #writing: Promise<void> | undefined;
  #writingBytes = 0;
  #groupCount = 0;
  #syncedBytes = 0;
  #syncMs = 0;

  constructor(options: DiskLogOptions) {
    this.#options = options;
    this.#sizes = options.sizes ?? logSizes;
    this.#cleaning = new Cleaning(this.#sizes.segmentBytes);
    this.#backlog = new Backlog(1, this.#sizes.groupBytes);
  }

  /**
   * Holds the folder and replays the log; the first thing to do. Blocks the event loop for some 10 ms
   * at a time, and needs memory for one group. A full disk can still be read: then it resolves, and
   * `onFailed` is told.
   * @param progress called now and then
   * @throws `failed_precondition` when another process uses the folder, or it cannot be read
   */
  async read(
    visit: RecordVisitor,
    progress: (readBytes: number, allBytes: number) => void = () => {},
  ): Promise<ReadOutcome> {
    const { folder, platform } = this.#options;
    const { segmentBytes } = this.#sizes;
    try {
      await folder.hold();
      const recovery = await recover({ folder, platform, segmentBytes, visit, progress });
      const { outcome, cleaning, unneeded, place, lastGroup, version = 0 } = recovery;
      this.#version = Math.max(this.#version, version);
      this.#cleaning = cleaning;
      if (place === undefined) {
        await folder.close();
        return outcome;
      }
      const writer = this.#open(place);
      this.#isRead = true;
      try {
        if (lastGroup !== undefined) await writer.write(lastGroup);
        await writer.remove(unneeded);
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
   * Adds a record and returns its mark: 1 for the first, and one more for each. Never fails: what is
   * appended while the disk is out of order will be part of the images after `restart`.
   * @param partition or `ofNode`
   * @param bytes also in several pieces; copied, so the memory may be used again
   */
  append(
    partition: number,
    bytes: Uint8Array | readonly Uint8Array[],
    kind: RecordKind = "plain",
  ): number {
    this.#mark += 1;
    if (this.#writer === undefined) {
      this.#cleaning.know(partition);
      return this.#mark;
    }
    const length = this.#backlog.add(partition, bytes, kind, this.#mark);
    this.#cleaning.note(partition, length, kind, this.#backlog.openGroup);
    if (kind !== "plain" || this.#backlog.bytes >= this.#sizes.groupBytes) this.hurry();
    this.#writing ??= this.#write(this.#writer);
    // One huge record says nothing about the speed of the disk.
    const { bytes: waitingBytes, largestRecordBytes } = this.#backlog;
    if (waitingBytes - largestRecordBytes > this.#sizes.waitingBytesMax) this.giveUp();
    return this.#mark;
  }

  /** Fails the log, because too much is waiting for the disk. */
  giveUp(): void {
    if (this.#writer !== undefined) this.#fail({ code: "ETIMEDOUT" });
  }

  /** The mark of the newest record. */
  get lastMark(): number {
    return this.#mark;
  }

  /** Whether the record with this mark still waits for its write to begin. */
  isWaiting(mark: number): boolean {
    return mark > this.#takenMark && this.#backlog.bytes > 0;
  }

  /** Once the next record is on the disk, older programs refuse this log. That cannot be undone. */
  raiseVersion(version: number): void {
    this.#version = Math.max(this.#version, version);
  }

  /** Somebody waits for what has been appended. */
  hurry(): void {
    this.#urgentMark = this.#mark;
    this.#endLinger?.();
  }

  /** The disk does not follow: write no images. */
  get isBehind(): boolean {
    return this.#backlog.bytes > this.#sizes.behindBytes;
  }

  /**
   * The partition (or `ofNode`) whose image should be written next, `undefined` for none. Write it,
   * and ask again; one that this node does not hold any more gets an image that says so. After
   * `restart` it names all that the log was ever told of, one after the other.
   */
  nextImage(): number | undefined {
    return this.#writer === undefined ? undefined : this.#cleaning.next();
  }

  /**
   * Begins a new log after a failure; try it now and then. When all images that `nextImage` names are
   * on the disk, it replaces the old one, and all that was appended by then is synced. Until then
   * nothing is, and after a crash the old log counts. Waits for a write that hangs.
   * @param options.keepOld puts the old log aside instead of removing it
   * @throws the failure, if its cause is still there
   */
  async restart({ keepOld = false }: { readonly keepOld?: boolean } = {}): Promise<void> {
    const { folder, platform } = this.#options;
    assert(this.#isRead, "a log is restarted that was not read");
    this.#stop();
    await this.#writing;
    try {
      await folder.hold();
      const logs = await findLogs(folder);
      await removeLeftovers(folder, logs);
      if ((await folder.freeBytes()) <= this.#cleaning.imageBytes) {
        throw storageFailure(folder.path, { code: "ENOSPC" });
      }
      const { current: old, unused: name } = logs;
      const oldSegments = old === undefined ? [] : await findSegments(folder, old);
      const asideName = keepOld ? logs.asideName(platform.clock.wallNow()) : undefined;
      this.#replacement = { name, old, oldSegments, asideName };
    } catch (error) {
      this.#failure = storageFailure(folder.path, error);
      throw this.#failure;
    }
    this.#failure = undefined;
    this.#cleaning.restart();
    const { openGroup: nextGroup } = this.#backlog;
    const marker = newMarker(platform.random);
    this.#open({ path: partOf(this.#replacement.name), exists: false, marker, nextGroup });
  }

  /** Why nothing reaches the disk at present. */
  get failure(): LatticeError | undefined {
    return this.#failure;
  }

  get figures(): LogFigures {
    const segments = [...this.#cleaning.segments, ...(this.#replacement?.oldSegments ?? [])];
    return {
      bytes: segments.reduce((sum, { bytes }) => sum + bytes, 0),
      segments: segments.length,
      waitingBytes: this.#backlog.bytes + this.#writingBytes,
      groupCount: this.#groupCount,
      syncedBytes: this.#syncedBytes,
      syncMs: this.#syncMs,
    };
  }

  /** Brings what waits to the disk, and lets go of the folder. Append nothing after that. */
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
    this.#backlog = new Backlog(place.nextGroup, groupBytes);
    this.#writer = new SegmentWriter({
      folder,
      clock: platform.clock,
      cleaning,
      segmentBytes,
      ...place,
      version: () => this.#version,
    });
    return this.#writer;
  }

  /** Writes until nothing waits, or nothing more can be written. */
  async #write(writer: SegmentWriter): Promise<void> {
    const { clock } = this.#options.platform;
    try {
      do {
        await this.#gather();
        const group = this.#backlog.take();
        if (group === undefined) break;
        this.#takenMark = group.mark;
        const busyBefore = clock.busyMs?.() ?? 0;
        await this.#writeGroup(writer, group);
        const busyMs = (clock.busyMs?.() ?? 0) - busyBefore;
        this.#delayedUntil = clock.now() + Math.min(busyMs, commitDelayMsMax);
      } while (this.#writer === writer && this.#backlog.bytes > 0);
    } catch (error) {
      if (this.#writer === writer) this.#fail(error);
    }
    this.#writingBytes = 0;
    if (this.#writer === writer) this.#writing = undefined;
    else await this.#abandon(writer);
  }

  /** Lets the next group grow: by what arrives at the same time, and longer if nobody waits or the process is busy. */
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
      if (this.#cleaning.isComplete) await this.#replace(writer, this.#replacement, group.mark);
      return;
    }
    this.#options.onSynced(group.mark);
    await writer.remove(unneeded);
  }

  async #replace(writer: SegmentWriter, by: Replacement, mark: number): Promise<void> {
    const { folder, onSynced } = this.#options;
    await writer.rename(by.name);
    this.#replacement = undefined;
    this.#cleaning.replaced();
    onSynced(mark);
    if (by.old === undefined) return;
    if (by.asideName === undefined) await folder.remove(by.old);
    else await folder.rename(by.old, by.asideName);
  }

  #fail(cause: unknown): void {
    const failure = storageFailure(this.#options.folder.path, cause);
    this.#failure = failure;
    this.#stop();
    this.#options.platform.timers.defer(() => {
      this.#options.onFailed(failure);
    });
  }

  /** Nothing more is written: a file that failed once may have lost what it says it has. */
  #stop(): void {
    const writer = this.#writer;
    this.#writer = undefined;
    this.#backlog.clear();
    this.#endLinger?.();
    // Else it is closed when the present write has ended.
    if (this.#writing === undefined) this.#writing = this.#abandon(writer);
  }

  async #abandon(writer: SegmentWriter | undefined): Promise<void> {
    try {
      await writer?.close();
    } catch {
      // It has failed before, and that was told.
    }
    this.#writing = undefined;
  }
}
