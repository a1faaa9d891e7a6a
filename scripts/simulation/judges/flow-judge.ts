/** C34 and C35: compares what the consumers of `flow-functions.ts` took with what was made for them. */
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { History } from "../history.ts";
import { producerKeys, type flowFunctions } from "../workload/flow-functions.ts";
import type { Violations } from "./invariants.ts";

const targets = [
  ["consumer", "main", ["send", "event"]],
  ["consumer", "stuck", ["event"]],
  ["forkingConsumer", "main", ["send"]],
] as const;

interface FlowSetting extends Pick<History, "wasDegraded" | "endCount"> {
  /** Names the judged cluster in the details of a violation. */
  readonly where: string;
}

/** @param nodes all nodes of a cluster that is at rest */
export async function judgeFlow(
  nodes: readonly LatticeNode[],
  { wasDegraded, endCount, where }: FlowSetting,
  violations: Violations,
): Promise<void> {
  const node = nodes[0]!;
  const failed = nodes.flatMap((each) => each.failedSends({ function: "producer", limit: 1_000 }));
  for (const [functionName, key, ways] of targets) {
    // A fork may repeat calls, and what it took is lost if its process ends.
    const mayHaveForked = functionName === "forkingConsumer" && wasDegraded;
    if (mayHaveForked && endCount > 0) continue;
    const target = `${functionName}/${key}`;
    const consumer = node.get<typeof flowFunctions.consumer>(functionName, key);
    const late = mayHaveForked ? [] : await consumer.late();
    violations.check("C34", late.length === 0, () => `${where}, ${target} took ${late.join(", ")}`);
    for (const from of producerKeys) {
      const sender = `producer/${from}`;
      const made = await node.get<typeof flowFunctions.producer>("producer", from).made();
      let excess = failed.filter((send) => send.sender === sender && send.target === target).length;
      for (const way of ways) excess += (await consumer.taken(`${from} ${way}`)) - made[way];
      violations.check("C35", mayHaveForked ? excess >= 0 : excess === 0, () => {
        const amount = `${Math.abs(excess)} ${excess < 0 ? "fewer" : "more"}`;
        return `${where}, ${target} took or refused ${amount} than ${sender} made`;
      });
    }
  }
}
