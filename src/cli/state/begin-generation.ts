/**
 * Gives a cluster a new identity (generation) before data from another cluster is loaded, so that
 * none of its nodes gives way to that other cluster.
 */
import { patiently, type Cluster } from "./cluster.ts";

export async function beginGeneration(cluster: Cluster): Promise<void> {
  await patiently(cluster, () => cluster.next().post("generation"));
}

/**
 * Begins a generation whose background work is paused. Returns false, and changes nothing, if the
 * cluster has keys and is not paused.
 * @param query may have the time `at` which expiry stands still, or ask for a `dry-run`
 */
export async function pauseCluster(
  cluster: Cluster,
  query: Readonly<Record<string, string>>,
): Promise<boolean> {
  const page = `pause?${new URLSearchParams(query).toString()}`;
  const ask = () => cluster.next().send<{ readonly isPaused: boolean }>(page, "");
  return (await patiently(cluster, ask)).isPaused;
}
