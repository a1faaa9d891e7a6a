import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { RealCluster } from "./real-cluster.ts";

/** Resolves when the other nodes have taken over all that the one at `index` led. */
export function othersLead({ nodes, partitions }: RealCluster, index: number): Promise<void> {
  const others = nodes.filter((_, other) => other !== index);
  return until("others lead everything", patienceMs, async () => {
    const statuses = await Promise.all(others.map((other) => other.status()));
    const led = statuses.reduce((sum, { primaries }) => sum + primaries.length, 0);
    return led >= partitions;
  });
}
