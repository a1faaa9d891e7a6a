/** The servers' processor time for a flight: on new nodes, on warm ones, and in Redis. */
import { atPlaces, type ClusterBench, type Place } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

const pass = closed(256, { callCount: 20_000 });
const warm: Place = ["flights-on-three", pass];
const cold: Place = ["flights-on-three-new", { ...pass, ageMs: 0 }];
const redis: Place = ["flights-on-redis", pass];
const measured = "serverUsPerCall";

export const flightsBench: ClusterBench = {
  name: "flights",
  title: "The flights of npm start, on 3 nodes and on 1",
  ...atPlaces([warm, cold, ["flights-on-one", pass], redis]),
  references: ["flights-on-redis"],
  warmUpLoad: closed(256),
  targets: [
    {
      name: "flights",
      says: "processor time of 3 warm nodes, beside Redis with 2 replicas",
      measured,
      of: warm,
      to: redis,
      atMost: 4,
    },
    {
      name: "flights",
      says: "processor time of the first pass, beside a warm one",
      measured,
      of: cold,
      to: warm,
      atMost: 2,
    },
  ],
};
