/**
 * How long a bucket keeps the past. A deleted or overwritten value would stay for as long as any
 * other record in its object counts. So once such an object is old enough, all partitions that need
 * it get new bases. The sweep then deletes it with the last instant that lists it.
 */
import type { PartitionId } from "../../../model/ids.ts";
import type { Head } from "../format/head.ts";
import {
  listedPartitions,
  livePartitions,
  type Instant,
  type SavedObject,
} from "../format/instant.ts";
import type { OwnBucket } from "../open-buckets.ts";

const defaultKeepMs = 7 * 86_400_000;

/** Tests lower these, to reach them quickly. */
export const rewriteLimits = {
  /** The least age at which an object is rewritten, or a short `keepMs` would upload all state constantly. */
  ageMsMin: 3_600_000,
  /** The smallest budget of bytes that one instant gets for rewriting. */
  bytesMin: 64 * 1024 * 1024,
};
/**
 * Sets the pace of rewriting. If all objects become due together, they are rewritten within this
 * share of their age: objects that are due after four days take at most one more day.
 */
const spreadShare = 1 / 4;

/**
 * How long instants are kept. Without the option `keepMs`, a longer time in the head overrides the
 * default, so that forgetting the option deletes no history.
 */
export function keepMsOf(own: OwnBucket, head: Pick<Head, "keepMs">): number {
  return own.keepMs ?? Math.max(head.keepMs ?? 0, defaultKeepMs);
}

/** The partitions that the next instant saves whole, so that outdated objects can go. */
export function partitionsToRewrite(
  instant: Instant,
  { now, keepMs, everyMs }: Record<"now" | "keepMs" | "everyMs", number>,
): ReadonlySet<PartitionId> {
  const { partitions, objects } = instant;
  const ageMs = Math.max(rewriteLimits.ageMsMin, keepMs / 2);
  const allBytes = partitions.reduce((sum, { bytes }) => sum + bytes.base, 0);
  let room = Math.max(rewriteLimits.bytesMin, (allBytes * everyMs) / (spreadShare * ageMs));
  const chosen = new Set<PartitionId>();
  for (const object of objects) {
    if (room <= 0) break;
    if (Math.abs(now - (object.writtenAt ?? 0)) < ageMs || !isOutdated(object, instant)) continue;
    for (const partition of livePartitions(object, partitions)) {
      if (!chosen.has(partition)) room -= partitions[partition]!.bytes.base;
      chosen.add(partition);
    }
  }
  return chosen;
}

/** Whether an object may hold anything that the cluster no longer does. */
function isOutdated(object: SavedObject, { partitions }: Instant): boolean {
  return [...listedPartitions(object)].some((partition) => {
    const { base, bytes } = partitions[partition]!;
    return base > object.number || bytes.checkpoint + bytes.changes > 0;
  });
}
