/** Visits the keys of one function in a partition that this node leads, without holding up calls. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { withPauses } from "../../platform/pause.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Runtime } from "../feature.ts";

export interface KeyRange {
  readonly functionName: string;
  readonly partition: PartitionId;
  readonly prefix?: string;
  /** The last key of an earlier walk. As keys come in order, any later primary can continue there. */
  readonly after?: string;
}

/**
 * Yields each key with its committed state, which is valid until the next `await`. Cold keys stay
 * cold. Expired and deleted keys are included; keys created during the walk are not. The time that
 * the caller spends on a key counts towards the slice after which the walk lets calls run.
 * @throws LatticeError `unavailable` as soon as this node may lack an acknowledged write
 */
export async function* walkKeys(
  { partitions, pacer, self }: Pick<Runtime, "partitions" | "pacer" | "self">,
  { functionName, partition, prefix = "", after = "" }: KeyRange,
): AsyncGenerator<readonly [key: string, entity: Entity]> {
  const led = (): Replica<Entity> => ledReplica({ partitions, self }, partition);
  const start = `${functionName}/`;
  const [wanted, last] = [start + prefix, start + after];
  const isWanted = (name: string): boolean => name.startsWith(wanted) && name > last;
  const sorting = sortInSteps([...led().entityNames()], isWanted);
  const names = await withPauses(sorting, () => pacer.mustWait() && pacer.wait(functionName));
  for (const name of names) {
    if (pacer.mustWait()) await pacer.wait(functionName);
    const entity = led().glance(name);
    if (entity !== undefined) yield [name.slice(start.length), entity];
  }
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
