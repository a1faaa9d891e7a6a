/** An *instant* lists the data objects that together hold the whole cluster at one time. */
import { decodeBase64, encodeBase64 } from "../../../codec/base64.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import type { StreamPosition } from "../../../wire/replication-messages.ts";
import { dateOf, type Dating } from "./dating.ts";

export interface Instant extends Dating {
  readonly format: number;
  /** Counts the prefix's instants, across generations. */
  readonly number: number;
  readonly generation: number;
  /** The key of the instant before this one, which was committed. */
  readonly parent?: string | undefined;
  /** The number of the last checkpoint. */
  readonly checkpoint: number;
  readonly partitions: readonly SavedPartition[];
  /** Oldest first. */
  readonly objects: readonly SavedObject[];
}

export interface SavedPartition {
  /** A position of the partition's stream at which its keys were as in this instant. */
  readonly mark: StreamPosition;
  /** Its mark at the last checkpoint, or at its base if that is later. */
  readonly checkpointMark: StreamPosition;
  readonly watermark: number;
  readonly newIncarnation: number;
  /** The number of the instant that saved the partition whole. Older records of it do not count. */
  readonly base: number;
  /** The uncompressed size of the base, of the checkpoints since, and of the changes since those. */
  readonly bytes: Readonly<Record<ObjectKind, number>>;
  /** A size that the partition's state has reached since its base, if a large upload has shown one. */
  readonly reachedBytes?: number;
}

/**
 * A `base` holds whole partitions, and `changes` what changed since the instant before. A
 * `checkpoint` holds what changed since the checkpoint before, and replaces the `changes` in between.
 */
export type ObjectKind = "base" | "checkpoint" | "changes";

export interface SavedObject {
  readonly key: string;
  readonly kind: ObjectKind;
  /** The number of the instant that wrote the object. */
  readonly number: number;
  readonly bytes: number;
  /** When the object was written, by the cluster's wall clock. Version 0.3.0 does not record it. */
  readonly writtenAt?: number;
  /** The partitions that have records in the object: one bit each, in base64. */
  readonly partitions: string;
}

export function encodePartitions(partitions: readonly PartitionId[]): string {
  const bits = new Uint8Array((Math.max(...partitions) >> 3) + 1);
  for (const partition of partitions) bits[partition >> 3]! |= 1 << (partition & 7);
  return encodeBase64(bits);
}

/** Yields the partitions that have records in an object. */
export function* listedPartitions({ partitions }: SavedObject): Generator<PartitionId, undefined> {
  const bits = decodeBase64(partitions)!;
  for (let partition = 0; partition < 8 * bits.length; partition++)
    if ((bits[partition >> 3]! & (1 << (partition & 7))) !== 0) yield partition;
}

/** Yields the partitions whose records in an object still count. */
export function* livePartitions(
  object: SavedObject,
  partitions: readonly SavedPartition[],
): Generator<PartitionId, undefined> {
  for (const partition of listedPartitions(object))
    if (partitions[partition]!.base <= object.number) yield partition;
}

export function storedBytesOf({ objects }: Instant): number {
  return objects.reduce((sum, { bytes }) => sum + bytes, 0);
}

export const instantFolder = "instants/";
export const dataFolder = "data/";

/** What the key of an instant tells. */
export interface InstantName extends Pick<
  Instant,
  "at" | "era" | "shiftMs" | "generation" | "number"
> {
  readonly key: string;
}

/** Stores list keys only in ascending order, so names count down from this time to put the newest first. */
const lastTime = 10 ** 13 - 1;

/** Sorts after the keys of all instants later than `at`, and before the others. */
export function instantKeyBefore(at: number): string {
  const left = Math.min(Math.max(0, lastTime - Math.floor(at)), lastTime);
  return instantFolder + String(left).padStart(13, "0");
}

export function instantKey(instant: Instant, unique: string): string {
  const { at, era, shiftMs = 0, generation, number } = instant;
  const date = isoTime(dateOf(instant)).replaceAll(":", "");
  const time = era === undefined ? date : `e${era}-s${shiftMs}-${date}`;
  return `${instantKeyBefore(at)}-g${generation}-n${number}-${time}-${unique}.json.gz`;
}

/** Returns `undefined` for a key that is not an instant's. */
export function instantNameOf(key: string): InstantName | undefined {
  const parts = /^instants\/(\d{13})-g(\d+)-n(\d+)-(?:e(\d+)-s(\d+)-)?[^/]+\.json\.gz$/.exec(key);
  if (parts === null) return undefined;
  const [left, generation, number] = parts.slice(1).map(Number) as [number, number, number];
  const inEra = parts[4] !== undefined && { era: Number(parts[4]), shiftMs: Number(parts[5]) };
  return { key, at: lastTime - left, ...inEra, generation, number };
}

export function dataKey(number: number, generation: number, unique: string): string {
  return `${dataFolder}${String(number).padStart(12, "0")}-g${generation}-${unique}`;
}

/** The number of the instant that wrote a data object; `undefined` for any other key. */
export function dataNumberOf(key: string): number | undefined {
  const parts = /^data\/(\d{12})-g\d+-[\w-]+$/.exec(key);
  return parts === null ? undefined : Number(parts[1]);
}
