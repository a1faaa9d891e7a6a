/** The bench of changing many keys. It has no loads: `targets.ts` measures it. */
import { atPlaces, type ClusterBench } from "../../lib/cluster-bench.ts";

export const bulkBench: ClusterBench = {
  name: "bulk",
  title: "UPDATE and DELETE … WHERE, by the manual's job and by a loop, 3 durable nodes",
  ...atPlaces([]),
  references: [],
};
