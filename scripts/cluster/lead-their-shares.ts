import type { NodeStatus } from "latticework/node";
import { placementOf } from "../../src/ring/placement.ts";

/** Partitions that hold data are handed over late, so nobody waits for the last of them. */
const leastShare = 0.6;

/**
 * Whether each of these nodes, of equal weight, leads most of what the placement table gives it. An even
 * share would not do as the measure: the table caps the most that a node gets, not the least, and node
 * ids made of random ports give one node of three under a fifth of 64 partitions now and then.
 */
export function leadTheirShares(statuses: readonly NodeStatus[]): boolean {
  const members = statuses.map(({ node }) => ({ id: node, weight: 1, zone: "" }));
  return statuses.every(({ node, primaries, partitionCount }) => {
    const table = placementOf(members, { partitionCount });
    const all = Array.from({ length: partitionCount }, (_, partition) => table.ownersOf(partition));
    return primaries.length >= leastShare * all.filter(([first]) => first === node).length;
  });
}
