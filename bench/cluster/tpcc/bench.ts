/** A workload derived from TPC-C. It has smaller tables and no think times, so it yields no tpmC. */
import type { ClusterBench, Target } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";
import type { SubjectName } from "../../lib/subjects.ts";

const name = "tpcc";
const mix = closed(32, { countsEveryCall: true, timeFactor: 5 });

export const tpccBench: ClusterBench = {
  name,
  title: "A mix derived from TPC-C, on 1 and 3 nodes and on PostgreSQL, all durable",
  subjects: [
    "tpcc-on-one",
    "tpcc-postgres",
    "tpcc-on-three",
    "tpcc-one-partition",
    "tpcc-postgres-standbys",
  ],
  references: ["tpcc-postgres", "tpcc-postgres-standbys"],
  loads: [mix],
  warmUpCount: 10_000,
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
    onThree("spread", "tpcc-on-three", 0.35),
    onThree("one partition", "tpcc-one-partition", 0.6),
  ],
};

/** The ratio of calls per processor second is PostgreSQL's time for a call divided by ours. */
function onThree(layout: string, subject: SubjectName, atLeast: number): Target {
  return {
    name,
    says: `3 nodes, ${layout}: transactions per processor second, beside 2 standbys`,
    measured: "serverUsPerCall",
    of: ["tpcc-postgres-standbys", mix],
    to: [subject, mix],
    atLeast,
  };
}
