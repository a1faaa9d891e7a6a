/** Makes sure that this node has seen every answered commit of a partition, or of a key. */
import { isFinal } from "../../membership/member.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { syncTimeoutMs } from "../../wire/messages.ts";
import { openChangesFeature } from "../transactions/open-changes.ts";

/**
 * Resolves with whether a majority confirms, as for a linearizable read, that this node is still
 * the primary. If so, `onCommit` has by then reported all commits that were answered before, even
 * those with `acks: 1`, which are answered before they are visible.
 */
export function confirmPrimary({ partitions }: Runtime, partition: PartitionId): Promise<boolean> {
  return new Promise((resolve) => {
    if (!partitions.isPrimary(partition)) resolve(false);
    else
      partitions.confirmTerm(partition, "majority", {
        confirmed: ({ type }) => resolve(type === "ok"),
      });
  });
}

/** Like `confirmPrimary`, but the key has by then also applied the transactions that were answered before. */
export async function confirmKey(runtime: Runtime, address: EntityAddress): Promise<boolean> {
  const { changes } = runtime.use(openChangesFeature);
  const open = changes.ofKey(address);
  if (open.length > 0 && (await changes.whenOver(open, syncTimeoutMs))) return false;
  return confirmPrimary(runtime, address.partition);
}

/**
 * Whether this node may show a key's state without `confirmKey`: no transaction is changing it, and its
 * function serves during splits, or a lease rules out another primary.
 */
export function mayShowAtOnce(runtime: Runtime, address: EntityAddress): boolean {
  const { registry, partitions, platform } = runtime;
  const { functionName, partition } = address;
  if (runtime.use(openChangesFeature).changes.ofKey(address).length > 0) return false;
  if (registry.whenSplitOf(functionName) === "serve") return true;
  const isLeased = partitions.leases.covers(partition, platform.clock.now());
  return isLeased && partitions.replica(partition)!.showsAll;
}

/** Whether this node reaches at most half of the members, so that another may serve clients better. */
export function isCutOff({ cluster, requests }: Runtime): boolean {
  let lead = 0;
  for (const [id, { status }] of cluster.members)
    if (!isFinal(status)) lead += requests.reaches(id) ? 1 : -1;
  return lead <= 0;
}

/** The partitions that this node serves, as primary or degraded. */
export function servedPartitions({ partitions, routes }: Runtime): PartitionId[] {
  const served: PartitionId[] = [];
  for (let at = 0; at < routes.partitionCount; at++) if (partitions.isServing(at)) served.push(at);
  return served;
}

/** Whether this node serves any key without a majority, and so perhaps without answered commits. */
export function servesDegraded(runtime: Runtime): boolean {
  return servedPartitions(runtime).some((partition) => !runtime.partitions.isPrimary(partition));
}
