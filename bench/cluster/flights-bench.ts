/** The servers' processor time for a flight: on new nodes, on warm ones, in a crude program, and in Redis. */
import { atPlaces, type ClusterBench, type Place, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const pass = closed(256, { callCount: 20_000 });
const firstPass = { ...pass, ageMs: 0 };
const warm: Place = ["flights-on-three", pass];
const cold: Place = ["flights-on-three-new", firstPass];
const onePartition: Place = ["flights-one-partition", pass];
const floor: Place = ["flights-floor", pass];
const redis: Place = ["flights-on-redis", pass];
const measured = "serverUsPerCall";

export function flightsBench(): ClusterBench {
  return {
    name: "flights",
    title: "The flights of npm start, on 3 nodes and on 1",
    ...atPlaces([warm, onePartition, cold, ["flights-on-one", pass], floor, redis]),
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
      { name: "flights", says: "processor time beside the floor", measured, of: warm, to: floor },
      target("the first pass, beside a warm one", cold, warm, 2),
    ],
  };
}

export function flightsAgainst(commit: string): ClusterBench {
  const pairs = [
    ["3 warm nodes", "flights", pass],
    ["1 warm node", "flights-on-one", pass],
    ["3 new nodes", "flights-new", firstPass],
  ] as const;
  const places: Place[] = [redis];
  const targets = [target("3 warm nodes, beside Redis", ["tree-flights", pass], redis, 4)];
  for (const [what, ending, load] of pairs) {
    const own: Place = [`tree-${ending}`, load];
    const other: Place = [`baseline-${ending}`, load];
    places.push(own, other);
    targets.push(target(`${what}, beside ${commit}`, own, other, 1));
  }
  const title = `The flights of npm start, beside ${commit}`;
  return { ...flightsBench(), title, ...atPlaces(places), targets };
}

function target(what: string, of: Place, to: Place, atMost: number): Target {
  return { name: "flights", says: `processor time of ${what}`, measured, of, to, atMost };
}
