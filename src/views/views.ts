/**
 * What a node answers about the whole cluster, as JSON. The gateway computes these views; the command
 * line and the console only show them. Times are milliseconds since the epoch.
 */
import type { Change } from "./changes.ts";

/** By their addresses below `/admin/`. */
export interface Views {
  readonly overview: Overview;
  readonly nodes: NodesView;
  readonly ring: RingView;
  readonly timeline: readonly Moment[];
  readonly top: readonly FunctionLoad[];
  readonly doctor: DoctorView;
  /** Followed by `/{function}/{key}`; the primary's first. */
  readonly copies: readonly CopyView[];
  /** May be followed by `/{function}`. */
  readonly failures: FailuresView;
  /** May be followed by `/{function}` or `/{function}/{key}`, of the senders. */
  readonly refused: RefusedView;
  readonly quarantine: QuarantineView;
  readonly usage: UsageView;
  /** Followed by `/{function}/{key}`. */
  readonly inspect: InspectionView;
}

export interface Overview extends Percentiles {
  readonly cluster: string;
  readonly healthy: boolean;
  /** One sentence. */
  readonly summary: string;
  readonly troubles: readonly Remark[];
  readonly undefinedFunctions: readonly UndefinedFunctionView[];
  /** Of the cluster. Absent in the answer of an older node. */
  readonly format?: number;
  /** The next step of an unfinished upgrade. It does not make the cluster unhealthy. */
  readonly upgrade?: Remark;
  /** On the nodes that report them. They do not make the cluster unhealthy. */
  readonly refusedSendCount: number;
  readonly callsPerS: number;
  readonly failuresPerS: number;
  /** Changes that too few copies are known to hold yet. */
  readonly unconfirmedCommits: number;
  /** Partitions of which a copy is missing or being made. */
  readonly lackingCount: number;
  readonly nodes: readonly NodeView[];
  /** The newest first. Absent if the node that answers does not accept deploys. */
  readonly releases?: readonly ReleaseView[];
  /** Absent if there are none. */
  readonly connectors?: readonly ConnectorView[];
}

/** A source or a sink. Counts are since the nodes started. */
export interface ConnectorView {
  readonly name: string;
  readonly kind: "source" | "sink";
  /** Of its keys. */
  readonly state: string;
  /** Messages that wait. */
  readonly lag: number;
  readonly passed: number;
  readonly rejected: number;
  /** Events that a sink has missed because its backlog was full. */
  readonly dropped: number;
  /** Why it does not go on, or else why a message was rejected. */
  readonly lastError: string;
}

/** A deploy or a rollback. */
export interface ReleaseView {
  readonly number: number;
  readonly id: string;
  readonly at: number;
  readonly by: string;
  /** Absent: each node runs the code that it was started with. */
  readonly bundle?: { readonly file: string; readonly sha256: string } | undefined;
  readonly rollbackTo?: number | undefined;
}

export interface UsageView {
  /** Since the nodes started, the most processor time first. */
  readonly rows: readonly UsageRow[];
  /** Nodes that did not answer, or do not count usage. */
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
  /** Ends the advice: the words after `latticework`. */
  readonly command?: readonly string[];
}

export interface UndefinedFunctionView {
  readonly name: string;
  /** Keys led by nodes that do not define it. */
  readonly entities: number;
  /** These nodes. */
  readonly nodes: readonly string[];
}

/** Of the calls of the last seconds; absent if there were none. */
export interface Percentiles {
  readonly p50Ms?: number;
  readonly p99Ms?: number;
  readonly p999Ms?: number;
}

/** Without figures if it does not answer. */
export interface NodeView extends Partial<NodeNumbers> {
  readonly node: string;
  readonly address: string;
  readonly state: string;
  /** Of Latticework. */
  readonly version?: string;
  /** The release that it runs; absent if it does not accept deploys. */
  readonly release?: number;
  readonly boot: number;
  /** Rises within a boot whenever the node refutes a suspicion or announces a change. */
  readonly incarnation: number;
}

export interface NodeNumbers {
  readonly upMs: number;
  /** Partitions, like `holds`. */
  readonly leads: number;
  readonly holds: number;
  readonly keys: number;
  readonly clients: number;
  readonly callsPerS: number;
  readonly callsInFlight: number;
  /** The 99th percentile of the last second. */
  readonly loopDelayMs: number;
  /** 0 … 1. */
  readonly memory: number;
}

export interface NodesView {
  readonly nodes: readonly NodeView[];
  /** From each of these nodes to each, in the same order; `null` to itself, and without an answer. */
  readonly roundTrips: readonly {
    readonly from: string;
    readonly ms: readonly (number | null)[];
  }[];
}

export interface RingView {
  readonly partitionCount: number;
  /** Partitions that no answering node leads are in none of them. */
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
  /** Its node has taken the lead since `movedSince`. */
  readonly hasMoved: boolean;
}

/** Something that happened to a node, `count` times in a row. */
export interface Moment {
  readonly at: number;
  readonly node: string;
  /** That of a node's event, `node.started` or `functions.reloaded`. */
  readonly type: string;
  readonly count: number;
}

/** Of a function or of a key. */
export interface Load {
  readonly name: string;
  readonly callsPerS: number;
  readonly failuresPerS: number;
  readonly cpuMsPerS: number;
  /** Since the nodes started, like `failures`. */
  readonly calls: number;
  readonly failures: number;
  readonly stateBytes: number;
}

export interface FunctionLoad extends Load, Percentiles {
  /** The busiest of those that the asker may list. */
  readonly keys: readonly Load[];
}

export interface DoctorView {
  readonly healthy: boolean;
  /** Copies are missing or being made, which mostly ends by itself. */
  readonly isCopying: boolean;
  readonly findings: readonly Finding[];
}

export interface Finding extends Remark {
  readonly isGood: boolean;
}

/** `/fn/{function}` */
export interface KeysView {
  readonly keys: readonly string[];
  readonly hasMore: boolean;
}

export type IndexedValue = string | number | boolean | null;

/** `/fn/{function}:find` */
export interface MatchesView {
  readonly matches: readonly MatchView[];
  /** For `after`. Absent on the last page. */
  readonly next?: string;
}

export interface MatchView {
  readonly key: string;
  readonly values: Readonly<Record<string, IndexedValue>>;
}

/** `/fn/{function}:total` */
export interface TotalView {
  readonly count: number;
  readonly sum: number;
  readonly groups: readonly {
    readonly value: IndexedValue;
    readonly count: number;
    readonly sum: number;
  }[];
}

export interface CopyView {
  readonly node: string;
  readonly role: "primary" | "copy";
  /** Absent if the node does not answer. */
  readonly held?: {
    readonly stateBytes: number;
    /** What is kept beside the state: versions, answers for retries, calls to send. */
    readonly otherBytes: number;
    /** 0 if it holds nothing of the key. */
    readonly changedAt: number;
    /** From the first copy in the list that answered. */
    readonly differences: readonly Change[];
  };
}

export interface FailuresView {
  /** Those that have failed since the nodes started, the most errors first. */
  readonly handlers: readonly HandlerView[];
  /** Nodes that did not answer, or run a version without this report. */
  readonly notReported: readonly string[];
}

/** Of a handler or query. */
export interface HandlerView {
  readonly function: string;
  readonly handler: string;
  /** `ctx.fail`, and inputs that were rejected. */
  readonly refusals: number;
  /** All other failures: exceptions, deadlines, overload. */
  readonly errors: number;
  readonly latest: readonly FailureView[];
}

/** In this and the following views, an optional text is absent if the asker may not see it. */
export interface FailureView {
  readonly at: number;
  readonly node: string;
  readonly kind: "refusal" | "error";
  readonly code: string;
  readonly key?: string | undefined;
  /** What the caller was told. */
  readonly message?: string | undefined;
  /** What the handler threw, if anything. */
  readonly thrown?: string | undefined;
}

export interface QuarantineView {
  /** Oldest first. */
  readonly calls: readonly QuarantinedCallView[];
  readonly overruns: readonly OverrunView[];
}

/** A call that has blocked a node. */
export interface QuarantinedCallView {
  readonly id: string;
  readonly function: string;
  readonly key?: string | undefined;
  readonly operation: string;
  /** The operation is held back for all keys. */
  readonly isWide: boolean;
  /** The call ended the process of its node. */
  readonly hasExited?: boolean | undefined;
  /** When the quarantine ends by itself, for a call that is only too slow. */
  readonly pausedUntil?: number | undefined;
  readonly node: string;
  readonly at: number;
  /** Innermost first. */
  readonly stack?: readonly string[] | undefined;
}

/** A sent call or a timer that keeps missing its deadline, and is retried. */
export interface OverrunView {
  readonly function: string;
  readonly key?: string | undefined;
  readonly operation: string;
  readonly kind: "send" | "timer";
  /** In a row. */
  readonly missCount: number;
  readonly deadlineMs: number;
}

/** The largest `limit` of one page of refused sends. */
export const refusedPageMax = 500;

export interface RefusedView {
  /** Of all pages, including the hidden ones. */
  readonly count: number;
  /** Left out, because the asker may not list their senders. */
  readonly hiddenCount: number;
  /** Oldest first. */
  readonly sends: readonly RefusedSendView[];
  /** Pass it as `after` for the next page; absent on the last. */
  readonly next?: string | undefined;
  /** Not covered: their primaries did not report, or have no majority. */
  readonly missingPartitions: number;
  readonly notReported: readonly string[];
}

/** A call of `ctx.send`. */
export interface SendView {
  /** Identifies it among those of its sender. */
  readonly id: string;
  /** `function/key`, or only the function if the asker may not list the key. */
  readonly target: string;
  readonly operation: string;
  /** For people: JSON that may be cut short, or the size of a large input; "" for none. */
  readonly input?: string | undefined;
  /** When it was sent, or refused. */
  readonly at: number;
}

export interface RefusedSendView extends SendView {
  /** `function/key` */
  readonly sender: string;
  readonly code: string;
  readonly message?: string | undefined;
}

export interface InspectionView {
  /** The primary of the key; "" while it has none. */
  readonly node: string;
  /** Absent if that node does not report it. */
  readonly work?: PendingWork;
}

export interface PendingWork {
  /** Absent if the key does not expire. */
  readonly expireAt?: number | undefined;
  readonly timerCount: number;
  /** The first hundred that are due. */
  readonly timers: readonly TimerView[];
  readonly sendCount: number;
  /** The oldest hundred that have no answer yet. */
  readonly sends: readonly SendView[];
  readonly refused: readonly RefusedSendView[];
  /** All that have not ended, the oldest first. Absent from nodes of the last release. */
  readonly tasks?: readonly PendingTaskView[];
}

export interface PendingTaskView {
  readonly id: string;
  readonly name: string;
  readonly startedAt: number;
  /** As in `ctx.tasks()`, like the rest. */
  readonly status: string;
  readonly step?: string | undefined;
  readonly attempt?: number | undefined;
  /** Without a message if the reader's grants do not show it. */
  readonly lastError?: { readonly code: string; readonly message?: string | undefined } | undefined;
  readonly wakeAt?: number | undefined;
}

export interface TimerView {
  readonly id: string;
  readonly operation: string;
  readonly at: number;
  /** Absent if it fires once. */
  readonly everyMs?: number | undefined;
  /** It waits until the client that set it has disconnected. */
  readonly whileConnected: boolean;
  /** As that of a send. */
  readonly input?: string | undefined;
}

/** `/console/visitor`: who asks, or why that is not known. */
export type Visitor =
  | { readonly id: string; readonly mayObserve: boolean; readonly mayOperate: boolean }
  | { readonly refusal: string };
