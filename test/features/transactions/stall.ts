/** Stops transactions in the middle of their commit, for as long as the given processes live. */
import type { Coordinator } from "../../../src/features/transactions/coordinator.ts";
import { noop } from "../../../src/model/empty.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { Step } from "../../../src/wire/step-messages.ts";

export const coordinatorOf = ({ parts }: LatticeNode) => parts.hooks.transactor as Coordinator;

/** Passes each step that a node sends to `meet`, which may send it now, later or never. Returns what ends that. */
export function intercept(node: LatticeNode, meet: (step: Step, send: () => void) => void) {
  const { queue } = coordinatorOf(node).commitment;
  const send = queue.send.bind(queue);
  queue.send = (to, step) => meet(step, () => send(to, step));
  return () => void (queue.send = send);
}

/** The keys with an intent that a node leads. */
export function keysWithIntents(node: LatticeNode): string[] {
  return coordinatorOf(node)
    .commitment.shares.all.filter(({ isStored }) => isStored)
    .flatMap(({ places }) => places.map(({ line }) => line.key.name));
}

/** Resolves once the transaction of `call` has stopped after the given step. */
export function stall(
  nodes: readonly LatticeNode[],
  after: "prepared" | "decided",
  call: () => Promise<unknown>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const last = after === "decided" ? "apply" : "prepared";
    for (const node of nodes) {
      intercept(node, (step, send) => (step.type === last ? resolve() : send()));
      if (after === "prepared") continue;
      const { commitment } = coordinatorOf(node);
      coordinatorOf(node).verdictOn = () => Promise.resolve("open");
      commitment.decisions.sweep = noop;
    }
    call().then(() => reject(new Error("the transaction needed no intent")), reject);
  });
}
