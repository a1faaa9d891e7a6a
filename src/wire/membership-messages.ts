/**
 * The membership messages that nodes exchange on the control channel, based on SWIM (Das et al.
 * 2002) and Lifeguard (Dadgar et al. 2018).
 */
import type { BootId, NodeId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";

/**
 * A cluster member's status. `dead`: presumed to have failed, which the member can refute. `left`:
 * the member itself announced its departure. `gone`: an operator has declared this process
 * permanently lost, and it is not allowed to rejoin.
 */
export type MemberStatus = "alive" | "suspect" | "dead" | "left" | "gone";

/**
 * The identity that a node sends in its `hello` message. It is constant until the node restarts.
 */
export interface MemberIdentity {
  readonly id: NodeId;
  readonly boot: BootId;
  /** The address at which other nodes can dial this member. */
  readonly address: string;
  readonly zone: string;
  /** The member's relative share of the partitions: a multiple of 0.1, at least 0.1. */
  readonly weight: number;
}

/** A report of one member's status, spread by gossip. */
export interface MemberUpdate extends MemberIdentity {
  /**
   * A counter that the member raises to refute a report of its failure or to announce a change.
   * Together with `boot`, which rises on each restart, it forms the incarnation number of the SWIM
   * protocol.
   */
  readonly refutations: number;
  readonly status: MemberStatus;
  /** Whether the member has announced that it is leaving, and so takes no more partitions. */
  readonly leaving: boolean;
  /** How often the member has recently restarted without a graceful shutdown, 0 … 15. */
  readonly restarts: number;
  /** Whether the member takes no partitions for now, because it has restarted too often. */
  readonly damped: boolean;
  /**
   * The node that this membership update originates from. A suspected failure counts as confirmed
   * when a second node reports it too.
   */
  readonly from: NodeId;
}

export type MembershipMessage =
  | {
      readonly type: "ping";
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  | {
      readonly type: "ack";
      readonly sequence: number;
      /** The sender's clock time when it answered the probe, or 0 if the answer was relayed. */
      readonly clock: HybridTime;
      /** Whether the sender's clock shows a cluster's time, rather than just its own wall clock. */
      readonly clockSynchronized: boolean;
      readonly updates: readonly MemberUpdate[];
    }
  | {
      readonly type: "ping-request";
      readonly sequence: number;
      readonly target: NodeId;
      readonly updates: readonly MemberUpdate[];
    }
  | { readonly type: "nack"; readonly sequence: number }
  | { readonly type: "gossip"; readonly updates: readonly MemberUpdate[] }
  /** Starts a push/pull comparison of member tables. If the digests are equal, nothing follows. */
  | { readonly type: "digest"; readonly digest: number; readonly reply: boolean }
  /** A part of the sender's member table, with at most 512 members, in a push/pull comparison. */
  | { readonly type: "state"; readonly members: readonly MemberUpdate[]; readonly reply: boolean }
  /**
   * Reports hard evidence that the process identified by `node` and `boot` has crashed: the sender
   * lost its link to it, and reconnecting was refused or reached a different process.
   */
  | { readonly type: "link-lost"; readonly node: NodeId; readonly boot: BootId };
