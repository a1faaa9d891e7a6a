/** Partitions that this node leads and that have fewer copies than they should. */
import type { Member } from "../membership/member.ts";
import type { NodeId, PartitionId } from "../model/ids.ts";
import type { Routes } from "../runtime/cluster/routes.ts";
import type { Partitions } from "../runtime/partitions/partitions.ts";

/**
 * Yields the partitions led by this node that have too few owners, have a lagging or unreachable
 * owner, or are changing owners.
 */
export function* underReplicated(parts: {
  readonly partitions: Partitions;
  readonly routes: Routes;
  readonly cluster: { readonly members: ReadonlyMap<NodeId, Member> };
  readonly settings: { readonly replicas: number };
}): IterableIterator<PartitionId> {
  const { partitions, routes, settings, cluster } = parts;
  let staying = 0;
  for (const { status, leaving } of cluster.members.values()) {
    if (status === "alive" && !leaving) staying += 1;
  }
  for (const [partition, replica] of partitions.held()) {
    if (replica.role !== "primary") continue;
    // A node that has just joined is in no table yet. It must count, or a wait for full replication
    // would end too early.
    const possible = Math.max(staying, routes.ownersOf(partition).length);
    const wanted = Math.min(settings.replicas, possible);
    // While a previous set of owners still votes, the new owners may be unable to take over without
    // it.
    const isChanging = replica.owners?.previous.length !== 0;
    if (isChanging || !replica.isReplicated(wanted)) yield partition;
  }
}
