/**
 * Reads a log from its first group to the last, and finds out how it ends:
 *
 *   … 7 8 9 ✗             a torn tail: the write of group 10 was cut off
 *   … 7 8 9 ✗ 11 12       damage: 11 was written only after 10 was on disk
 *   … 7 8 9 ✗ | 9 10 11   a torn tail left by an earlier process
 *
 * Each process starts a new segment, and repeats in it the last group that it read. Its predecessor
 * may have left that group readable but not synced, so that a power cut would lose it.
 */
import { ByteReader } from "../codec/byte-reader.ts";
import type { Folder } from "../platform/folder.ts";
import type { Platform } from "../platform/platform.ts";
import type { Group } from "./backlog.ts";
import { FileWindow, type StoredFile } from "./file-window.ts";
import {
  findGroup,
  formatVersion,
  groupHeaderBytes,
  markerBytes,
  readSegmentHeader,
  segmentHeaderBytes,
  type GroupFound,
} from "./format.ts";
import { recordKinds, type RecordVisitor } from "./records.ts";

export interface SegmentFile extends StoredFile {
  readonly firstGroup: number;
}

export interface ReplayVisitor {
  /** Called at the start of each segment, once its first group has been verified. */
  readonly beginSegment: (segment: SegmentFile, address: number) => void;
  readonly record: RecordVisitor;
  /** Called after all records of a group have been visited. The replay waits for it. */
  readonly endGroup: (number: number) => Promise<void> | void;
  readonly progress: (readBytes: number) => void;
}

export type ReplayOutcome =
  | {
      readonly type: "read";
      readonly isTorn: boolean;
      /** The last intact group of records in the log, if there is one. */
      readonly lastGroup: Group | undefined;
      readonly nextGroup: number;
      readonly nextAddress: number;
      readonly marker: Buffer;
    }
  | { readonly type: "damaged"; readonly problem: string }
  | { readonly type: "newer"; readonly version: number };

/** How long a replay runs before it yields to the event loop. */
const sliceMs = 8;
/** How many records are replayed between two checks of the clock. */
const recordsPerLook = 32;

export class Replay {
  readonly #folder: Pick<Folder, "read">;
  readonly #platform: Pick<Platform, "clock" | "timers">;
  readonly #visitor: ReplayVisitor;
  readonly #window: FileWindow;
  readonly #records = new ByteReader();
  #marker: Buffer = Buffer.alloc(0);
  #nextGroup = 0;
  #nextAddress = 0;
  #last: { number: number; address: number; segment: SegmentFile; position: number } | undefined;
  /** The total size of the segments before the one being read. */
  #readBytes = 0;
  #recordCount = 0;
  #sliceEndsAt = 0;

  constructor(
    folder: Pick<Folder, "read">,
    platform: Pick<Platform, "clock" | "timers">,
    visitor: ReplayVisitor,
  ) {
    this.#folder = folder;
    this.#platform = platform;
    this.#visitor = visitor;
    this.#window = new FileWindow(folder);
  }

  /** The number of the group whose records are being visited. */
  get group(): number {
    return this.#nextGroup;
  }

  /**
   * Replays a log.
   * @param segments all its segments, oldest first; at least one
   * @param address the address of the first record
   */
  async run(segments: readonly SegmentFile[], address = 0): Promise<ReplayOutcome> {
    this.#nextAddress = address;
    const version = await this.#readHeaders(segments);
    if (version > formatVersion) return { type: "newer", version };
    this.#nextGroup = segments[0]!.firstGroup;
    let isTorn = false;
    for (const segment of segments) {
      if (segment.firstGroup !== this.#nextGroup && segment.firstGroup !== this.#last?.number) {
        return damaged(`group ${this.#nextGroup} is missing before ${segment.path}`);
      }
      this.#window.open(segment, segmentHeaderBytes);
      while (await this.#readGroup(segment));
      const { position, restBytes } = this.#window;
      isTorn = restBytes > 0;
      // A segment gets its name when its first group is on the disk.
      if (this.#last?.segment !== segment || (await this.#findLaterGroup())) {
        return damaged(`${segment.path} is damaged at byte ${position}`);
      }
      this.#readBytes += segment.bytes;
      this.#visitor.progress(this.#readBytes);
    }
    const lastGroup = await this.#readLast();
    const [nextGroup, nextAddress, marker] = [this.#nextGroup, this.#nextAddress, this.#marker];
    return { type: "read", isTorn, lastGroup, nextGroup, nextAddress, marker };
  }

  /**
   * Reads all segment headers to learn the log's sync marker, and returns the highest format
   * version.
   */
  async #readHeaders(segments: readonly SegmentFile[]): Promise<number> {
    let version = 0;
    let guess = this.#marker;
    for (const { path } of segments) {
      const bytes = Buffer.alloc(segmentHeaderBytes + markerBytes);
      const length = await this.#folder.read(path, 0, bytes);
      const header = readSegmentHeader(bytes.subarray(0, length));
      if (header !== undefined) {
        version = Math.max(version, header.version);
        this.#marker = header.marker;
      } else if (guess.length === 0) {
        // In case no header is intact: each group also starts with the marker.
        guess = bytes.subarray(segmentHeaderBytes);
      }
    }
    if (version === 0) this.#marker = guess;
    return version;
  }

  /**
   * Replays the segment's next group. Returns false at the end of the segment, or if that group is
   * damaged or missing.
   */
  async #readGroup(segment: SegmentFile): Promise<boolean> {
    const found = await this.#findGroup();
    if (found.type !== "group") return false;
    const { number, records } = found;
    const isFirst = this.#window.position === segmentHeaderBytes;
    const isRepeated = isFirst && number === this.#last?.number;
    if (number !== this.#nextGroup && !isRepeated) return false;
    const address = isRepeated ? this.#last!.address : this.#nextAddress;
    if (isFirst) this.#visitor.beginSegment(segment, address);
    this.#last = { number, address, segment, position: this.#window.position };
    if (!isRepeated) {
      await this.#visit(records);
      await this.#visitor.endGroup(number);
      this.#nextAddress += records.length + groupHeaderBytes;
      this.#nextGroup += 1;
    }
    this.#window.skip(groupHeaderBytes + records.length);
    this.#visitor.progress(this.#readBytes + this.#window.position);
    return true;
  }

  async #readLast(): Promise<Group | undefined> {
    if (this.#last === undefined) return undefined;
    const { segment, position, address } = this.#last;
    this.#window.open(segment, position);
    const found = await this.#findGroup();
    if (found.type !== "group") throw new Error(`${segment.path} has changed while it was read`);
    const { number, records } = found;
    return { number, address, records: [records], bytes: records.length, mark: 0 };
  }

  async #findGroup(): Promise<Exclude<GroupFound, { type: "more" }>> {
    const window = this.#window;
    for (;;) {
      const found = findGroup(window.bytes, window.restBytes, this.#marker);
      if (found.type !== "more") return found;
      await window.need(found.bytes);
      this.#sliceEndsAt = this.#platform.clock.now() + sliceMs;
    }
  }

  /**
   * Whether this segment has an intact batch of records (a group) after the missing one. That
   * proves damage, because a crash can tear only the last write. Groups with lower numbers are
   * ignored as stale disk contents.
   */
  async #findLaterGroup(): Promise<boolean> {
    const window = this.#window;
    while (window.restBytes >= groupHeaderBytes) {
      await window.need(groupHeaderBytes);
      const at = window.bytes.indexOf(this.#marker);
      if (at < 0) {
        window.skip(window.bytes.length - markerBytes + 1);
        continue;
      }
      window.skip(at);
      const found = await this.#findGroup();
      if (found.type === "group" && found.number > this.#nextGroup) return true;
      window.skip(1);
    }
    return false;
  }

  async #visit(records: Buffer): Promise<void> {
    const reader = this.#records;
    const { clock } = this.#platform;
    // Visitors get a plain `Uint8Array`, because `slice` on a `Buffer` would not copy what they
    // keep.
    reader.reset(new Uint8Array(records.buffer, records.byteOffset, records.length));
    while (reader.remaining > 0) {
      const length = reader.varint();
      const code = reader.varint();
      const kind = recordKinds[code % recordKinds.length]!;
      const partition = Math.floor(code / recordKinds.length) - 1;
      const address = this.#nextAddress + records.length - reader.remaining;
      this.#visitor.record(partition, reader.raw(length), kind, address);
      this.#recordCount += 1;
      if (this.#recordCount % recordsPerLook !== 0) continue;
      if (clock.now() >= this.#sliceEndsAt) await this.#pause();
    }
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#platform.timers.afterPoll(() => {
        this.#sliceEndsAt = this.#platform.clock.now() + sliceMs;
        resolve();
      });
    });
  }
}

function damaged(problem: string): ReplayOutcome {
  return { type: "damaged", problem };
}
