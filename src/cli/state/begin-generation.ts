/**
 * Starts a new cluster generation before copied data is loaded, which keeps out the nodes of the
 * original cluster.
 */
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
