/**
 * The status of a node: plain data that can be printed, sent and compared. Part of the public
 * types, so it mentions no internal type.
 */
import type { IndexBuild, MissingStandby } from "../features/search/index-stats.ts";
import type { BucketStatus } from "../features/bucket/bucket-status.ts";
import type { MemberStatus } from "../wire/membership-messages.ts";

export interface NodeStatus {
  readonly node: string;
  readonly boot: number;
  readonly address: string;
  readonly cluster: string;
  /** The version of Latticework on this node. */
  readonly version: string;
  /** The number of the protocol that this node speaks. All nodes of a cluster have the same. */
  readonly protocol: number;
  /** Whether the node serves: the cluster exists, and at least `minNodes` nodes are alive. */
  readonly ready: boolean;
  readonly leaving: boolean;
  readonly members: readonly MemberState[];
  /** The number of partitions in the cluster. They are numbered from 0. */
  readonly partitionCount: number;
  /** Partitions that this node leads, with their terms. */
  readonly primaries: readonly { readonly partition: number; readonly term: number }[];
  /** The number of partitions of which this node holds a copy. */
  readonly copies: number;
  /**
   * The partitions led by this node that have too few owners, have a lagging or unreachable owner,
   * or are changing owners.
   */
  readonly underReplicated: readonly number[];
  /** The partitions that this node serves without a majority of their owners. */
  readonly degraded: readonly number[];
  /**
   * The number of commits, in partitions led by this node, that too few copies have confirmed so
   * far.
   */
  readonly unconfirmedCommits: number;
  /**
   * The absent nodes that must return or be declared permanently gone, each with the number of
   * partitions that are unavailable until then. After most of a partition's owners crash, an absent
   * node's disk may hold changes that the others lack.
   */
  readonly awaited: readonly { readonly node: string; readonly partitions: number }[];
  /** The state of the node's data folder, if it has one. */
  readonly disk?: DiskStatus;
  /** The TLS certificate that the node shows its clients, if it has one. */
  readonly certificate?: CertificateStatus;
  /** The deployed code that the node runs. It is absent unless the node accepts deploys. */
  readonly code?: CodeStatus;
  /** The indexes that the node is building. It is absent if there are none. */
  readonly indexBuilds?: readonly IndexBuild[];
  /** The searched indexes that the node keeps no standby of, for lack of memory. It is absent if there are none. */
  readonly missingStandbys?: readonly MissingStandby[];
  /** The state of the delivery of usage events. It is absent unless the node reports usage. */
  readonly usage?: UsageStatus;
  /** How far the bucket is behind the cluster. It is absent unless the node has a bucket. */
  readonly bucket?: BucketStatus;
  /**
   * Set if the cluster is paused, so that its timers, tasks, sends and expiry wait until it is resumed:
   * the time of the instant that it was copied from, in milliseconds since the epoch.
   */
  readonly heldAt?: number;
  /** Present while keys that this node leads have waited for seconds to finish a transaction. */
  readonly stuckTransactions?: {
    readonly count: number;
    readonly problem: string;
    readonly advice: string;
  };
  /**
   * Present while the functions have transactions, and some partition lacks a majority of its owners.
   * Forgetting those owners may then leave a transaction half done.
   */
  readonly mayLoseDecisions?: true;
  /** The nodes that this node's data still names, although it has had no news of them. They can be forgotten. */
  readonly unheard?: readonly string[];
  /** Present while the data folder holds keys of partitions that the cluster has begun anew without them. */
  readonly setAside?: { readonly problem: string; readonly advice: string };
  /** Present while this node has reached some living nodes only through others for several seconds. */
  readonly brokenLinks?: {
    readonly nodes: readonly string[];
    readonly problem: string;
    readonly advice: string;
  };
  /** Present while tasks of the entities that this node leads are stuck. */
  readonly stuckTasks?: {
    readonly count: number;
    /** How many of them wait for missing code. */
    readonly withoutCode: number;
    readonly problem: string;
    readonly advice?: string;
    /** The words of the `latticework` command that the advice leads to. */
    readonly command?: readonly string[];
  };
  /** The number of commits that were made without a majority and wait to be merged. */
  readonly forkedCommits: number;
  /** The number of calls waiting in the outboxes of the entities whose primary is this node. */
  readonly outboxDepth: number;
  /** The number of timers set on the entities whose primary is this node. */
  readonly timers: number;
  /**
   * The number of calls that this node has quarantined because they blocked a node's event loop.
   */
  readonly quarantinedCalls: number;
  /**
   * The number of sends and timers that keep missing their deadline on this node and are being
   * retried.
   */
  readonly overrunningCalls: number;
  /** The fraction of its memory limit that the node uses, including uncollected garbage: 0 … 1. */
  readonly memory: number;
  /** Whether the node is short of memory and refuses new keys. */
  readonly full: boolean;
  /** The number of entities that this node holds, as owner or primary. */
  readonly entities: number;
  /** Where those entities are kept. */
  readonly keys: KeysStatus;
  /** The node's reads of cold keys. It is absent unless the node has the option `coldKeys`. */
  readonly coldReads?: ColdReadStatus;
  /**
   * Functions that this node does not define, although it leads keys of them: they were removed, or
   * only newer nodes have them. Their state is kept.
   */
  readonly undefinedFunctions: readonly UndefinedFunction[];
  readonly clients: number;
  readonly watches: number;
  readonly callsInFlight: number;
  readonly counters: NodeCounters;
}

export interface DiskStatus {
  readonly folder: string;
  readonly bytes: number;
  /** Why the data folder cannot be written at present: its disk is full, fails or hangs. */
  readonly problem?: string;
  /** What to do about the problem, unless the node just has to retry. */
  readonly advice?: string;
}

export interface CertificateStatus {
  /** When the first certificate of the chain to expire does so, in milliseconds since the epoch. */
  readonly expiresAt: number;
  /** Present once a certificate has less than two weeks and less than a third of its life left. */
  readonly warning?: string;
}

/** The number and size of a node's keys, including its copies of other primaries' keys. */
export interface KeysStatus {
  /** Keys in use, which are objects on the heap. Their size is an estimate. */
  readonly awake: { readonly count: number; readonly bytes: number };
  /** Idle keys that are encoded in memory. */
  readonly packed: { readonly count: number; readonly bytes: number };
  /** Idle keys that are only on disk. */
  readonly cold: { readonly count: number; readonly bytes: number };
  /** The estimated memory of all keys, including the names and summaries of the idle ones. */
  readonly memoryBytes: number;
}

export interface ColdReadStatus {
  /** The number of reads since the process started. */
  readonly count: number;
  /** The time that all these reads took together. */
  readonly totalMs: number;
  /** The mean time of the latest reads, or 0 before the first. */
  readonly recentMs: number;
}

export interface CodeStatus {
  /** The number of the release that the node runs, or 0 for the code that it was started with. */
  readonly release: number;
  /** Why the node does not run the newest release. */
  readonly problem?: string;
  /**
   * The deploys and rollbacks under way that this node knows of, by the ids of their requests. `share`
   * says how much of the new indexes all nodes have built, from 0 to 1, once they have begun.
   * `checkedCount` is the number of keys that this node's deploy has checked, while some are left.
   */
  readonly underWay?: readonly {
    readonly id: string;
    readonly share?: number;
    readonly checkedCount?: number;
  }[];
}

export interface UsageStatus {
  /** The number of usage events that wait for delivery. */
  readonly waiting: number;
  /** The number of usage events that were dropped without being delivered. */
  readonly lost: number;
  /** Why the last delivery of usage events failed. */
  readonly problem?: string;
}

/** The part of a node's status that is cheap to compute, however much data the node holds. */
export type NodeFigures = Omit<NodeStatus, "undefinedFunctions">;

export interface UndefinedFunction {
  readonly name: string;
  /** The number of the function's entities that this node leads. */
  readonly entities: number;
}

export interface MemberState {
  readonly id: string;
  /** The boot id, which distinguishes the member's process from others with the same node id. */
  readonly boot: number;
  readonly address: string;
  readonly status: MemberStatus;
  readonly leaving: boolean;
  /**
   * Whether the member takes no partitions for a while, because it has crashed too often lately.
   */
  readonly resting: boolean;
  readonly linked: boolean;
}

/** Counts of what has happened on a node since its process started. */
export interface NodeCounters {
  /** The number of calls that ran on this node. */
  readonly served: number;
  /** The number of served calls that were retries. */
  readonly retried: number;
  /** Calls forwarded to other nodes. */
  readonly forwarded: number;
  /** How often this process became a partition's primary, not counting the cluster's bootstrap. */
  readonly takeovers: number;
  /**
   * The number of duplicate calls that were answered with the stored result instead of running
   * again.
   */
  readonly dedupeHits: number;
  /**
   * The number of sends that outboxes have delivered. `outboxRedelivered` counts repeated attempts.
   */
  readonly outboxDelivered: number;
  readonly outboxRedelivered: number;
  /** The number of timers that took effect. `timersFailed` counts those that failed permanently. */
  readonly timersFired: number;
  readonly timersFailed: number;
  /**
   * The number of entities that this node evicted because memory was low. Applies to functions with
   * the `cache` option.
   */
  readonly evicted: number;
  /**
   * The number of calls from handlers that were aborted in favor of an older chain of calls, to
   * avoid a deadlock.
   */
  readonly aborted: number;
  /** The number of calls answered without a majority of the partition's owners. */
  readonly degradedReplies: number;
  readonly forksMerged: number;
  /** The number of acknowledged writes that were overridden when this node merged the sides of a split. */
  readonly mergeConflicts?: number;
  /** The number of internal failures. Each is a bug in Latticework, and the log has the details. */
  readonly defects: number;
  /**
   * The number of log lines lost, for example because the disk was full or a custom logger threw.
   */
  readonly logLinesLost: number;
}
