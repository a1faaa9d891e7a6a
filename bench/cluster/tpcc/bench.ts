/** A workload derived from TPC-C. It has smaller tables and no think times, so it yields no tpmC. */
import type { ClusterBench } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";

const name = "tpcc";
const mix = closed(32, { countsEveryCall: true, timeFactor: 5 });

export const tpccBench: ClusterBench = {
  name,
  title: "A mix derived from TPC-C, on 1 and 3 nodes and on PostgreSQL, all durable",
  subjects: ["tpcc-on-one", "tpcc-postgres", "tpcc-on-three", "tpcc-postgres-standbys"],
  references: ["tpcc-postgres", "tpcc-postgres-standbys"],
  loads: [mix],
  warmUpLoads: [mix],
  sharesCores: true,
  targets: [
    {
      name,
      says: "1 node: processor time of the mix, beside stored procedures",
      measured: "serverUsPerCall",
      of: ["tpcc-on-one", mix],
      to: ["tpcc-postgres", mix],
      atMost: 1,
    },
  ],
};
