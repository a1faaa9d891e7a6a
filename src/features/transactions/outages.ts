/** Tells whether some keys cannot take part in transactions now. */
import { isLive } from "../../membership/member.ts";
import type { Runtime } from "../../runtime/feature.ts";

/**
 * Whether some partition has no primary with a majority. Its missing owners may be the only ones with a
 * decision or an intent, and no survivor can know that.
 */
export function hasOutage({ cluster, routes, partitions, self }: Runtime): boolean {
  const { members } = cluster;
  if ([...members.values()].every(isLive)) return false;
  const lacksMajority = (_: unknown, partition: number): boolean => {
    const primary = members.get(routes.primaryOf(partition));
    if (primary?.id === self) return partitions.replica(partition)?.showsAll !== true;
    return primary === undefined || !isLive(primary);
  };
  return Array.from({ length: routes.partitionCount }).some(lacksMajority);
}
