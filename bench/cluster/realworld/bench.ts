/**
 * Compares `examples/realworld` with the same HTTP layer on PostgreSQL, and a search with a plain
 * query. Loads have a number of calls rather than a time, so both sites always hold the same data.
 */
import { atPlaces, type ClusterBench, type Target } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";
import { endpoints, orderCounts, searchName } from "./data.ts";

const name = "realworld";
const concurrency = 16;
const query = closed(concurrency, { operation: "query", callCount: 5_000 });

function besidePostgres(operation: string, callCount: number, atMost: number): Target {
  const load = closed(concurrency, { operation, callCount });
  return {
    name,
    says: `processor time of "${operation}", beside Node.js with PostgreSQL`,
    measured: "serverUsPerCall",
    of: ["realworld", load],
    to: ["realworld-postgres", load],
    atMost,
  };
}

const targets = [
  besidePostgres("mix", 600, 0.5),
  ...Object.keys(endpoints).map((operation) => besidePostgres(operation, 200, 1)),
  ...Object.values(orderCounts)
    .map(searchName)
    .map((operation): Target => ({
      name,
      says: `processor time of finding ${operation}, beside a plain query`,
      measured: "serverUsPerCall",
      of: ["orders", closed(concurrency, { operation, callCount: 1_000 })],
      to: ["orders", query],
      atMost: 30,
    })),
];

export const realworldBench: ClusterBench = {
  name,
  title: "A blogging site on 1 node and on PostgreSQL, both durable",
  ...atPlaces(targets.flatMap(({ of, to = of }) => [of, to])),
  references: ["realworld-postgres"],
  warmUpLoads: [closed(concurrency, { callCount: 1_000 })],
  sharesCores: true,
  targets,
};
