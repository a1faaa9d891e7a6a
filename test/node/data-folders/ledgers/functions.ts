/** The sample of two open transactions: one has committed, and the other has only its intent. */
import type { Handle } from "latticework";
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import type { LatticeNode } from "../../../../src/node/lattice-node.ts";
import { stall } from "../../../features/transactions/stall.ts";
import { payment, wallet } from "../../../features/transactions/wallets.ts";

export const functionsThat = () => ({ wallet });

const keys = ["{a}1", "{b}1", "{a}2", "{b}2"] as const;
const walletAt = (node: LatticeNode, key: string) => node.get<typeof wallet>("wallet", key);

export const balancesIn = (get: (key: string) => Handle<typeof wallet>) =>
  Promise.all(keys.map((key) => get(key).with({ timeoutMs: patienceMs }).balance()));

export const balancesAt = (node: LatticeNode) => balancesIn((key) => walletAt(node, key));

export async function fill(nodes: readonly LatticeNode[]): Promise<void> {
  const pay = (from: string, to: string) => walletAt(nodes[0]!, from).atomically(payment(from, to));
  await stall(nodes, "decided", () => pay(keys[0], keys[1]));
  await stall(nodes, "prepared", () => pay(keys[2], keys[3]));
}
