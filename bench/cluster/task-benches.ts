/** How fast tasks are listed, and how their steps compare with those of an earlier commit. */
import type { ClusterBench, Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";

export const taskStepsName = "task-steps";

/** Each operation is the status of the tasks that are listed. */
const listings = ["failed", "waiting"].map((operation) =>
  closed(1, { operation, keys: 100_000, timeFactor: 5, countsEveryCall: true, timesBlocks: true }),
);

export const taskListBench: ClusterBench = {
  name: "task-list",
  title: "A page of 20 tasks, where 20 have failed and every key has one that sleeps, 1 node",
  subjects: ["latticework-listing"],
  references: [],
  loads: listings,
  warmUpLoads: [closed(64, { operation: "failed" })],
  targets: listings.map((load) => ({
    name: "task-list",
    says: `ms of the event loop's longest block while ${load.operation!} tasks are listed`,
    measured: "longestBlockMs",
    of: ["latticework-listing", load],
    atMost: 50,
  })),
};

export function taskStepsAgainst(commit: string): ClusterBench {
  const load = closed(256, { callCount: 10_240 });
  const pairs = [
    ["1 node", "tree-stepping", "baseline-stepping"],
    ["3 nodes", "tree-replicated-stepping", "baseline-replicated-stepping"],
  ] as const;
  return {
    name: taskStepsName,
    title: `Steps of tasks that have 20 each, beside ${commit}`,
    subjects: pairs.flatMap(([, own, other]) => [own, other]),
    references: [],
    loads: [load],
    targets: pairs.map(([name, own, other]): Target => ({
      name,
      says: `steps/s beside ${commit}`,
      measured: "callsPerS",
      of: [own, load],
      to: [other, load],
      atLeast: 1,
    })),
  };
}
