/** Reads a node's data folder at startup, and determines where its log continues. */
import { randomBelow, type Random } from "../model/random.ts";
import type { Folder } from "../platform/folder.ts";
import type { Platform } from "../platform/platform.ts";
import type { Group } from "./backlog.ts";
import { Cleaning } from "./cleaning.ts";
import { formatVersion, markerBytes } from "./format.ts";
import { findLogs, findSegments, removeLeftovers, removeUnnamed } from "./log-folders.ts";
import type { ReadOutcome, RecordVisitor } from "./records.ts";
import { Replay, type ReplayOutcome, type SegmentFile } from "./replay.ts";
import { SyncedSegments } from "./synced-segments.ts";

export interface RecoveryOptions {
  /** The data folder, which this process must already have locked. */
  readonly folder: Folder;
  readonly platform: Pick<Platform, "clock" | "timers" | "random">;
  readonly segmentBytes: number;
  readonly visit: RecordVisitor;
  readonly progress: (readBytes: number, allBytes: number) => void;
  /** Called before a damaged log is set aside. If it throws, the log stays where it is. */
  readonly onDamage: (problem: string) => void;
}

/** The callbacks of a second pass over the log. */
export interface Rereader extends Pick<RecoveryOptions, "visit" | "progress"> {
  /** Records below this address are left out. @default 0 */
  readonly from?: number;
  /** Called after each group of records. Reading continues when it resolves. */
  readonly endGroup: () => Promise<void> | undefined;
}

export interface Recovery {
  readonly outcome: ReadOutcome;
  readonly cleaning: Cleaning;
  /** The segments that were read. Those that are no longer needed are retired. */
  readonly synced: SyncedSegments;
  /** Where to continue writing the log; `undefined` if a later release wrote it. */
  readonly place: LogPlace | undefined;
  /**
   * The last batch of records that was read. It must be rewritten before anything else, because the
   * previous process may have died before syncing it.
   */
  readonly lastGroup?: Group | undefined;
}

/** The folder and group number at which writing to a log continues. */
export interface LogPlace {
  readonly path: string;
  /** Whether the log's folder exists. If not, the first write creates it. */
  readonly exists: boolean;
  readonly marker: Buffer;
  readonly nextGroup: number;
  readonly nextAddress: number;
}

export async function recover(options: RecoveryOptions): Promise<Recovery> {
  const { folder, platform, segmentBytes } = options;
  const logs = await findLogs(folder);
  const path = logs.current ?? logs.unused;
  const segments = logs.current === undefined ? [] : await findSegments(folder, path);
  const cleaning = new Cleaning(segmentBytes);
  const synced = new SyncedSegments(folder);
  const found = await replay(options, path, segments, { cleaning, synced });
  if (found?.type === "newer") {
    const outcome = { ...found, known: formatVersion };
    return { outcome, cleaning, synced, place: undefined };
  }

  await removeLeftovers(folder, logs.leftovers);
  if (logs.current !== undefined) await removeUnnamed(folder, path);
  const blank = { exists: false, marker: newMarker(platform.random), nextGroup: 1, nextAddress: 0 };
  if (found === undefined) {
    const place = { ...blank, path, exists: logs.current !== undefined };
    return { outcome: { type: "blank" }, cleaning, synced, place };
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
      synced: new SyncedSegments(folder),
      place,
    };
  }

  cleaning.abandonImages();
  const { isTorn, lastGroup, marker, nextGroup, nextAddress } = found;
  synced.end = nextAddress;
  const place = { path, exists: true, marker, nextGroup, nextAddress };
  const outcome = { type: isTorn ? "torn" : "whole" } as const;
  return { outcome, cleaning, synced, place, lastGroup };
}

async function replay(
  { folder, platform, visit, progress, onDamage }: RecoveryOptions,
  log: string,
  segments: readonly SegmentFile[],
  { cleaning, synced }: Pick<Recovery, "cleaning" | "synced">,
): Promise<ReplayOutcome | undefined> {
  if (segments.length === 0) return undefined;
  const allBytes = segments.reduce((sum, { bytes }) => sum + bytes, 0);
  const reader = new Replay(folder, platform, {
    beginSegment({ firstGroup, bytes }, address) {
      synced.add(log, firstGroup, address);
      cleaning.addSegment(firstGroup, bytes);
    },
    record(partition, bytes, kind, address) {
      cleaning.note(partition, bytes.length, kind, reader.group);
      visit(partition, bytes, kind, address);
    },
    endGroup(group) {
      synced.retireOldest(cleaning.synced(group));
    },
    progress(readBytes) {
      progress(readBytes, allBytes);
    },
  });
  const found = await reader.run(segments);
  if (found.type === "damaged") onDamage(found.problem);
  return found;
}

/** Replays a recovered log once more, with the same addresses. */
export async function reread(
  { folder, platform }: Pick<RecoveryOptions, "folder" | "platform">,
  synced: SyncedSegments,
  { from = 0, visit, progress, endGroup }: Rereader,
): Promise<void> {
  const first = synced.firstFrom(from);
  if (first === undefined) return;
  const all = await findSegments(folder, first.log);
  const segments = all.slice(all.findIndex(({ path }) => path.endsWith(first.name)));
  const allBytes = segments.reduce((sum, { bytes }) => sum + bytes, 0);
  const reader = new Replay(folder, platform, {
    beginSegment: () => {},
    record(partition, bytes, kind, address) {
      if (address >= from) visit(partition, bytes, kind, address);
    },
    endGroup,
    progress(readBytes) {
      progress(readBytes, allBytes);
    },
  });
  const found = await reader.run(segments, first.address);
  if (found.type !== "read" || found.nextAddress !== synced.end)
    throw new Error(`${first.log} has changed while it was read`);
}

export function newMarker(random: Random): Buffer {
  return Buffer.from(Array.from({ length: markerBytes }, () => randomBelow(random, 256)));
}
