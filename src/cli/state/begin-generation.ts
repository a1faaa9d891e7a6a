/**
 * Gives a cluster a new identity (generation) before data from another cluster is loaded, so that
 * none of its nodes gives way to that other cluster.
 */
import { Patience, type Cluster } from "./cluster.ts";

/**
 * Gives the cluster a new identity (generation), so that it never gives way to the cluster whose
 * data is being copied into it.
 */
export async function beginGeneration(cluster: Cluster): Promise<void> {
  const patience = new Patience(cluster);
  for (;;) {
    try {
      await cluster.next().post("generation");
      return;
    } catch (error) {
      await patience.after(error);
    }
  }
}
