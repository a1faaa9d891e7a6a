/** Before a new cluster is filled from a copy, it shuts out the cluster that the copy came from. */
import { isNotFound } from "../operate/older-node.ts";
import { Patience, type Cluster } from "./cluster.ts";

/**
 * Starts a new generation, which shuts out the nodes of the cluster that a copy came from. Does
 * nothing on nodes before version 0.3.0.
 */
export async function beginGeneration(cluster: Cluster): Promise<void> {
  const patience = new Patience(cluster);
  for (;;) {
    try {
      await cluster.next().post("generation");
      return;
    } catch (error) {
      if (isNotFound(error)) return;
      await patience.after(error);
    }
  }
}
