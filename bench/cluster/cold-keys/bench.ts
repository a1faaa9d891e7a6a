/** Compares a node with `coldKeys` to one without. The other files in this folder add more targets. */
import type { ClusterBench } from "../../lib/cluster-bench.ts";
import { closed } from "../../lib/load.ts";

const load = closed(256);

/** The share of their usual rate that calls to hot keys must keep. */
export const hotShareMin = 0.95;

export const coldKeysBench: ClusterBench = {
  name: "cold-keys",
  title: "With and without coldKeys, 1 node with a data folder",
  subjects: ["one-with-cold-keys", "one-logged"],
  references: ["one-logged"],
  loads: [load],
  targets: [
    {
      name: "cold-keys",
      says: "calls/s while all keys fit in memory, beside a node without the option",
      measured: "callsPerS",
      of: ["one-with-cold-keys", load],
      to: ["one-logged", load],
      atLeast: hotShareMin,
    },
  ],
};
