/** C34 and C35: compares what the consumers of `flow-functions.ts` took with what was made for them. */
import type { Shape } from "../../../src/definition/kinds.ts";
import type { EntityName } from "../../../src/model/ids.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { Entity } from "../../../src/state/entity.ts";
import type { History } from "../history.ts";
import { flowFunctions, producerKeys } from "../workload/flow-functions.ts";
import { committedEntity } from "./committed-entity.ts";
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
export function judgeFlow(
  nodes: readonly LatticeNode[],
  { wasDegraded, endCount, where }: FlowSetting,
  violations: Violations,
): void {
  const failed = nodes.flatMap((each) => each.failedSends({ function: "producer", limit: 1_000 }));
  for (const [functionName, key, ways] of targets) {
    // A fork may repeat calls, and what it took is lost if its process ends.
    const mayHaveForked = functionName === "forkingConsumer" && wasDegraded;
    if (mayHaveForked && endCount > 0) continue;
    const target = `${functionName}/${key}`;
    const { taken, late } = stateOf(nodes, target, flowFunctions.consumer.state);
    const isInOrder = mayHaveForked || late.length === 0;
    violations.check("C34", isInOrder, () => `${where}, ${target} took ${late.join(", ")}`);
    for (const from of producerKeys) {
      const sender = `producer/${from}`;
      const made = stateOf(nodes, sender, flowFunctions.producer.state);
      let excess = failed.filter((send) => send.sender === sender && send.target === target).length;
      for (const way of ways) excess += (taken[`${from} ${way}`] ?? 0) - made[way];
      violations.check("C35", mayHaveForked ? excess >= 0 : excess === 0, () => {
        const amount = `${Math.abs(excess)} ${excess < 0 ? "fewer" : "more"}`;
        return `${where}, ${target} took or refused ${amount} than ${sender} made`;
      });
    }
  }
}

function stateOf<S extends Shape>(nodes: readonly LatticeNode[], name: EntityName, shape: S) {
  return plainOf(committedEntity(nodes, name) ?? Entity.create(name), shape);
}
