/**
 * The events of a node: plain data that can be printed, sent and compared. These types are public,
 * so they use no internal type. `status.ts` describes the node's current state; events report
 * changes to it.
 */
import type { ErrorCode } from "../../model/error.ts";

/**
 * Something that happened, as one node saw it: another node may see it later, or never.
 * Distinguished by `type`; later versions may add types, so a `switch` should ignore unknown ones.
 * `at` is the node's wall clock in milliseconds since the epoch: display it, but do not order
 * events by it.
 */
export type NodeEvent =
  /**
   * A node has joined: it is new, has returned after leaving, or has restarted. Each restart raises
   * its `boot` number.
   */
  | {
      readonly type: "member.joined";
      readonly at: number;
      readonly node: string;
      readonly boot: number;
      readonly address: string;
    }
  /**
   * A member does not answer and is suspected of having failed. No data is moved on suspicion
   * alone.
   */
  | { readonly type: "member.suspected"; readonly at: number; readonly node: string }
  /**
   * A member that was suspected or declared dead has proved to be alive, without having restarted.
   */
  | {
      readonly type: "member.refuted";
      readonly at: number;
      readonly node: string;
      readonly was: "suspect" | "dead";
    }
  | { readonly type: "member.dead"; readonly at: number; readonly node: string }
  /**
   * A member, possibly this node, is handing over its partitions in order to leave. A node that
   * leaves without a handover causes only `member.left`.
   */
  | { readonly type: "member.leaving"; readonly at: number; readonly node: string }
  /**
   * A member, possibly this node, has crashed `restarts` times in a row. It gets no partitions for
   * a while, unless there are too few other nodes for all copies.
   */
  | {
      readonly type: "member.resting";
      readonly at: number;
      readonly node: string;
      readonly restarts: number;
    }
  /** A member that kept crashing has stayed up long enough to get partitions again. */
  | { readonly type: "member.rested"; readonly at: number; readonly node: string }
  | { readonly type: "member.left"; readonly at: number; readonly node: string }
  /**
   * An operator has declared that the member's process, identified by `boot`, will never return.
   */
  | {
      readonly type: "member.forgotten";
      readonly at: number;
      readonly node: string;
      readonly boot: number;
    }
  /**
   * Another node reported that this node has failed or may have, and this node has refuted it.
   * Either this node is stalling, or a network path is bad.
   */
  | { readonly type: "node.accused"; readonly at: number; readonly accuser: string }
  /** A second process tried to join with the id of a running node, and was refused. */
  | {
      readonly type: "node.duplicate";
      readonly at: number;
      readonly node: string;
      /** The address that the duplicate process advertises. */
      readonly address: string;
      readonly message: string;
    }
  /** A new placement: which nodes should own which partitions. */
  | {
      readonly type: "placement.changed";
      readonly at: number;
      readonly tableId: number;
      readonly memberCount: number;
      /**
       * The number of partitions whose owners or preferred primary differ from the previous
       * placement.
       */
      readonly movedCount: number;
    }
  /**
   * This process has become primary of the partition, backed by a majority of its owners. Term 1
   * means that the cluster has just been created.
   */
  | {
      readonly type: "primary.began";
      readonly at: number;
      readonly partition: number;
      readonly term: number;
    }
  | {
      readonly type: "primary.ended";
      readonly at: number;
      readonly partition: number;
      readonly term: number;
    }
  /**
   * A partition that this process leads has new owners. Each is written as `node#boot`, where
   * `boot` identifies one run of that node.
   */
  | {
      readonly type: "owners.changed";
      readonly at: number;
      readonly partition: number;
      readonly owners: readonly string[];
      readonly added: readonly string[];
      readonly removed: readonly string[];
    }
  /**
   * `partitionCount` partitions led by this node have lacked an up-to-date copy for two seconds.
   * Sent when the number changes, at most twice a second.
   */
  | {
      readonly type: "underReplicated.changed";
      readonly at: number;
      readonly partitionCount: number;
    }
  /** This process serves the partition without a majority of its owners. */
  | { readonly type: "degraded.began"; readonly at: number; readonly partition: number }
  | { readonly type: "degraded.ended"; readonly at: number; readonly partition: number }
  /** Changes that this process made without a majority have been merged. */
  | {
      readonly type: "fork.merged";
      readonly at: number;
      readonly partition: number;
      readonly commitCount: number;
    }
  /**
   * While cut off from the majority, `node` changed entities that the rest of the cluster had
   * deleted, and whose tombstones are now gone. These changes are dropped. Emitted by the
   * partition's primary.
   */
  | {
      readonly type: "fork.refused";
      readonly at: number;
      readonly partition: number;
      readonly node: string;
      /** The `function/key` of each dropped change, in order. */
      readonly entities: readonly string[];
    }
  /**
   * Both sides of a split changed the same value, and the merge keeps only one of the changes.
   * Emitted by the partition's primary.
   */
  | {
      readonly type: "fork.conflict";
      readonly at: number;
      readonly partition: number;
      /** The node that served without a majority. */
      readonly node: string;
      /** The key, as `function/key`. */
      readonly entity: string;
      /** The name of the field, or `*` if one side deleted the key. */
      readonly field: string;
      /** The number of values affected, such as entries of a map. */
      readonly count: number;
    }
  /**
   * Degraded calls on this node saw changes that were never acknowledged here, and that the majority
   * has not kept. The degraded calls' own changes are merged without them.
   */
  | {
      readonly type: "fork.rebased";
      readonly at: number;
      readonly partition: number;
      /** The keys, as `function/key`. */
      readonly entities: readonly string[];
    }
  /**
   * This node's copy of a partition differed from the primary's at the same log position, and is
   * being replaced. This indicates a bug.
   */
  | {
      readonly type: "diverged";
      readonly at: number;
      readonly partition: number;
      readonly primary: string;
    }
  /**
   * Internal work of the node failed because of a bug, and was abandoned. The log has details. Each
   * code location is reported at most once a minute, with the number of failures since its last
   * report.
   */
  | {
      readonly type: "defect";
      readonly at: number;
      readonly message: string;
      readonly count: number;
    }
  /**
   * A call that a handler sent with `ctx.send` was permanently refused. It is kept for `redeliver`.
   */
  | {
      readonly type: "outbox.failed";
      readonly at: number;
      /** The sending entity, as `function/key`. */
      readonly sender: string;
      /**
       * The id of the refused call, unique among the calls that the sending entity made with
       * `ctx.send`.
       */
      readonly id: string;
      readonly target: string;
      readonly operation: string;
      readonly code: ErrorCode;
      readonly message: string;
      /** The call's id, which also appears in the log of the node that refused it. */
      readonly call: string;
      /** The id of the trace that the call belongs to, if any. */
      readonly traceId?: string;
    }
  /**
   * A timer's handler failed permanently. A one-off timer ends, and its call is kept as failed work
   * unless the handler refused with `ctx.fail`. A periodic timer runs again when it is next due.
   */
  | {
      readonly type: "timer.failed";
      readonly at: number;
      /** The timer's entity, as `function/key`. */
      readonly entity: string;
      readonly id: string;
      readonly operation: string;
      readonly code: ErrorCode;
      readonly message: string;
    }
  /**
   * A call was quarantined because it blocked the event loop of `node`, or its quarantine has
   * ended.
   */
  | {
      readonly type: "quarantine.began" | "quarantine.ended";
      readonly at: number;
      readonly node: string;
      /** The quarantined call's entity, as `function/key`. */
      readonly entity: string;
      readonly operation: string;
    }
  /**
   * Two clocks are more than five seconds apart. `source` says which:
   * - `wall`: this node's wall clock differs from the cluster's time. This affects no timestamp,
   *   but should be corrected. The event repeats every minute, and is sent once more, with
   *   `aheadMs` within 5,000, when the clock is right again.
   * - `cluster`: this node's clock differed from the members' time, and has been set to it.
   * - `stamp`: a write from `node` had a timestamp from the future. It was applied, but this node's
   *   clock does not follow it.
   */
  | {
      readonly type: "clock.skew";
      readonly at: number;
      readonly source: "wall" | "cluster" | "stamp";
      readonly node: string;
      /** How far the clock is ahead, in milliseconds; negative if it is behind. */
      readonly aheadMs: number;
    }
  /**
   * This node is short of memory and accepts no new keys until `memory.free`. `share` is the
   * fraction of memory in use, 0 … 1.
   */
  | { readonly type: "memory.full"; readonly at: number; readonly share: number }
  | { readonly type: "memory.free"; readonly at: number; readonly share: number }
  /** This reader was too slow, so `count` events were dropped at this point. */
  | { readonly type: "events.dropped"; readonly at: number; readonly count: number };
