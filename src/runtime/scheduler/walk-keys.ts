/**
 * Visits the keys of a partition without holding up calls. Walks give way only after they have worked
 * for a slice of time, however many keys and partitions that covers.
 */
import { bisect } from "../../model/bisect.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import { keptBetweenSteps, ledReplica, type Walking } from "./kept-between-steps.ts";
import { namesInSlices, type Copy } from "./names-in-slices.ts";

/** How many keys a feature may visit in one step. */
export const sliceKeys: number = limits.sliceKeys;

/**
 * Yields the names with a prefix that a copy has at the first step, in no order, and lets calls run in
 * between. The time that the caller spends on a name counts too. The key may be gone by its turn.
 */
export async function* walkNames(
  { walkPacer }: Pick<Walking, "walkPacer">,
  copy: Copy,
  prefix = "",
): AsyncGenerator<EntityName, void> {
  const [functionName = ""] = prefix.split("/");
  for (const names of namesInSlices(copy)) {
    if (walkPacer.mustWait()) await walkPacer.wait(functionName);
    for (const name of names.filter((one) => one.startsWith(prefix))) {
      yield name;
      if (walkPacer.mustWait()) await walkPacer.wait(functionName);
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
 * Yields the keys of one function in a led partition, in order. Each comes with its committed state,
 * which is valid until the next `await`. Cold keys stay cold.
 * Expired and deleted keys are included; keys created during the walk are not, and those created
 * since the walk that it continues may not be. The time that the caller spends on a key counts
 * towards the slice after which the walk lets calls run.
 * @throws LatticeError `unavailable` as soon as this node may lack an acknowledged write
 */
export async function* walkKeys(
  runtime: Walking,
  { functionName, partition, prefix = "", after = "" }: KeyRange,
): AsyncGenerator<readonly [key: string, entity: Entity]> {
  const { walkPacer } = runtime;
  const start = `${functionName}/`;
  const [wanted, last] = [start + prefix, start + after];
  const sorting = (): Generator<void, string[]> =>
    sortInSteps([...ledReplica(runtime, partition).entityNames()], (name) =>
      name.startsWith(wanted),
    );
  const work = { functionName, partition, id: `walk ${wanted}`, isNew: after === "" };
  const names = await keptBetweenSteps(runtime, work, sorting);
  for (let at = bisect(names, (name) => name > last); at < names.length; at++) {
    if (walkPacer.mustWait()) await walkPacer.wait(functionName);
    const entity = ledReplica(runtime, partition).glance(names[at]!);
    if (entity !== undefined) yield [names[at]!.slice(start.length), entity];
  }
}
