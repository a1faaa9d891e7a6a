/**
 * The events of a node: plain data that can be printed, sent and compared. Part of the public
 * types, so it mentions no internal type. `status.ts` has what can be asked at any time; an event
 * says when it changed.
 */
import type { ErrorCode } from "../../model/error.ts";

/**
 * Something that happened, as one node saw it: another node may see it later, or never.
 * Distinguished by `type`; later versions may add types, so a `switch` should ignore unknown ones.
 * `at` is the node's wall clock in milliseconds since the epoch: display it, but do not order
 * events by it.
 */
export type NodeEvent =
  /** A node that is new, back after it left, or restarted (with a higher `boot`). */
  | {
      readonly type: "member.joined";
      readonly at: number;
      readonly node: string;
      readonly boot: number;
      readonly address: string;
    }
  /** It does not answer. This alone moves no data. */
  | { readonly type: "member.suspected"; readonly at: number; readonly node: string }
  /** It was suspect or held dead, but is alive: the same process, not a restart. */
  | {
      readonly type: "member.refuted";
      readonly at: number;
      readonly node: string;
      readonly was: "suspect" | "dead";
    }
  | { readonly type: "member.dead"; readonly at: number; readonly node: string }
  /**
   * It hands over its partitions and will leave. Also of this node itself. A node that leaves in a
   * hurry only sends `member.left`.
   */
  | { readonly type: "member.leaving"; readonly at: number; readonly node: string }
  /**
   * It has crashed and restarted so many times in a row that it takes no partitions for a while,
   * unless there are too few others for all copies. Also of this node itself.
   */
  | {
      readonly type: "member.resting";
      readonly at: number;
      readonly node: string;
      readonly restarts: number;
    }
  /** It has been up long enough, and takes its share again. */
  | { readonly type: "member.rested"; readonly at: number; readonly node: string }
  | { readonly type: "member.left"; readonly at: number; readonly node: string }
  /** An operator has declared that this process of it will not return. */
  | {
      readonly type: "member.forgotten";
      readonly at: number;
      readonly node: string;
      readonly boot: number;
    }
  /**
   * Others held this node suspect or dead, and it has refuted that: it stalls, or a network path is
   * bad.
   */
  | { readonly type: "node.accused"; readonly at: number; readonly accuser: string }
  /** A second process tried to join with the id of a running node, and was refused. */
  | {
      readonly type: "node.duplicate";
      readonly at: number;
      readonly node: string;
      /** The address that the second process gives for itself. */
      readonly address: string;
      readonly message: string;
    }
  /** A new placement: which nodes should own which partitions. */
  | {
      readonly type: "placement.changed";
      readonly at: number;
      readonly tableId: number;
      readonly memberCount: number;
      /** Partitions whose owners, or the preferred primary of them, differ from the table before. */
      readonly movedCount: number;
    }
  /**
   * This process has become primary of the partition, with a majority. Term 1 is the bootstrap of
   * the cluster.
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
  /** A partition that this process leads has new owners; processes are written `node#boot`. */
  | {
      readonly type: "owners.changed";
      readonly at: number;
      readonly partition: number;
      readonly owners: readonly string[];
      readonly added: readonly string[];
      readonly removed: readonly string[];
    }
  /**
   * So many partitions led by this node have lacked an up-to-date copy for two seconds; 0: none.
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
   * Without a majority, `node` changed entities that had been deleted on the other side so long ago
   * that they are forgotten: these changes are dropped. Sent by the partition's primary.
   */
  | {
      readonly type: "fork.refused";
      readonly at: number;
      readonly partition: number;
      readonly node: string;
      /** `function/key` of each change, in order. */
      readonly entities: readonly string[];
    }
  /** A defect: the copy here differed from its primary's at one position, and is being replaced. */
  | {
      readonly type: "diverged";
      readonly at: number;
      readonly partition: number;
      readonly primary: string;
    }
  /**
   * A defect: internal work of the node failed and was abandoned. The log has details. Each place
   * in the code is reported at most once a minute, with the number of failures since.
   */
  | {
      readonly type: "defect";
      readonly at: number;
      readonly message: string;
      readonly count: number;
    }
  /** A call that a handler sent with `ctx.send` was refused for good, and is kept: see `redeliver`. */
  | {
      readonly type: "outbox.failed";
      readonly at: number;
      /** `function/key`, like `target`. */
      readonly sender: string;
      /** Names the call among those of its sender. */
      readonly id: string;
      readonly target: string;
      readonly operation: string;
      readonly code: ErrorCode;
      readonly message: string;
      /** The id of the call; the log of the node that refused it has it too. */
      readonly call: string;
      /** The trace that it belongs to, if any. */
      readonly traceId?: string;
    }
  /**
   * The handler of a timer refused for good. The timer is dropped; a periodic one waits until it is
   * due next.
   */
  | {
      readonly type: "timer.failed";
      readonly at: number;
      /** `function/key`. */
      readonly entity: string;
      readonly id: string;
      readonly operation: string;
      readonly code: ErrorCode;
      readonly message: string;
    }
  /** A call has blocked the event loop of `node`, and is held back; or it may run again. */
  | {
      readonly type: "quarantine.began" | "quarantine.ended";
      readonly at: number;
      readonly node: string;
      /** `function/key`. */
      readonly entity: string;
      readonly operation: string;
    }
  /**
   * Two clocks are more than five seconds apart. `wall`: the wall clock of this node is off the
   * cluster's time. It affects no stamp, but should be corrected. Repeated every minute, and once
   * more, with at most 5,000, when it is right again. `cluster`: this node's clock was off the
   * members' time, and has been set to it. `stamp`: a write from `node` had a stamp from the
   * future; it was applied, but this node's clock does not follow it.
   */
  | {
      readonly type: "clock.skew";
      readonly at: number;
      readonly source: "wall" | "cluster" | "stamp";
      readonly node: string;
      /** Milliseconds; negative: behind. */
      readonly aheadMs: number;
    }
  /**
   * This node uses so much of its memory, 0 … 1, that it takes no new keys; or so little that it takes
   * them again.
   */
  | { readonly type: "memory.full"; readonly at: number; readonly share: number }
  | { readonly type: "memory.free"; readonly at: number; readonly share: number }
  /** This reader was too slow: so many events before the next one were dropped. */
  | { readonly type: "events.dropped"; readonly at: number; readonly count: number };
