/** Decides what the next instant saves, and builds it from what the nodes have uploaded. It is pure. */
import { assert } from "../../../model/assert.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { sameTerm } from "../../../model/term.ts";
import type { StreamPosition } from "../../../wire/replication-messages.ts";
import { datingAfter, type Moment } from "../format/dating.ts";
import {
  livePartitions,
  type Instant,
  type SavedObject,
  type SavedPartition,
} from "../format/instant.ts";
import type { StoredInstant } from "../format/instant-delta.ts";
import { storedFormats } from "../../../model/version.ts";

const mebibyte = 1024 * 1024;

/** Tests lower these, to reach them quickly. */
export const chainLimits = {
  /** Every so many instants, one is a checkpoint. That bounds the small objects that a start reads. */
  checkpointEvery: 120,
  /** Partitions get new bases while there are more objects of checkpoints than this, large ones aside. */
  checkpointsMax: 256,
  /** A partition with fewer changes than this keeps its base, however small that is. */
  changeBytesMin: 64 * 1024,
};
/** New bases that can wait are spread over instants, about this much in each. */
const rebaseBytesMax = 64 * mebibyte;
/** An object of this size is worth its request. */
const largeBytes = 4 * mebibyte;

export interface Plan {
  readonly number: number;
  readonly isCheckpoint: boolean;
  /** Whether the parent is a checkpoint. */
  readonly followsCheckpoint?: boolean;
  /** For each partition, the position after which its changes are wanted; `null` for all of it. */
  readonly since: readonly (StreamPosition | null)[];
}

/** What one node has uploaded for an instant. */
export interface Uploaded {
  readonly partitions: readonly UploadedPartition[];
  readonly objects: readonly SavedObject[];
}

export interface UploadedPartition extends Pick<
  SavedPartition,
  "mark" | "watermark" | "newIncarnation" | "reachedBytes"
> {
  readonly partition: PartitionId;
  readonly isWhole: boolean;
  /** The uncompressed size of its records, and at least 1 if it has changed. */
  readonly bytes: number;
}

/** @param rewritten the partitions to save whole in any case */
export function planAfter(
  parent: Instant | undefined,
  partitionCount: number,
  rewritten: readonly PartitionId[] = [],
): Plan {
  const number = (parent?.number ?? 0) + 1;
  if (parent === undefined || parent.partitions.length === 0)
    return { number, isCheckpoint: true, since: new Array<null>(partitionCount).fill(null) };
  const isCheckpoint = number - parent.checkpoint >= chainLimits.checkpointEvery;
  const whole = new Set([...toRebase(parent), ...rewritten]);
  const since = parent.partitions.map(({ mark, checkpointMark }, partition) => {
    if (whole.has(partition)) return null;
    return isCheckpoint ? checkpointMark : mark;
  });
  return { number, isCheckpoint, followsCheckpoint: parent.checkpoint === parent.number, since };
}

/** The partitions whose changes outweigh their base, or keep too many old objects alive. */
function toRebase({ partitions, objects }: Instant): ReadonlySet<PartitionId> {
  const weightOf = ({ bytes, reachedBytes = 0 }: SavedPartition): number => {
    // Changes that only add to a partition would be just as large in a new base.
    const size = Math.max(bytes.base, reachedBytes);
    const outdated = bytes.base + bytes.checkpoint + bytes.changes - size;
    return outdated / Math.max(size, chainLimits.changeBytesMin);
  };
  const all = [...partitions.keys()];
  const chosen = new Set(all.filter((partition) => weightOf(partitions[partition]!) > 2));
  const small = objects.filter(({ kind, bytes }) => kind === "checkpoint" && bytes < largeBytes);
  const oldest = small.length > chainLimits.checkpointsMax ? small[0] : undefined;
  const due = all.filter((partition) => weightOf(partitions[partition]!) > 1);
  let bytes = 0;
  for (const partition of [...due, ...(oldest ? livePartitions(oldest, partitions) : [])]) {
    if (bytes >= rebaseBytesMax) break;
    if (!chosen.has(partition)) bytes += partitions[partition]!.bytes.base;
    chosen.add(partition);
  }
  return chosen;
}

/** Stands in for the upload of partitions that have no copy. Without a parent, they are empty. */
export function nothingUploaded(
  parent: Instant | undefined,
  partitions: readonly PartitionId[],
): Uploaded {
  const mark = { synced: { number: 0, process: "" }, position: 0 };
  const empty = { mark, watermark: 0, newIncarnation: 0 };
  const asBefore = (partition: PartitionId): UploadedPartition => ({
    ...(parent?.partitions[partition] ?? empty),
    partition,
    isWhole: false,
    bytes: 0,
  });
  return { partitions: partitions.map(asBefore), objects: [] };
}

/** The instant that the head names. It has no partitions if it could not be read. */
export type Parent = StoredInstant;

/** @param uploads must cover every partition */
export function instantAfter(
  parent: Parent | undefined,
  { number, isCheckpoint, since }: Plan,
  { generation, ...moment }: Moment & Pick<Instant, "generation">,
  uploads: readonly Uploaded[],
): Instant {
  const before = parent?.instant;
  const parts = uploads.flatMap((one) => one.partitions).sort((a, b) => a.partition - b.partition);
  const partitions = parts.map((part) => {
    const old = before?.partitions[part.partition];
    return !isCheckpoint && isAsBefore(old!, part)
      ? old!
      : partitionAfter(old, part, number, isCheckpoint);
  });
  assert(
    parts.length === since.length && parts.every(({ partition }, index) => partition === index),
    "an instant has every partition once",
  );
  assert(
    uploads.every(({ objects }) => objects.every((object) => object.number === number)),
    "an instant adds only objects of its own number, by which sweeps judge them",
  );
  const kept = (before?.objects ?? []).filter(
    (object) =>
      !(isCheckpoint && object.kind === "changes") &&
      livePartitions(object, partitions).next().done !== true,
  );
  return {
    format: storedFormats.bucket,
    number,
    generation,
    ...datingAfter(before, moment),
    parent: parent?.key,
    checkpoint: isCheckpoint ? number : before!.checkpoint,
    partitions,
    objects: [...kept, ...uploads.flatMap(({ objects }) => objects)],
  };
}

/**
 * Whether a partition can keep its entry, and so stay out of a delta. Every cut moves its position,
 * but only a new term matters, because copies remember few terms.
 */
function isAsBefore(before: SavedPartition, { mark, isWhole, bytes }: UploadedPartition): boolean {
  return !isWhole && bytes === 0 && sameTerm(before.mark.synced, mark.synced);
}

function partitionAfter(
  before: SavedPartition | undefined,
  { mark, watermark, newIncarnation, isWhole, bytes, reachedBytes = 0 }: UploadedPartition,
  number: number,
  isCheckpoint: boolean,
): SavedPartition {
  const now = { mark, watermark, newIncarnation };
  if (isWhole || before === undefined) {
    const sizes = { base: bytes, checkpoint: 0, changes: 0 };
    return { ...now, checkpointMark: mark, base: number, bytes: sizes };
  }
  const { base, checkpoint, changes } = before.bytes;
  const after = {
    ...before,
    ...now,
    ...(reachedBytes > (before.reachedBytes ?? 0) && { reachedBytes }),
  };
  if (!isCheckpoint) return { ...after, bytes: { base, checkpoint, changes: changes + bytes } };
  const sizes = { base, checkpoint: checkpoint + bytes, changes: 0 };
  return { ...after, checkpointMark: mark, bytes: sizes };
}

/**
 * The first instant of a cluster that has loaded `parent`. It lists the same data, with the
 * positions of the new cluster, so that nothing has to be uploaded again.
 */
export function instantOfSuccessor(
  { key, instant }: Parent,
  {
    generation,
    mark,
    ...moment
  }: Moment & Pick<Instant, "generation"> & Pick<SavedPartition, "mark">,
): Instant {
  // The new cluster cannot tell what changed before its start.
  return withChangesKept({
    ...instant,
    format: storedFormats.bucket,
    number: instant.number + 1,
    generation,
    ...datingAfter(instant, moment),
    parent: key,
    partitions: instant.partitions.map((partition) => ({ ...partition, mark })),
  });
}

/** Declares an instant a checkpoint, so that no later one replaces its `changes`. */
export function withChangesKept(instant: Instant): Instant {
  return {
    ...instant,
    checkpoint: instant.number,
    partitions: instant.partitions.map((partition) => {
      const { base, checkpoint, changes } = partition.bytes;
      const bytes = { base, checkpoint: checkpoint + changes, changes: 0 };
      return { ...partition, checkpointMark: partition.mark, bytes };
    }),
    objects: instant.objects.map((object) =>
      object.kind === "changes" ? { ...object, kind: "checkpoint" } : object,
    ),
  };
}
