import type { Placement } from "../../ring/placement.ts";

/**
 * Counts the partitions whose list of owners differs between two placements. Without an earlier
 * placement, all count.
 */
export function movedCount(placement: Placement, before: Placement | undefined): number {
  let count = 0;
  for (let partition = 0; partition < placement.partitionCount; partition++) {
    const owners = placement.ownersOf(partition);
    const previous = before?.ownersOf(partition) ?? [];
    const isSame =
      owners.length === previous.length &&
      owners.every((owner, index) => owner === previous[index]);
    if (!isSame) count += 1;
  }
  return count;
}
