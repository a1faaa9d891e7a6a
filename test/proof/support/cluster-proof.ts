/** A proof on three real nodes with a client, whose control is a fault in the code of the nodes. */
import { connect, type Client } from "latticework/client";
import { Plant } from "../../support/plant.ts";
import { RealCluster, smokeCluster } from "../../support/real-cluster.ts";
import type { Proof, ProofOptions, Verdict } from "../proof.ts";

export interface Stage<F> extends ProofOptions {
  readonly cluster: RealCluster;
  readonly client: Client<F>;
}

export interface ClusterProof<F> {
  readonly control: string;
  readonly fault: Parameters<Plant["change"]>;
  readonly proxied?: boolean;
  /** More options of `npm run node`. */
  readonly nodeArgs?: readonly string[];
  readonly run: (stage: Stage<F>) => Promise<Omit<Verdict, "records">>;
}

export function clusterProof<F>(
  functionsFile: string,
  { control, fault, proxied = false, nodeArgs = [], run }: ClusterProof<F>,
): Proof {
  return {
    control,
    async run(options) {
      const plant = options.control ? Plant.create() : undefined;
      plant?.change(...fault);
      const cluster = await RealCluster.start({
        nodes: 3,
        functionsFile,
        proxied,
        nodeArgs: () => nodeArgs,
        ...(options.smoke && smokeCluster),
        root: plant?.root,
      });
      try {
        await cluster.balanced();
        await using client = await connect<F>({ nodes: cluster.addresses });
        return { ...(await run({ ...options, cluster, client })), records: [] };
      } finally {
        await cluster.close();
        plant?.remove();
      }
    },
  };
}
