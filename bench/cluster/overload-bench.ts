/** What one and three nodes still do when they are offered two and five times their capacity. */
import { atPlaces, type ClusterBench, type Place, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const targets = (["one-busy", "three-busy", "one-paging"] as const).flatMap((subject) =>
  [2, 5].flatMap((timesCapacity): Target[] => {
    const of: Place = [subject, closed(128, { keys: 1_000, timesCapacity, timeFactor: 5 })];
    const name = `${subject}-${timesCapacity}x`;
    return [
      {
        name: `${name}-goodput`,
        says: "calls that succeed within their second, as a share of capacity",
        measured: "shareOfCapacity",
        of,
        atLeast: 0.8,
      },
      {
        name: `${name}-quiet`,
        says: "µs in which 99 % of the calls of a quiet function are answered",
        measured: "p99Us",
        of,
        atMost: 50_000,
      },
    ];
  }),
);

export const overloadBench: ClusterBench = {
  name: "overload",
  title:
    "Too many calls of 1 ms, or pages: those that succeed, and the latency of a quiet function",
  ...atPlaces(targets.map(({ of }) => of)),
  references: [],
  targets,
};
