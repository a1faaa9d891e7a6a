/** Makes sure that this node has seen every answered commit of a partition. */
import type { PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";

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
