/** Writes groups of log records to the log's segment files, one group at a time. */
import type { AppendedFile, Folder } from "../platform/folder.ts";
import type { Clock } from "../platform/platform.ts";
import type { Group } from "./backlog.ts";
import type { Cleaning, Segment } from "./cleaning.ts";
import { groupHeader, partEnding, segmentHeader, segmentNameOf } from "./format.ts";
import type { SyncedSegments } from "./synced-segments.ts";

/**
 * How often to check that the open segment still exists: writes to a deleted file keep succeeding.
 */
const lookEveryMs = 1_000;
/**
 * On a slow disk, the interval between checks that the open segment file still exists, as a
 * multiple of one write's duration. Checks are kept rare because each delays all durable calls by
 * three passes of the event loop.
 */
const writesPerLook = 50;
const lookEveryMsMax = 10_000;

export interface SegmentWriterOptions {
  readonly folder: Folder;
  readonly clock: Clock;
  readonly cleaning: Cleaning;
  readonly synced: SyncedSegments;
  readonly segmentBytes: number;
  /** The path of the log's folder, within the data folder. */
  readonly path: string;
  /** Whether the log's folder exists. If not, the first write creates it. */
  readonly exists: boolean;
  readonly marker: Buffer;
}

interface OpenSegment {
  readonly file: AppendedFile;
  readonly segment: Segment;
}

export class SegmentWriter {
  readonly #options: SegmentWriterOptions;
  #path: string;
  #exists: boolean;
  #open: OpenSegment | undefined;
  #lookedAt: number;

  constructor(options: SegmentWriterOptions) {
    this.#options = options;
    this.#path = options.path;
    this.#exists = options.exists;
    this.#lookedAt = options.clock.now();
  }

  /**
   * Writes a group of records, and resolves once it is synced to disk. Must not be called again
   * after a failure.
   */
  async write({ number, address, records }: Group): Promise<void> {
    const { marker, segmentBytes, clock, cleaning } = this.#options;
    const startedAt = clock.now();
    const buffers = [groupHeader(marker, number, records), ...records];
    const last = this.#open;
    const isRenewed = ({ firstGroup }: Segment): boolean =>
      firstGroup < cleaning.renewedFrom && cleaning.renewedFrom <= number;
    const goesOn =
      last !== undefined && last.segment.bytes < segmentBytes && !isRenewed(last.segment);
    if (!goesOn) buffers.unshift(segmentHeader(marker));
    const { file, segment } = goesOn ? last : await this.#begin(number);
    await file.write(buffers);
    await file.sync();
    for (const { length } of buffers) segment.bytes += length;
    if (goesOn) await this.#look(segment, clock.now() - startedAt);
    else await this.#name(segment, address);
  }

  /** Renames the log's folder. Later writes go to a new segment. */
  async rename(path: string): Promise<void> {
    const { folder } = this.#options;
    // Windows does not rename a folder with an open file in it.
    await this.close();
    await folder.rename(this.#path, path);
    await folder.syncFolder("");
    this.#options.synced.rename(this.#path, path);
    this.#path = path;
  }

  async close(): Promise<void> {
    const last = this.#open;
    this.#open = undefined;
    await last?.file.close();
  }

  async #begin(firstGroup: number): Promise<OpenSegment> {
    const { folder, cleaning } = this.#options;
    await this.close();
    if (!this.#exists) {
      await folder.makeFolder(this.#path);
      await folder.syncFolder("");
      this.#exists = true;
    }
    const segment = cleaning.addSegment(firstGroup, 0);
    const file = await folder.create(this.#pathOf(segment) + partEnding);
    this.#open = { segment, file };
    return this.#open;
  }

  async #name(segment: Segment, address: number): Promise<void> {
    const { folder, synced } = this.#options;
    const path = this.#pathOf(segment);
    await folder.rename(path + partEnding, path);
    await folder.syncFolder(this.#path);
    synced.add(this.#path, segment.firstGroup, address);
  }

  async #look(segment: Segment, writeMs: number): Promise<void> {
    const { clock, folder } = this.#options;
    const pauseMs = Math.min(lookEveryMsMax, Math.max(lookEveryMs, writesPerLook * writeMs));
    if (clock.now() < this.#lookedAt + pauseMs) return;
    this.#lookedAt = clock.now();
    await folder.syncFile(this.#pathOf(segment));
  }

  #pathOf({ firstGroup }: Segment): string {
    return `${this.#path}/${segmentNameOf(firstGroup)}`;
  }
}
