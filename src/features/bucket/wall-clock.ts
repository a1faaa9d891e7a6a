/**
 * The wall clock of a cluster: the median of its machines' clocks, so that one wrong clock does not
 * count. Cluster time cannot date instants, because it stands still while machines are suspended.
 */
import type { NodeId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";

/** Asks a node what its machine's clock shows. */
export const wallRequest: RequestName<null, number> = "(bucket-wall)";

const timeoutMs = 2_000;

/**
 * Returns how far the wall clock is ahead of cluster time, and never rejects. Cluster time breaks a
 * tie, and stands in for a node that does not answer.
 */
export async function measureWall(runtime: Runtime): Promise<number> {
  const { requests, platform, clusterNow } = runtime;
  const askedAt = clusterNow();
  const ownMs = platform.clock.wallNow() - askedAt;
  const ask = async (node: NodeId): Promise<number> => {
    const wall = await requests.ask(node, wallRequest, null, { timeoutMs });
    // A difference that the round trip can explain is none.
    return Math.min(Math.max(ownMs, wall - clusterNow()), wall + 1 - askedAt);
  };
  const others = await Promise.all(requests.peers.map((node) => ask(node).catch(() => 0)));
  const votes = [ownMs, ...others, ...(others.length % 2 === 1 ? [0] : [])];
  return votes.sort((a, b) => a - b)[votes.length >> 1]!;
}

export async function wallNowOf(runtime: Runtime): Promise<number> {
  return Math.floor((await measureWall(runtime)) + runtime.clusterNow());
}
