/** The bench of a node that nobody calls. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const idleBench: ClusterBench = {
  name: "idle",
  title: "1 node with indexed orders that nobody calls",
  ...atPlaces([]),
  references: [],
};
