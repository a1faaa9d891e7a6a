/** Reads a node's data folder at startup, and determines where its log continues. */
import { randomBelow, type Random } from "../model/random.ts";
import type { Folder } from "../platform/folder.ts";
import type { Platform } from "../platform/platform.ts";
import type { Group } from "./backlog.ts";
import { Cleaning, type Segment } from "./cleaning.ts";
import { formatVersion, markerBytes } from "./format.ts";
import { findLogs, findSegments, removeLeftovers, removeUnnamed } from "./log-folders.ts";
import type { ReadOutcome, RecordVisitor } from "./records.ts";
import { Replay, type ReplayOutcome, type SegmentFile } from "./replay.ts";

export interface RecoveryOptions {
  /** The data folder, which this process must already have locked. */
  readonly folder: Folder;
  readonly platform: Pick<Platform, "clock" | "timers" | "random">;
  readonly segmentBytes: number;
  readonly visit: RecordVisitor;
  readonly progress: (readBytes: number, allBytes: number) => void;
}

export interface Recovery {
  readonly outcome: ReadOutcome;
  readonly cleaning: Cleaning;
  /** The segments that are no longer needed, which the caller should delete. */
  readonly unneeded: readonly Segment[];
  /** Where to continue writing the log; `undefined` if a later release wrote it. */
  readonly place: LogPlace | undefined;
  /**
   * The last batch of records that was read. It must be rewritten before anything else, because the
   * previous process may have died before syncing it.
   */
  readonly lastGroup?: Group | undefined;
  /** The format version of the existing log, if writing continues in that log. */
  readonly version?: number;
}

/** The folder and group number at which writing to a log continues. */
export interface LogPlace {
  readonly path: string;
  /** Whether the log's folder exists. If not, the first write creates it. */
  readonly exists: boolean;
  readonly marker: Buffer;
  readonly nextGroup: number;
}

export async function recover(options: RecoveryOptions): Promise<Recovery> {
  const { folder, platform, segmentBytes } = options;
  const logs = await findLogs(folder);
  const path = logs.current ?? logs.unused;
  const segments = logs.current === undefined ? [] : await findSegments(folder, path);
  const cleaning = new Cleaning(segmentBytes);
  const unneeded: Segment[] = [];
  const found = await replay(options, segments, cleaning, unneeded);
  if (found?.type === "newer") {
    const outcome = { ...found, known: formatVersion };
    return { outcome, cleaning, unneeded: [], place: undefined };
  }

  await removeLeftovers(folder, logs);
  if (logs.current !== undefined) await removeUnnamed(folder, path);
  const blank = { exists: false, marker: newMarker(platform.random), nextGroup: 1 };
  if (found === undefined) {
    const place = { ...blank, path, exists: logs.current !== undefined };
    return { outcome: { type: "blank" }, cleaning, unneeded, place };
  }
  if (found.type === "damaged") {
    // Sync the removal of older logs first, or one of them could count again after a crash.
    await folder.syncFolder("");
    const aside = logs.asideName(platform.clock.wallNow());
    await folder.rename(path, aside);
    await folder.syncFolder("");
    const place = { ...blank, path: logs.unused };
    return {
      outcome: { ...found, aside },
      cleaning: new Cleaning(segmentBytes),
      unneeded: [],
      place,
    };
  }

  cleaning.abandonImages();
  const { isTorn, lastGroup, marker, nextGroup, version } = found;
  const place = { path, exists: true, marker, nextGroup };
  const outcome = { type: isTorn ? "torn" : "whole" } as const;
  return { outcome, cleaning, unneeded, place, lastGroup, version };
}

async function replay(
  { folder, platform, visit, progress }: RecoveryOptions,
  segments: readonly SegmentFile[],
  cleaning: Cleaning,
  unneeded: Segment[],
): Promise<ReplayOutcome | undefined> {
  if (segments.length === 0) return undefined;
  const allBytes = segments.reduce((sum, { bytes }) => sum + bytes, 0);
  const reader = new Replay(folder, platform, {
    beginSegment({ firstGroup, bytes }) {
      cleaning.addSegment(firstGroup, bytes);
    },
    record(partition, bytes, kind, group) {
      cleaning.note(partition, bytes.length, kind, group);
      visit(partition, bytes, kind);
    },
    endGroup(group) {
      unneeded.push(...cleaning.synced(group));
    },
    progress(readBytes) {
      progress(readBytes, allBytes);
    },
  });
  return reader.run(segments);
}

export function newMarker(random: Random): Buffer {
  return Buffer.from(Array.from({ length: markerBytes }, () => randomBelow(random, 256)));
}
