/** Compares calls on a large table with those on a small one. `full-key.ts` adds more targets. */
import type { ClusterBench, Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";
import { operationName, rowCounts } from "./table-sizes.ts";

/** Concurrent appends share the cost of replication, so a single caller is measured too. */
const calls = [
  ["append", 1],
  ["append", 64],
  ["last 50", 64],
  ["rank", 64],
] as const;

const pairs = calls.map(([call, concurrency]) => ({
  says: `processor time of ${call}, c = ${concurrency}, beside the small table`,
  small: closed(concurrency, { operation: operationName(call, rowCounts.small) }),
  large: closed(concurrency, { operation: operationName(call, rowCounts.large) }),
}));

export const tablesBench: ClusterBench = {
  name: "tables",
  title: "A small and a large table, 3 nodes; an append also deletes the oldest row",
  subjects: ["tables"],
  references: [],
  loads: pairs.flatMap(({ small, large }) => [small, large]),
  targets: pairs.map(({ says, small, large }): Target => ({
    name: "tables",
    says,
    measured: "serverUsPerCall",
    of: ["tables", large],
    to: ["tables", small],
    atMost: 2,
  })),
};
