/** What the proofs of `functions.ts` share: load and kills. */
import { patienceMs } from "../../../../scripts/cluster/patience.ts";
import { until } from "../../../../scripts/cluster/until.ts";
import { clusterProof, type ClusterProof, type Stage } from "../cluster-proof.ts";
import type { Functions } from "./functions.ts";
import type { Proof } from "../../proof.ts";

export type Shipping = Stage<Functions>;

export function shippingProof(proof: ClusterProof<Functions>): Proof {
  return clusterProof("test/proof/support/shipments/functions.ts", proof);
}

/** Does something for 0 … count − 1, 256 at a time. */
export async function forEach(count: number, act: (n: number) => Promise<unknown>): Promise<void> {
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < count) await act(next++);
  };
  await Promise.all(Array.from({ length: 256 }, work));
}

/** Resolves when the node is back, and everything has its copies. */
export async function killAndRestart({ cluster, say }: Shipping, index: number): Promise<void> {
  const victim = cluster.nodes[index % cluster.nodes.length]!;
  await victim.kill();
  await cluster.restart(index % cluster.nodes.length);
  await until("no partition is under-replicated", patienceMs, () => cluster.isWhole());
  say(`${victim.id} was killed, and has its copies again`);
}
