/** Stops transactions in the middle of their commit, for as long as the given processes live. */
import type { Coordinator } from "../../../src/features/transactions/coordinator.ts";
import { transactionsFeature } from "../../../src/features/transactions/feature.ts";
import { noop } from "../../../src/model/empty.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";

/** Resolves once the transaction of `call` has stopped after the given step. */
export function stall(
  nodes: readonly LatticeNode[],
  after: "prepared" | "decided",
  call: () => Promise<unknown>,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const stop = (): Promise<never> => {
      resolve();
      return new Promise(noop);
    };
    for (const { parts } of nodes) {
      const { branches, decisions } = parts.feature(transactionsFeature)!.transactor as Coordinator;
      const prepare = branches.prepare.bind(branches);
      if (after === "decided") decisions.deliver = stop;
      else branches.prepare = (preparation) => prepare(preparation).then(stop);
    }
    call().then(() => reject(new Error("the transaction needed no intent")), reject);
  });
}
