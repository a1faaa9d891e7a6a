/** Reads the state of a cluster at rest, so that it can be compared after a disaster. */
import type { EntityName } from "../../../src/model/ids.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { writtenOf } from "../../../src/state/plain.ts";

/**
 * The state of every key that stays as it is. The series goes on, a lobby notices that its clients
 * are gone, and an expired key may be removed at any time.
 */
export function contentsOf(nodes: readonly LatticeNode[]): ReadonlyMap<EntityName, unknown> {
  const contents = new Map<EntityName, unknown>();
  const now = nodes[0]!.parts.clusterNow();
  for (const [, replica] of nodes.flatMap(({ parts }) => [...parts.partitions.held()])) {
    if (replica.role !== "primary") continue;
    for (const name of replica.entityNames()) {
      const entity = replica.glance(name);
      if (entity?.dead === false && !entity.hasExpired(now) && !/^(series|lobby)\//.test(name))
        contents.set(name, writtenOf(entity, undefined));
    }
  }
  return contents;
}
