/**
 * The status of a node: plain data that can be printed, sent and compared. Part of the public
 * types, so it mentions no internal type.
 */
import type { NodeId, PartitionId } from "../model/ids.ts";
import type { MemberStatus } from "../wire/membership-messages.ts";

export interface NodeStatus {
  readonly node: NodeId;
  readonly boot: number;
  readonly address: string;
  readonly cluster: string;
  /** Of Latticework on this node. Nodes of version 0.1.0 report neither this nor `format`. */
  readonly version?: string;
  /** The cluster's format. New clusters have the newest; others get it by `latticework upgrade finish`. */
  readonly format?: number;
  /** The newest cluster format that this node knows. Nodes before version 0.3.0 do not report it. */
  readonly newestFormat?: number;
  /** The cluster exists, and at least `minNodes` nodes are alive. */
  readonly ready: boolean;
  readonly leaving: boolean;
  readonly members: readonly MemberState[];
  /** Of the cluster: they have the numbers from 0. */
  readonly partitionCount: number;
  /** Partitions that this node leads, with their terms. */
  readonly primaries: readonly { readonly partition: PartitionId; readonly term: number }[];
  /** Partitions of which this node holds a copy. */
  readonly copies: number;
  /**
   * Partitions led by this node that have too few owners, one that lags or is unreachable, or a
   * change of owners under way.
   */
  readonly underReplicated: readonly PartitionId[];
  /** Partitions served without a majority. */
  readonly degraded: readonly PartitionId[];
  /** Commits of the partitions that this node leads which too few copies are known to hold yet. */
  readonly unconfirmedCommits: number;
  /**
   * Nodes that must come back, or be forgotten, before so many partitions can be served again: after
   * a crash of most owners, their disks may know more than the others.
   */
  readonly awaited: readonly { readonly node: NodeId; readonly partitions: number }[];
  /** Where this node writes down what it holds; absent if nowhere. */
  readonly disk?: DiskStatus;
  /** Absent unless it accepts deploys. */
  readonly code?: CodeStatus;
  /** Absent unless it reports usage. */
  readonly usage?: UsageStatus;
  /** Degraded commits that wait to be merged. */
  readonly forkedCommits: number;
  /** Calls in the outboxes of the entities that this node leads. */
  readonly outboxDepth: number;
  /** Timers of the entities that this node leads. */
  readonly timers: number;
  /** Calls that this node holds back, because they blocked a node's event loop. */
  readonly quarantinedCalls: number;
  /** Sends and timers that keep missing their deadline on this node, and are retried. */
  readonly overrunningCalls: number;
  /** The share of its memory that the node uses, garbage included: 0 … 1. */
  readonly memory: number;
  /** It is short of memory, and takes no new keys. */
  readonly full: boolean;
  /** Entities held, as owner or primary. */
  readonly entities: number;
  /**
   * Functions that this node does not define, though it leads state of theirs: they were removed, or only
   * newer nodes have them. The state stays.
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
  /** Why nothing can be written at present. */
  readonly problem?: string;
}

export interface CodeStatus {
  /** The number of the release that it runs; 0: the code that it was started with. */
  readonly release: number;
  /** Why it does not run the newest one. */
  readonly problem?: string;
}

export interface UsageStatus {
  /** Events that wait for their receiver. */
  readonly waiting: number;
  /** Those that were given up. */
  readonly lost: number;
  /** Why the last delivery failed. */
  readonly problem?: string;
}

/** What costs next to nothing to say, however much a node holds. */
export type NodeFigures = Omit<NodeStatus, "undefinedFunctions">;

export interface UndefinedFunction {
  readonly name: string;
  /** Entities of it that this node leads. */
  readonly entities: number;
}

export interface MemberState {
  readonly id: NodeId;
  /** Tells its process from any other with the same id. Nodes of version 0.1.0 do not report it. */
  readonly boot?: number;
  readonly address: string;
  readonly status: MemberStatus;
  readonly leaving: boolean;
  /** It has crashed and restarted too often lately, and takes no partitions for a while. */
  readonly resting: boolean;
  readonly linked: boolean;
}

/** Since the start of this process. */
export interface NodeCounters {
  /** Calls run here. */
  readonly served: number;
  /** How many of them their caller had sent before. */
  readonly retried: number;
  /** Calls forwarded to other nodes. */
  readonly forwarded: number;
  /** Times this process became primary of a partition after the bootstrap of the cluster. */
  readonly takeovers: number;
  /** Answers from the dedupe table: a call that came twice took effect once. */
  readonly dedupeHits: number;
  /** Calls that outboxes delivered, and how often one had to be sent again. */
  readonly outboxDelivered: number;
  readonly outboxRedelivered: number;
  /** Timers that took effect, and those whose handler refused for good. */
  readonly timersFired: number;
  readonly timersFailed: number;
  /** Entities of functions with `cache` that this node deleted because memory was short. */
  readonly evicted: number;
  /** Calls from inside turns that gave way to an older chain of calls. */
  readonly aborted: number;
  /** Calls answered without a majority. */
  readonly degradedReplies: number;
  readonly forksMerged: number;
  /** Internal work of this node that failed: each is a bug in latticework, see the log. */
  readonly defects: number;
  /** Lines that could not be logged: the disk is full, or your own logger throws. */
  readonly logLinesLost: number;
}
