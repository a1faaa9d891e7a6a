/** One node beside one server of each system that users might choose instead. */
import type { ClusterBench } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

export const inMemory: ClusterBench = {
  name: "in-memory",
  title: "W1 on one server that keeps nothing on disk",
  subjects: ["latticework", "redis", "moleculer", "latticework-by-undici", "redis-function"],
  references: ["redis", "moleculer", "redis-function"],
  loads: [closed(1), closed(256)],
};

/** `workerd` keeps several files open for each key, so the usual number of keys would be too many. */
const keys = 1_000;

export const onDisk: ClusterBench = {
  name: "on-disk",
  title: "W1 on one server that syncs its disk before it answers",
  subjects: [
    "one-durable",
    "one-durable-by-undici",
    "restate",
    "durable-objects",
    "redis-function-durable",
  ],
  references: ["restate", "durable-objects", "redis-function-durable"],
  loads: [closed(1, { keys }), closed(256, { keys, countsEveryCall: true })],
  warmUpLoads: [closed(256, { keys })],
  sharesCores: true,
};

export const durableSteps: ClusterBench = {
  name: "durable-steps",
  title: "Steps of tasks that have 20 each, on one server that syncs every step",
  subjects: ["one-durable-stepping", "restate-stepping"],
  references: ["restate-stepping"],
  loads: [closed(1, { callCount: 200 }), closed(256, { callCount: 5_120 })],
  sharesCores: true,
};
