/**
 * Leaving for good. An owner with a disk keeps its seat while there is no node to take it (rule 26), so
 * the others must also forget a node that retires.
 */
import { nodeOf, type NodeId } from "../model/ids.ts";
import type { NodeParts } from "./node-parts.ts";

/** Well before a node that has lost its majority with the other would serve degraded. */
const lookMs = 20;

/** It leads nothing, and every node that should hold its copies does. */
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

/** A node that crashes instead may be back with its disk, and is not forgotten. */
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
