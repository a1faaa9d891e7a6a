/** Visits the keys of one function in a partition that this node leads, without holding up calls. */
import { bisect } from "../../model/bisect.ts";
import type { PartitionId } from "../../model/ids.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import { keptBetweenSteps, ledReplica, type Walking } from "./kept-between-steps.ts";

/** How many keys a feature may visit in one step. */
export const sliceKeys: number = limits.sliceKeys;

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
