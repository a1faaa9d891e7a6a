/** The servers' processor time for a flight: on new nodes, on warm ones, and in Redis. */
import { atPlaces, type ClusterBench, type Place, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const pass = closed(256, { callCount: 20_000 });
const cold: Place = ["flights-on-three-new", { ...pass, ageMs: 0 }];
const onePartition: Place = ["flights-one-partition", pass];
const redis: Place = ["flights-on-redis", pass];
const measured = "serverUsPerCall";

/** @param commit a commit whose warm nodes are measured too */
export function flightsBench(commit?: string): ClusterBench {
  const warm: Place = [commit === undefined ? "flights-on-three" : "tree-flights", pass];
  const earlier: Place[] = commit === undefined ? [] : [["baseline-flights", pass]];
  return {
    name: "flights",
    title: "The flights of npm start, on 3 nodes and on 1",
    ...atPlaces([warm, ...earlier, onePartition, cold, ["flights-on-one", pass], redis]),
    references: ["flights-on-redis"],
    // Ten such rounds are two passes, after which V8 has compiled the path of a flight.
    warmUpLoads: [closed(256, { callCount: 4_000 })],
    targets: [
      target("3 warm nodes, beside Redis with 2 replicas", warm, redis, 4),
      {
        name: "flights",
        says: "processor time in one partition, beside spread keys",
        measured,
        of: onePartition,
        to: warm,
      },
      target("the first pass, beside a warm one", cold, warm, 2),
      ...earlier.map((place) => target(`3 warm nodes, beside ${commit}`, warm, place, 1)),
    ],
  };
}

function target(what: string, of: Place, to: Place, atMost: number): Target {
  return { name: "flights", says: `processor time of ${what}`, measured, of, to, atMost };
}
