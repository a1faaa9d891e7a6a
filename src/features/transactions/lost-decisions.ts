/** Tells operators when giving up nodes could leave a transaction half done. */
import { isLive } from "../../membership/member.ts";
import type { Runtime } from "../../runtime/feature.ts";

/**
 * Whether the functions have transactions, and some partition has no primary with a majority. Its
 * missing owners may be the only ones with a decision or an intent, and no survivor can know that.
 */
export function mayLoseDecisions({
  cluster,
  registry,
  routes,
  partitions,
  self,
}: Runtime): boolean {
  const { members } = cluster;
  if ([...members.values()].every(isLive)) return false;
  const operations = registry.names.flatMap((name) => [...registry.find(name).operations.values()]);
  if (!operations.some(({ isTransaction, isQuery }) => isTransaction === true && !isQuery))
    return false;
  const lacksMajority = (_: unknown, partition: number): boolean => {
    const primary = members.get(routes.primaryOf(partition));
    if (primary?.id === self) return partitions.replica(partition)?.showsAll !== true;
    return primary === undefined || !isLive(primary);
  };
  return Array.from({ length: routes.partitionCount }).some(lacksMajority);
}
