import type { NodeId, ProcessId } from "../model/ids.ts";

/**
 * This node's current view of other processes, based on links, membership and operator commands. It
 * may safely be wrong or stale, except that `provenDead` and `hasEnded` must never report a live
 * process. The driver calls `Replica.peersChanged` after any change.
 */
export interface Peers {
  /** Whether the process is linked in both directions and not suspected. */
  reachable(process: ProcessId): boolean;
  /**
   * Whether the process seems to have failed, which justifies an election (rule 6). Any of these is
   * enough:
   * - An attempt to reconnect was refused, or went unanswered for 250 ms.
   * - Membership lists it as dead, left or gone.
   * - It is suspected of failure, and its data channel has been silent for 2 s.
   * - Its node has since restarted.
   */
  lost(process: ProcessId): boolean;
  /**
   * Whether the process is certainly dead: a newer process of the same node has connected, or an
   * operator declared it gone. Suspicion is never proof (rule 8).
   */
  provenDead(process: ProcessId): boolean;
  /**
   * Whether the process has stopped serving: it is proven dead, has said goodbye, or no longer listens
   * at its address. Only leases rely on this (rule 37).
   */
  hasEnded(process: ProcessId): boolean;
  /**
   * The process that now runs on the node, if it is reachable. For the local node, that is this
   * process.
   */
  presentOf(node: NodeId): ProcessId | undefined;
  /** Whether membership lists the node as dead, left or gone. This is a belief, not a proof. */
  holdsDead(node: NodeId): boolean;
  /** Whether the node has announced that it is leaving the cluster. */
  isLeaving(node: NodeId): boolean;
  /** Whether the process is configured to persist its copies on disk. */
  keepsDisk(process: ProcessId): boolean;
  /** Whether the process has a disk and can currently write to it. */
  writesDisk(process: ProcessId): boolean;
  /** What became of the disk of a proven dead process. */
  diskOf(dead: ProcessId): DiskFate;
}

/**
 * What became of a dead process's disk. A successor that has the disk votes in its place (rule 25).
 */
export type DiskFate =
  /** The linked process `by` read the dead process's disk when it started. */
  | { readonly type: "kept"; readonly by: ProcessId }
  /** The node has restarted without its disk, so anything that only this disk held is lost. */
  | { readonly type: "lost" }
  /** There is no disk to wait for: the dead process had none, or an operator has given it up. */
  | { readonly type: "gone" };
