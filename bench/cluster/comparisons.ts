/** The benches that compare this tree with a commit: `npm run bench -- --against COMMIT`. */
import { atPlaces, type ClusterBench, type Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";
import { callingTimersAgainst, composingAgainst } from "./composing-bench.ts";
import { copiesBench, copiesName } from "./copies-bench.ts";
import { everydayAgainst, everydayBench } from "./everyday/bench.ts";
import { flightsAgainst } from "./flights-bench.ts";
import { benchNameOf, scaleOutBench } from "./scale-out/bench.ts";
import { layoutNames } from "./scale-out/layouts.ts";
import { signInAgainst } from "./sign-in-bench.ts";
import { coldReadsAgainst, coldReadsName } from "./stored-keys/bench.ts";
import { taskStepsAgainst, taskStepsName } from "./task-benches.ts";

export const comparisons: Readonly<Record<string, (commit: string) => ClusterBench>> = {
  counters: (commit) => callsAgainst(commit, "counters", ""),
  sends: (commit) => callsAgainst(commit, "sends", "-sending"),
  replicated: (commit) => callsAgainst(commit, "replicated", "-replicated"),
  start: startAgainst,
  composing: composingAgainst,
  "calling-timers": callingTimersAgainst,
  flights: flightsAgainst,
  [everydayBench.name]: everydayAgainst,
  "sign-in": signInAgainst,
  [coldReadsName]: coldReadsAgainst,
  [copiesName]: copiesBench,
  [taskStepsName]: taskStepsAgainst,
  ...Object.fromEntries(
    layoutNames.map((layout) => [
      benchNameOf(layout),
      (commit: string) => scaleOutBench(layout, commit),
    ]),
  ),
};

/** These run if none is named. They use only what every release has. */
export const usualComparisons = ["counters", "sends", "replicated", "start"];

/** The workloads, by the ending of their subjects' names. */
const workloads = {
  "": "W1 on 1 node",
  "-sending": "Calls that send to another key, on 1 node",
  "-replicated": "W1 on 3 nodes",
};

function callsAgainst(commit: string, name: string, ending: keyof typeof workloads): ClusterBench {
  const [own, other] = [`tree${ending}`, `baseline${ending}`] as const;
  const targets = [closed(64), closed(256)].map(
    (load) =>
      ({
        name,
        says: `processor time per call, c = ${load.concurrency}, beside ${commit}`,
        measured: "serverUsPerCall",
        of: [own, load],
        to: [other, load],
        atMost: 1,
      }) satisfies Target,
  );
  return {
    name,
    title: `${workloads[ending]}, beside ${commit}`,
    ...atPlaces(targets.flatMap(({ of, to }) => [of, to])),
    references: [other],
    targets,
  };
}

function startAgainst(commit: string): ClusterBench {
  const firstSecond = closed(256, { ageMs: 0 });
  return {
    name: "start",
    title: `W1 on a new node, beside ${commit}`,
    loads: [firstSecond],
    subjects: ["tree", "baseline"],
    references: ["baseline"],
    targets: [
      {
        name: "start",
        says: `ms that a node is ready later than at ${commit}`,
        measured: "startMs",
        of: ["tree", firstSecond],
        less: ["baseline", firstSecond],
        atMost: 500,
      },
    ],
  };
}
