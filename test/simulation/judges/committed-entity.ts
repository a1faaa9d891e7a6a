/** Lets judges read the final state without making a call. */
import type { EntityName } from "../../../src/model/ids.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Entity } from "../../../src/state/entity.ts";

/** Returns an entity as its primary has committed it. */
export function committedEntity(
  nodes: readonly LatticeNode[],
  name: EntityName,
): Entity | undefined {
  for (const { partitions } of nodes.map(({ parts }) => parts)) {
    const partition = partitions.partitionOf(name);
    if (partitions.isPrimary(partition)) return partitions.replica(partition)?.glance(name);
  }
  return undefined;
}
