/** What the proofs of `functions/shipments.ts` share: three real nodes, a client, load and kills. */
import { connect, type Client } from "latticework/client";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { Plant } from "../support/plant.ts";
import { RealCluster, smokeCluster } from "../support/real-cluster.ts";
import type { Functions } from "./functions/shipments.ts";
import type { Proof, ProofOptions, Verdict } from "./proof.ts";

export interface Shipping extends ProofOptions {
  readonly cluster: RealCluster;
  readonly client: Client<Functions>;
}

interface ShippingProof {
  readonly control: string;
  readonly fault: Parameters<Plant["change"]>;
  readonly proxied?: boolean;
  readonly run: (shipping: Shipping) => Promise<Omit<Verdict, "records">>;
}

export function shippingProof({ control, fault, proxied = false, run }: ShippingProof): Proof {
  return {
    control,
    async run(options) {
      const plant = options.control ? Plant.create() : undefined;
      plant?.change(...fault);
      const cluster = await RealCluster.start({
        ...{ nodes: 3, functionsFile: "test/proof/functions/shipments.ts", proxied },
        ...(options.smoke && smokeCluster),
        root: plant?.root,
      });
      try {
        await cluster.balanced();
        await using client = await connect<Functions>({ nodes: cluster.addresses });
        return { ...(await run({ ...options, cluster, client })), records: [] };
      } finally {
        await cluster.close();
        plant?.remove();
      }
    },
  };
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
