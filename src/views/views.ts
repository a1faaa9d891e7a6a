/**
 * The types of the JSON reports (views) that a node serves about the whole cluster. The gateway
 * computes them; the command line and the console only display them. Times are milliseconds since
 * the epoch.
 */
import type { Change } from "./changes.ts";
import type { SlowView } from "./slow-views.ts";
import type { TaskDetailView, TaskKindView, TasksView } from "./task-views.ts";

/** The response type of each view, by its path below `/admin/`. */
export interface Views {
  readonly overview: Overview;
  readonly nodes: NodesView;
  readonly ring: RingView;
  readonly timeline: readonly Moment[];
  readonly top: readonly FunctionLoad[];
  /** The slowest recent calls. Append `/{function}` to the path to select one function. */
  readonly slow: SlowView;
  readonly doctor: DoctorView;
  /** The copies of a key, the primary's first, at `/admin/copies/{function}/{key}`. */
  readonly copies: readonly CopyView[];
  /** Failed calls by handler. Append `/{function}` to the path to select one function. */
  readonly failures: FailuresView;
  /**
   * The `ctx.send` calls that were permanently refused. Append `/{function}` or `/{function}/{key}`
   * to the path to filter by sender.
   */
  readonly quarantine: QuarantineView;
  readonly usage: UsageView;
  /** The pending work of a key, at `/admin/inspect/{function}/{key}`. */
  readonly inspect: InspectionView;
  /** The cluster's tasks. Append `/{function}` or `/{function}/{key}` to the path to filter. */
  readonly tasks: TasksView;
  /** One task, at `/admin/task/{function}/{key}?id={id}`. */
  readonly task: TaskDetailView;
}

export interface Overview extends Percentiles {
  readonly cluster: string;
  readonly healthy: boolean;
  /** The cluster's health in one sentence. */
  readonly summary: string;
  readonly troubles: readonly Remark[];
  readonly undefinedFunctions: readonly UndefinedFunctionView[];
  /**
   * The keys that searches leave out, or whose `migrate` fails; absent if there are none. They do
   * not affect `healthy`.
   */
  readonly failingKeys?: readonly Remark[];
  /**
   * Missing nodes, expiring certificates, repeating timers that keep failing, and keys that a new
   * `ttlMs` will remove; absent if there are none. They do not affect `healthy`.
   */
  readonly warnings?: readonly Remark[];
  /** What was saved aside in the bucket, newest first; absent if nothing was. It does not affect `healthy`. */
  readonly savedAside?: readonly Remark[];
  /** The progress of the indexes that a deploy or rollback waits for, if any. It does not affect `healthy`. */
  readonly deployBuild?: Remark;
  /**
   * The number of permanently refused `ctx.send` calls that nodes report. Such calls do not make
   * the cluster unhealthy unless they fill their room.
   */
  readonly refusedSendCount: number;
  /** The number of tasks that wait for missing code. */
  readonly stuckTaskCount: number;
  /** The counts of tasks by kind, absent if there are none. Failed ones do not affect `healthy`. */
  readonly tasks?: readonly TaskKindView[];
  /** The nodes whose tasks are missing from the counts. Absent if there are none. */
  readonly tasksNotReported?: readonly string[];
  readonly callsPerS: number;
  readonly failuresPerS: number;
  /** The number of commits that too few copies have acknowledged so far. */
  readonly unconfirmedCommits: number;
  /** The number of partitions with a copy that is missing or still being made. */
  readonly lackingCount: number;
  readonly nodes: readonly NodeView[];
  /** Deploys and rollbacks, newest first. Absent if the answering node does not accept deploys. */
  readonly releases?: readonly ReleaseView[];
  /** The cluster's sources and sinks. Absent if there are none. */
  readonly connectors?: readonly ConnectorView[];
  /** The state of the continuous backup. Absent if no node has a bucket. */
  readonly bucket?: BucketView;
  /** Set while the cluster is paused: the time of the instant that it was copied from. */
  readonly heldAt?: number;
}

export interface BucketView {
  readonly url: string;
  /** The instants that are kept, and the age of the newest. Absent before the first is saved. */
  readonly kept?: { readonly oldestAt: number; readonly newestAt: number; readonly ageMs: number };
  /**
   * Changes in this many past milliseconds would be lost with all nodes. An idle cluster saves no
   * instants, so their age grows while the lag does not.
   */
  readonly lagMs: number;
  /** The compressed size of the newest instant. */
  readonly bytes: number;
  /** The requests of all running nodes since they started. */
  readonly requests: number;
  readonly uploadedBytes: number;
  readonly downloadedBytes: number;
}

/** The status of a source or sink connector, with counts since the nodes started. */
export interface ConnectorView {
  readonly name: string;
  readonly kind: "source" | "sink";
  /** The distinct states of the connector's keys, separated by commas. */
  readonly state: string;
  /** The number of messages waiting to be processed. */
  readonly lag: number;
  readonly passed: number;
  readonly rejected: number;
  /** Why the connector is stuck, or else why it rejected a message; "" if neither applies. */
  readonly lastError: string;
}

/** A deploy or a rollback. */
export interface ReleaseView {
  readonly number: number;
  readonly id: string;
  readonly at: number;
  readonly by: string;
  /** The deployed code. If absent, each node runs the code that it was started with. */
  readonly bundle?:
    { readonly file: string; readonly sha256: string; readonly hasAuth?: true } | undefined;
  readonly rollbackTo?: number | undefined;
}

export interface UsageView {
  /** Usage by function and principal since the nodes started, highest CPU time first. */
  readonly rows: readonly UsageRow[];
  /** The nodes missing from this report because they did not answer or do not track usage. */
  readonly notReported: readonly string[];
}

export interface UsageRow {
  readonly function: string;
  readonly principal: string;
  readonly calls: number;
  readonly failures: number;
  readonly cpuMs: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  readonly storedBytes: number;
}

export interface Remark {
  readonly what: string;
  readonly advice?: string;
  /** The command that the advice recommends, as the arguments after `latticework`. */
  readonly command?: readonly string[];
}

export interface UndefinedFunctionView {
  readonly name: string;
  /** The number of the function's keys whose primary node lacks the function's code. */
  readonly entities: number;
  /** The nodes that are primary for keys of the function but lack its code. */
  readonly nodes: readonly string[];
}

/** Call latency percentiles over the last few seconds. They are absent if there were no calls. */
export interface Percentiles {
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly p999Ms?: number;
}

/** The status of one node. Its metrics are absent if it does not answer. */
export interface NodeView extends Partial<NodeNumbers> {
  readonly node: string;
  readonly address: string;
  readonly state: string;
  /** The version of Latticework that the node runs. */
  readonly version?: string;
  /** The number of the release that the node runs. Absent if it does not accept deploys. */
  readonly release?: number;
  readonly boot: number;
  /**
   * The node's incarnation number in the gossip protocol. It rises whenever the node refutes a
   * report that it may have failed, or announces a change.
   */
  readonly incarnation: number;
  /** Where the node keeps its keys. It is absent if the node does not answer. */
  readonly storage?: StorageView;
}

export interface StorageView {
  readonly awakeKeys: number;
  readonly packedKeys: number;
  /** The estimated memory that the node's keys take. */
  readonly memoryBytes: number;
  /** The size of the node's data folder, if it has one. */
  readonly diskBytes?: number;
  /** The keys that are only on disk. Absent unless the node has the option `coldKeys`. */
  readonly cold?: {
    readonly keys: number;
    readonly bytes: number;
    /** The number of reads since the node started. */
    readonly reads: number;
    /** The mean time of the latest reads. */
    readonly readMs: number;
  };
}

export interface NodeNumbers {
  readonly upMs: number;
  /** The number of partitions for which the node is primary. */
  readonly leads: number;
  readonly holds: number;
  readonly keys: number;
  readonly clients: number;
  readonly callsPerS: number;
  readonly callsInFlight: number;
  /** The 99th percentile of the event-loop delay over the last second. */
  readonly loopDelayMs: number;
  /** The fraction of the node's memory that is in use, from 0 to 1. */
  readonly memory: number;
}

export interface NodesView {
  readonly nodes: readonly NodeView[];
  /**
   * A matrix of round-trip times between nodes, with columns in the order of the rows. An entry is
   * `null` from a node to itself, or if there was no answer.
   */
  readonly roundTrips: readonly {
    readonly from: string;
    readonly ms: readonly (number | null)[];
  }[];
}

export interface RingView {
  readonly partitionCount: number;
  /** The partitions grouped by primary. A partition is omitted if no answering node leads it. */
  readonly arcs: readonly {
    readonly node: string;
    readonly partitions: readonly RingPartition[];
  }[];
  /** When the last join, leave or crash began to move partitions. */
  readonly movedSince: number | undefined;
}

export interface RingPartition {
  readonly partition: number;
  readonly callsPerS: number;
  /** Whether the partition has changed its primary since the last join, leave or crash. */
  readonly hasMoved: boolean;
}

/** A timeline entry: an event that happened to a node `count` consecutive times. */
export interface Moment {
  readonly at: number;
  readonly node: string;
  /** The type of a node event, or one of `node.started` and `functions.reloaded`. */
  readonly type: string;
  readonly count: number;
}

/** The call rates, CPU use and state size of a function or a key. */
export interface Load {
  readonly name: string;
  readonly callsPerS: number;
  readonly failuresPerS: number;
  readonly cpuMsPerS: number;
  /** The total number of calls since the nodes started. */
  readonly calls: number;
  readonly failures: number;
  readonly stateBytes: number;
}

export interface FunctionLoad extends Load, Percentiles {
  /** The function's busiest keys, among those that the requester may list. */
  readonly keys: readonly Load[];
}

export interface DoctorView {
  readonly healthy: boolean;
  /** Whether copies of partitions, or their indexes, are missing or being made, which usually resolves itself. */
  readonly isCopying: boolean;
  readonly findings: readonly Finding[];
}

export interface Finding extends Remark {
  readonly isGood: boolean;
  /** Marks a finding that deserves attention but leaves the cluster healthy, so `isGood` is true. */
  readonly isWarning?: true;
}

/** One page of a function's keys, as returned by `/fn/{function}`. */
export interface KeysView extends Pick<OmissionsView, "missing"> {
  readonly keys: readonly string[];
  readonly hasMore: boolean;
}

export type IndexedValue = string | number | boolean | null;

/** One page of search results, as returned by `/fn/{function}:find`. */
export interface MatchesView extends OmissionsView {
  readonly matches: readonly MatchView[];
  /** The cursor to pass as `after` for the next page. Absent on the last page. */
  readonly next?: string;
}

/** A page of a query's results, as returned by `/fn/{function}:page?query=`. */
export interface ResultsView extends OmissionsView {
  readonly items: readonly KeyResultView[];
  /** Where the next page begins. Absent on the last page. */
  readonly cursor?: string;
}

export interface KeyResultView {
  readonly key: string;
  readonly result?: unknown;
}

/** A page of a table, as returned by `/fn/{function}/{key}/{table}:rows`. */
export interface RowsView {
  readonly rows: readonly (readonly [key: unknown, value: unknown])[];
  /** Whether more rows meet the conditions. To get them, pass the last row key as `after`. */
  readonly hasMore: boolean;
  /** How many rows of the table sort before every row of this page. */
  readonly offset: number;
  /** The number of rows in the whole table. */
  readonly size: number;
}

export interface MatchView {
  readonly key: string;
  readonly values: Readonly<Record<string, IndexedValue | readonly IndexedValue[]>>;
  /** The names of the values that are cut short or `null`, because the index does not hold them whole. */
  readonly unindexed?: readonly string[];
}

/** The count and sum over a search's matches, as returned by `/fn/{function}:total`. */
export interface TotalView extends OmissionsView {
  readonly count: number;
  readonly sum: number;
  readonly groups: readonly {
    readonly value: IndexedValue;
    readonly count: number;
    readonly sum: number;
  }[];
}

/** What a partial search has left out. */
export interface OmissionsView {
  readonly leftOut?: LeftOutView | undefined;
  /** The partitions that did not answer. */
  readonly missing?: readonly number[] | undefined;
}

/** The keys that a search has left out of its result. */
export interface LeftOutView {
  readonly count: number;
  readonly examples: readonly {
    readonly key: string;
    readonly reason: "migrate" | "index" | "quarantine" | "import" | "type";
    readonly name?: string;
  }[];
}

export interface CopyView {
  readonly node: string;
  readonly role: "primary" | "copy";
  /** Details of the node's copy of the key. Absent if the node does not answer. */
  readonly held?: {
    readonly stateBytes: number;
    /** The size of the key's metadata: versions, answers kept for retries, and pending sends. */
    readonly otherBytes: number;
    /** The time of the copy's last commit, or 0 if the node holds nothing for the key. */
    readonly changedAt: number;
    /** How this copy differs from the first copy that was reported, normally the primary's. */
    readonly differences: readonly Change[];
    /** The written fields as they are stored. Only the first copy has them, and only on request. */
    readonly state?: unknown;
  };
}

export interface FailuresView {
  /** The handlers that have failed since the nodes started, with the most errors first. */
  readonly handlers: readonly HandlerView[];
  /** The counts of tasks by kind. Absent if there are none. */
  readonly tasks?: readonly TaskKindView[];
  /** The nodes whose tasks are missing from the counts. Absent if there are none. */
  readonly tasksNotReported?: readonly string[];
  /** Nodes that did not answer, or run a version without this report. */
  readonly notReported: readonly string[];
}

/** The failure counts and latest failures of one handler or query. */
export interface HandlerView {
  readonly function: string;
  readonly handler: string;
  /** The number of calls refused by `ctx.fail` or for invalid input. */
  readonly refusals: number;
  /** The number of failures other than refusals, such as exceptions, timeouts and overload. */
  readonly errors: number;
  readonly latest: readonly FailureView[];
}

/** One failed call. Its key and messages are absent if the requester may not see them. */
export interface FailureView {
  readonly at: number;
  readonly node: string;
  readonly kind: "refusal" | "error";
  readonly code: string;
  readonly key?: string | undefined;
  /** The error message that the caller received. */
  readonly message?: string | undefined;
  /** What the handler threw, if anything. */
  readonly thrown?: string | undefined;
}

export interface QuarantineView {
  /** The quarantined calls, oldest first. */
  readonly calls: readonly QuarantinedCallView[];
  readonly overruns: readonly OverrunView[];
}

/**
 * A call that has blocked or crashed a node. Its key and stack may be hidden from the requester.
 */
export interface QuarantinedCallView {
  readonly id: string;
  readonly function: string;
  readonly key?: string | undefined;
  readonly operation: string;
  /** Whether the operation is quarantined for all keys, rather than for one. */
  readonly isWide: boolean;
  /** Whether the call ended its node's process. */
  readonly hasExited?: boolean | undefined;
  /**
   * When the quarantine ends automatically. Set only for a call that was slow rather than stuck.
   */
  readonly pausedUntil?: number | undefined;
  readonly node: string;
  readonly at: number;
  /** The stack frames of the offending code, innermost first. */
  readonly stack?: readonly string[] | undefined;
}

/** A sent call, a timer or a task's call that keeps missing its deadline, and is retried. */
export interface OverrunView {
  readonly function: string;
  readonly key?: string | undefined;
  readonly operation: string;
  readonly kind: "send" | "timer" | "task";
  /** The key whose outbox holds the send, unless it is hidden from the requester. */
  readonly sender?: string | undefined;
  /** The number of consecutive missed deadlines. */
  readonly missCount: number;
  /** The time since the last missed deadline. */
  readonly sinceMissMs?: number | undefined;
  readonly deadlineMs: number;
}

/** What `doctor` knows of the cluster's refused sends. */
export interface RefusedView {
  /** The number of refused sends, including those hidden from the requester. */
  readonly count: number;
  /** The oldest of them that the requester may see. */
  readonly oldest: RefusedSendView | undefined;
  /** The number of partitions left out because their primary did not report or has no majority. */
  readonly missingPartitions: number;
  readonly notReported: readonly string[];
}

/** A call made with `ctx.send`. Its input is absent if the requester may not see it. */
export interface SendView {
  /** The send's id, which is unique among the sends of its sender. */
  readonly id: string;
  /**
   * The recipient as `function/key`, or only the function if the requester may not list the key.
   */
  readonly target: string;
  readonly operation: string;
  /** The input for display: possibly truncated JSON, the size of a large input, or "" for none. */
  readonly input?: string | undefined;
  /** When the call was sent or, for a refused send, when it was refused. */
  readonly at: number;
}

export interface RefusedSendView extends SendView {
  /** The sending entity, as `function/key`. */
  readonly sender: string;
  readonly code: string;
  readonly message?: string | undefined;
}

export interface InspectionView {
  /** The primary of the key; "" while it has none. */
  readonly node: string;
  /** The key's pending work. Absent if its primary does not report it. */
  readonly work?: PendingWork;
  /** Present if `migrate` fails for the key. */
  readonly migrationFailure?: MigrationFailureView;
}

export interface MigrationFailureView {
  /** The version that the key cannot be brought to. */
  readonly version: number;
  /** What `migrate` threw. Only those with the `operate` grant see it. */
  readonly message?: string;
}

export interface PendingWork {
  /** When the key expires. Absent if it never does. */
  readonly expireAt?: number | undefined;
  readonly timerCount: number;
  /** The key's next timers, at most 100. */
  readonly timers: readonly TimerView[];
  /** Set if an import, restore or rewind has begun to write the key, and has not finished. */
  readonly isUnfinished?: true;
  /** The number of events that have yet to become sends to a follower. Absent if there are none. */
  readonly waitingEventCount?: number;
  readonly sendCount: number;
  /** The key's oldest unanswered sends, at most 100. */
  readonly sends: readonly SendView[];
  readonly refused: readonly RefusedSendView[];
  /** The number of refused sends, of which `refused` lists the oldest. */
  readonly refusedCount: number;
  /** The key's unfinished tasks, oldest first. */
  readonly tasks: readonly PendingTaskView[];
}

export interface PendingTaskView {
  readonly id: string;
  readonly name: string;
  readonly startedAt: number;
  /** The task's status, as reported by `ctx.tasks()`. */
  readonly status: string;
  readonly step?: string | undefined;
  readonly attempt?: number | undefined;
  /** The task's latest error. The message is absent if the requester may not see it. */
  readonly lastError?: { readonly code: string; readonly message?: string | undefined } | undefined;
  readonly wakeAt?: number | undefined;
}

export interface TimerView {
  readonly id: string;
  readonly operation: string;
  readonly at: number;
  /** The timer's period. Absent if it fires once, or by a calendar. */
  readonly everyMs?: number | undefined;
  /** The cron expression of a calendar timer. */
  readonly cron?: string | undefined;
  /** The time zone of `cron`. */
  readonly timeZone?: string | undefined;
  /** Whether the timer waits until the client that set it has disconnected. */
  readonly whileConnected: boolean;
  /** The timer's input for display, possibly truncated. Absent if the requester may not see it. */
  readonly input?: string | undefined;
}

/** The response of `/console/visitor`: the user's id and grants, or why authentication failed. */
export type Visitor =
  | { readonly id: string; readonly mayObserve: boolean; readonly mayOperate: boolean }
  | { readonly refusal: string };
