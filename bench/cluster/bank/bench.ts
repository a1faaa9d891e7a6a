/** Transfers between any two accounts, as in SpacetimeDB's benchmark. */
import { atPlaces, everyPlace, type ClusterBench, type Target } from "../../lib/cluster-bench.ts";
import { closed, type ClosedLoad } from "../../lib/load.ts";
import type { Operation } from "./customers.ts";

const name = "bank";
const concurrency = 64;
const loadOf = (operation: Operation) =>
  closed(concurrency, { operation, countsEveryCall: true, timeFactor: 2 });
const [uniform, zipf] = [loadOf("uniform"), loadOf("zipf")];

const targets: Target[] = [
  {
    name,
    says: "3 nodes: processor time of a uniform transfer, in plain calls",
    measured: "serverUsPerCall",
    of: ["bank-on-three", uniform],
    to: ["bank-on-three", loadOf("plain call")],
    atMost: 6,
  },
  ...[uniform, zipf].map((load): Target => ({
    name,
    says: `1 node: processor time of a ${load.operation!} transfer, beside a stored procedure`,
    measured: "serverUsPerCall",
    of: ["bank-on-one", load],
    to: ["bank-postgres", load],
    atMost: 1,
  })),
  ...[loadOf("zipf, statements from Node.js"), loadOf("zipf, procedure from Node.js")].map(
    (load): Target => ({
      name,
      says: `3 nodes: transfers/s, beside PostgreSQL with 2 standbys (${load.operation!})`,
      measured: "callsPerS",
      of: ["bank-on-three", zipf],
      to: ["bank-postgres-standbys", load],
      atLeast: 1,
    }),
  ),
  inOnePartition(uniform, 1.2),
  inOnePartition(zipf, 3),
];

export const bankBench: ClusterBench = {
  name,
  title:
    "Transactions between two of 100,000 accounts, on 1 and 3 nodes and on PostgreSQL, all durable",
  ...atPlaces([
    ...everyPlace(
      [
        "bank-on-one",
        "bank-postgres",
        "bank-on-three",
        "bank-one-partition",
        "bank-postgres-standbys",
      ],
      [uniform, zipf],
    ),
    ...targets.map(({ to }) => to!),
  ]),
  references: ["bank-postgres", "bank-postgres-standbys"],
  warmUpCount: 10_000,
  sharesCores: true,
  targets,
};

/** The ratio of calls per processor second is PostgreSQL's time for a call divided by ours. */
function inOnePartition(load: ClosedLoad, atLeast: number): Target {
  return {
    name,
    says: `3 nodes, one partition: ${load.operation!} transfers per processor second, beside 2 standbys`,
    measured: "serverUsPerCall",
    of: ["bank-postgres-standbys", load],
    to: ["bank-one-partition", load],
    atLeast,
  };
}
