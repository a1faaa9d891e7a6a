/**
 * The processor time of all nodes for one call, beside that of a plain call on one node. Unlike a rate,
 * it does not depend on how many cores the nodes share.
 */
import type { ClusterBench, Target } from "../lib/cluster-bench.ts";
import { closed } from "../lib/load.ts";
import type { SubjectName } from "../lib/subjects.ts";

export const copiesName = "copies";

const loadOf = (operation: string) => closed(256, { operation });
const plain = loadOf("increment");
const large = loadOf("100 KB");
const aims = [
  { load: plain, says: "a plain call", atMost: 4 },
  { load: loadOf("ask"), says: "a handler that awaits another", atMost: 12 },
  { load: loadOf("send"), says: "a handler that sends a call", atMost: 12 },
  { load: loadOf("emit"), says: "an event that reaches a follower", atMost: 12 },
];

/** @param commit one to be measured beside this tree */
export function copiesBench(commit?: string): ClusterBench {
  const own = ["three-nodes", "three-nodes-128"] as const;
  const earlier = commit === undefined ? [] : (["three-nodes-baseline"] as const);
  const alone: SubjectName[] =
    commit === undefined ? ["one-node"] : ["one-node", "one-node-baseline"];
  const targets = [...own, ...earlier].flatMap((subject) =>
    aims.map(({ load, says, atMost }): Target => ({
      name: subject,
      says: `${says}, beside a plain call on one node`,
      atMost,
      measured: "serverUsPerCall",
      of: [subject, load],
      to: ["one-node", plain],
    })),
  );
  return {
    name: copiesName,
    title: `Processor time on 3 nodes and on 1${commit === undefined ? "" : `; baseline: ${commit}`}`,
    subjects: [...own, ...earlier, ...alone],
    references: earlier,
    loads: [...aims.map(({ load }) => load), large],
    smokeLoads: [plain, loadOf("send")],
    targets: [...targets, ...(commit === undefined ? [] : changes())],
  };
}

function changes(): readonly Target[] {
  const [measured, atMost] = ["serverUsPerCall", 1] as const;
  const start = (subject: SubjectName): Target => ({
    name: subject,
    says: "a start, beside the baseline's",
    measured: "startCpuMs",
    of: [subject, plain],
    to: ["three-nodes-baseline", plain],
    atMost: 0.5,
  });
  return [
    start("three-nodes"),
    start("three-nodes-128"),
    {
      name: "one-node",
      says: "a plain call, beside the baseline's",
      measured,
      atMost,
      of: ["one-node", plain],
      to: ["one-node-baseline", plain],
    },
    {
      name: "three-nodes",
      says: "a call on 100 KB, beside the baseline's",
      measured,
      atMost,
      of: ["three-nodes", large],
      to: ["three-nodes-baseline", large],
    },
  ];
}
