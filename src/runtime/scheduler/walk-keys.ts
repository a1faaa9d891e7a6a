/** Visits the keys of one function in a partition that this node leads, without holding up calls. */
import { bisect } from "../../model/bisect.ts";
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { withPauses } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import { limits } from "../../replication/timing.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Runtime } from "../feature.ts";

/** How many keys a feature may visit in one step. */
export const sliceKeys: number = limits.sliceKeys;

type Walking = Pick<Runtime, "partitions" | "pacer" | "scheduler" | "self">;

export interface KeyRange {
  readonly functionName: string;
  readonly partition: PartitionId;
  readonly prefix?: string;
  /** The last key of an earlier walk. As keys come in order, any later primary can continue there. */
  readonly after?: string;
}

/**
 * Yields each key with its committed state, which is valid until the next `await`. Cold keys stay
 * cold. Expired and deleted keys are included; keys created during the walk are not, and those created
 * since the walk that it continues may not be. The time that the caller spends on a key counts
 * towards the slice after which the walk lets calls run.
 * @throws LatticeError `unavailable` as soon as this node may lack an acknowledged write
 */
export async function* walkKeys(
  runtime: Walking,
  { functionName, partition, prefix = "", after = "" }: KeyRange,
): AsyncGenerator<readonly [key: string, entity: Entity]> {
  const { pacer } = runtime;
  const start = `${functionName}/`;
  const [wanted, last] = [start + prefix, start + after];
  const sorting = (): Generator<void, string[]> =>
    sortInSteps([...ledReplica(runtime, partition).entityNames()], (name) =>
      name.startsWith(wanted),
    );
  const work = { functionName, partition, id: `walk ${wanted}`, isNew: after === "" };
  const names = await keptBetweenSteps(runtime, work, sorting);
  for (let at = bisect(names, (name) => name > last); at < names.length; at++) {
    if (pacer.mustWait()) await pacer.wait(functionName);
    const entity = ledReplica(runtime, partition).glance(names[at]!);
    if (entity !== undefined) yield [names[at]!.slice(start.length), entity];
  }
}

/** A computation over a partition, which each step of a job needs. */
interface Work extends Pick<KeyRange, "functionName" | "partition"> {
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
  const { pacer, scheduler } = runtime;
  const { leadership, entityCount } = ledReplica(runtime, partition);
  const earlier = kept.get(leadership!)?.get(id);
  earlier?.timer.cancel();
  kept.get(leadership!)?.delete(id);
  const result =
    earlier === undefined || isNew
      ? withPauses(steps(), () => pacer.mustWait() && pacer.wait(functionName))
      : (earlier.result as Promise<T>);
  if (entityCount > sliceKeys) {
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
