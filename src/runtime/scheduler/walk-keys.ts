/** Visits the keys of a partition without holding up calls. */
import { bisect } from "../../model/bisect.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import { keptBetweenSteps, ledReplica, type Walking } from "./kept-between-steps.ts";

/** How many keys a feature may visit in one step. */
export const sliceKeys: number = limits.sliceKeys;

/** A replica, or `undefined` if this node has none of the partition. */
type Copy = { entityNames(): Iterable<EntityName> } | undefined;

/** Yields the names that a copy has at the first step, in slices. This is for work that paces itself. */
export function* namesInSlices(copy: Copy, size = sliceKeys): Generator<EntityName[], void> {
  const names = [...(copy?.entityNames() ?? [])];
  for (let from = 0; from < names.length; from += size) yield names.slice(from, from + size);
}

/**
 * Yields the names with a prefix that a copy has at the first step, in no order, and lets calls run in
 * between. The time that the caller spends on a name counts too. The key may be gone by its turn.
 */
export async function* walkNames(
  { pacer }: Pick<Walking, "pacer">,
  copy: Copy,
  prefix = "",
): AsyncGenerator<EntityName, void> {
  const [functionName = ""] = prefix.split("/");
  for (const names of namesInSlices(copy)) {
    if (pacer.mustWait()) await pacer.wait(functionName);
    for (const name of names.filter((one) => one.startsWith(prefix))) {
      yield name;
      if (pacer.mustWait()) await pacer.wait(functionName);
    }
  }
}

export interface KeyRange {
  readonly functionName: string;
  readonly partition: PartitionId;
  readonly prefix?: string;
  /** The last key of an earlier walk. As keys come in order, any later primary can continue there. */
  readonly after?: string;
}

/**
 * Yields the keys of one function in a led partition, in order. Each comes with its committed state, which is valid until the next `await`. Cold keys stay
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
