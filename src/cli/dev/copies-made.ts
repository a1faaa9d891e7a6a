/**
 * Waits until the cluster of `latticework dev` is fully replicated, because the user may kill a
 * node as soon as the cluster is reported ready.
 */
import { setTimeout as pause } from "node:timers/promises";
import type { NodeStatus } from "latticework/node";

/**
 * The longest wait for full replication. A limit is needed because, under load, some replica always
 * lags a little.
 */
export const copiesWaitMsMax = 15_000;
const lookMs = 50;

/**
 * Whether all partitions have all their copies. `unled` means that some had no primary throughout
 * the wait. One look cannot tell, because a partition has none while it is handed to a new node.
 */
export type Copies = "whole" | "lacking" | "unled";

export interface WatchedNodes {
  /** The status of each serving node, or `undefined` for a node that has just ended. */
  statuses(): Promise<readonly (NodeStatus | undefined)[]>;
  /** Whether `dev` runs the node at this address. */
  isOwn(address: string): boolean;
}

/** Waits until every partition has all its copies, no node is left, or the time is up. */
export async function copiesMade(nodes: WatchedNodes, waitMs = copiesWaitMsMax): Promise<Copies> {
  const ending = new AbortController();
  const timeUp = pause(waitMs, undefined, { signal: ending.signal }).catch(() => undefined);
  let copies: Copies = "lacking";
  const everLed = new Set<number>();
  while (copies !== "whole") {
    // A node that is stuck in a handler never answers.
    const statuses = await Promise.race([timeUp, pause(lookMs).then(() => nodes.statuses())]);
    if (statuses === undefined || statuses.length === 0) break;
    copies = copiesOf(statuses, nodes, everLed);
  }
  ending.abort();
  return copies;
}

/** @param everLed collects the partitions that have been seen with a primary */
function copiesOf(
  all: readonly (NodeStatus | undefined)[],
  nodes: WatchedNodes,
  everLed: Set<number>,
): Copies {
  if (!all.every((status) => status !== undefined)) return "lacking";
  const led = new Set(all.flatMap(({ primaries }) => primaries.map(({ partition }) => partition)));
  for (const partition of led) everLed.add(partition);
  // Nodes that others have started lead partitions too, and cannot be asked here.
  const hasOthers = all.some(({ members }) =>
    members.some(({ address, status }) => status === "alive" && !nodes.isOwn(address)),
  );
  const { partitionCount } = all[0]!;
  if (!hasOthers && led.size < partitionCount) {
    return everLed.size < partitionCount ? "unled" : "lacking";
  }
  const isWhole = all.every(({ node, members, copies, underReplicated }) => {
    const own = members.filter(({ address, status }) => status === "alive" && nodes.isOwn(address));
    const hasShare = copies > 0 || own.some(({ id, resting }) => id === node && resting);
    return own.length === all.length && hasShare && underReplicated.length === 0;
  });
  return isWhole ? "whole" : "lacking";
}
