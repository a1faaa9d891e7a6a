/** Keeps what the steps of a job have computed over a partition, while this node leads it. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { withPauses } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import type { Runtime } from "../feature.ts";

export type Walking = Pick<Runtime, "partitions" | "walkPacer" | "scheduler" | "self">;

/** A computation over a partition, which each step of a job needs. */
interface Work {
  readonly functionName: string;
  readonly partition: PartitionId;
  readonly id: string;
  /** Whether an earlier result must not be used. */
  readonly isNew: boolean;
}

interface Kept {
  readonly result: Promise<unknown>;
  readonly timer: Timer;
}

/** A result is dropped once no step has asked for it for this long. */
const keptMs = 30_000;
/** The results by leadership, so that none is from before another node has led the partition. */
const kept = new WeakMap<object, Map<string, Kept>>();

/**
 * Takes steps with pauses, and keeps their result if the partition is large. Otherwise each step of
 * a job would take as long as the partition is large.
 * @throws LatticeError `unavailable` if this node may lack an acknowledged write of the partition
 */
export function keptBetweenSteps<T>(
  runtime: Walking,
  { functionName, partition, id, isNew }: Work,
  steps: () => Generator<void, T>,
): Promise<T> {
  const { walkPacer, scheduler } = runtime;
  const { leadership, entityCount } = ledReplica(runtime, partition);
  const earlier = kept.get(leadership!)?.get(id);
  earlier?.timer.cancel();
  kept.get(leadership!)?.delete(id);
  const result =
    earlier === undefined || isNew
      ? withPauses(steps(), () => walkPacer.mustWait() && walkPacer.wait(functionName))
      : (earlier.result as Promise<T>);
  if (entityCount > limits.sliceKeys) {
    const all = kept.get(leadership!) ?? new Map<string, Kept>();
    const timer = scheduler.after(keptMs, () => all.delete(id));
    kept.set(leadership!, all.set(id, { result, timer }));
  }
  return result;
}

/** @throws LatticeError `unavailable` if this node may lack an acknowledged write of the partition */
export function ledReplica(
  { partitions, self }: Pick<Runtime, "partitions" | "self">,
  partition: PartitionId,
): Replica<Entity> {
  const replica = partitions.replica(partition);
  if (replica?.showsAll === true) return replica;
  const message = `${self} does not lead partition ${partition} with a majority of its owners`;
  throw new LatticeError("unavailable", message);
}
