/** What members tell each other on the control channel. SWIM (Das et al. 2002) and Lifeguard (Dadgar et al. 2018). */
import type { BootId, NodeId } from "../model/ids.ts";
import type { HybridTime } from "../model/time.ts";

/**
 * `dead`: a belief, which the member can refute. `left`: announced by the member itself. `gone`: an
 * operator has declared that this process will not return, and it must not.
 */
export type MemberStatus = "alive" | "suspect" | "dead" | "left" | "gone";

/** What a node says of itself in its hello; constant for one boot. */
export interface MemberIdentity {
  readonly id: NodeId;
  readonly boot: BootId;
  /** Where others can dial it. */
  readonly address: string;
  readonly zone: string;
  /** A multiple of 0.1, at least 0.1. */
  readonly weight: number;
}

/** One statement about one member; the unit of gossip. */
export interface MemberUpdate extends MemberIdentity {
  /**
   * With `boot` it is the incarnation: raised only by the member itself, when it refutes what others
   * say or announces a change.
   */
  readonly refutations: number;
  readonly status: MemberStatus;
  /** Announced by the member itself before it leaves: it takes no more partitions. */
  readonly leaving: boolean;
  /** Recent restarts without having left in order, 0 … 15, as announced by itself. */
  readonly restarts: number;
  /** Announced by the member itself after too many restarts: it takes no partitions for now. */
  readonly damped: boolean;
  /** Who made the statement; a suspicion by another node counts as confirmation. */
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
      /** The sender's clock when it answered; 0: a relayed answer. */
      readonly clock: HybridTime;
      /** That clock shows the time of a cluster, not just that of a wall clock at the start. */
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
  /** Push/pull, first step: a digest of the table. Equal digests end it. */
  | { readonly type: "digest"; readonly digest: number; readonly reply: boolean }
  /** Push/pull: members that the sender knows, at most 512 a message. */
  | { readonly type: "state"; readonly members: readonly MemberUpdate[]; readonly reply: boolean }
  /**
   * Hard evidence: the sender lost its link to this boot of `node`, and a re-dial was refused or
   * answered by another process.
   */
  | { readonly type: "link-lost"; readonly node: NodeId; readonly boot: BootId };
