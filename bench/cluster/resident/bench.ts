/** The bench of the memory that a node's process takes. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const residentBench: ClusterBench = {
  name: "resident",
  title: "3 nodes of `latticework start` that hold a million counters",
  ...atPlaces([]),
  references: [],
};
