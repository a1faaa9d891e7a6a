/**
 * Helps a node to leave permanently (retire). A node with a disk stays in its replica sets as long
 * as no other node can replace it (rule 26 of `replication/README.md`). Leaving is therefore not
 * enough: the other nodes must also declare it permanently gone.
 */
import { nodeOf, type NodeId } from "../model/ids.ts";
import type { NodeParts } from "./node-parts.ts";

/**
 * How often to check whether a retiring node has left. It must then be declared permanently gone
 * quickly, before nodes that needed it for a majority start to serve without one.
 */
const lookMs = 20;

/**
 * Whether this node leads no partition, and its copies are on all the nodes that should hold them.
 */
export function isDispensable({ partitions, routes, peers, settings }: NodeParts): boolean {
  for (const [partition, { isNeeded, role, owners }] of partitions.held()) {
    if (!isNeeded) continue;
    if (role === "primary" || owners === undefined || owners.previous.length > 0) return false;
    const holders = owners.processes.filter((process) => peers.reachable(process)).map(nodeOf);
    const wanted = routes.ownersOf(partition);
    const onlyKeepsSeat = peers.selfDisk.state !== "none" && wanted.length < settings.replicas;
    if (!onlyKeepsSeat || !wanted.every((node) => holders.includes(node))) return false;
  }
  return true;
}

/**
 * Forgets a retiring node once it has left. If it crashes instead, it may return with its disk, and
 * is not forgotten.
 */
export function forgetOnceLeft(parts: NodeParts, node: NodeId): void {
  const { cluster, scheduler } = parts;
  const boot = cluster.members.get(node)?.boot;
  const look = (): void => {
    const member = cluster.members.get(node);
    if (member === undefined || member.boot !== boot) return;
    if (member.status === "left") cluster.forget(node);
    else if (member.status === "alive" || member.status === "suspect")
      scheduler.after(lookMs, look);
  };
  look();
}
