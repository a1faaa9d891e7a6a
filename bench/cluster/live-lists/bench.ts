/** The bench of many open live lists. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const liveListsBench: ClusterBench = {
  name: "live-lists",
  title: "Writes that touch one of many live lists on 3 nodes",
  ...atPlaces([]),
  references: [],
};
