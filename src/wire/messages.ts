/**
 * Every message that crosses the network, as one union. A frame holds one or more messages of one
 * channel, in order. See `README.md` for the bytes and the handshake.
 */
import type { CallMetadata } from "../model/call-metadata.ts";
import type { BootId, NodeId, PartitionId, ProcessId } from "../model/ids.ts";
import type { LogPosition, SeenPosition } from "../model/log-position.ts";
import type { ErrorCode } from "../model/error.ts";
import type { MemberIdentity, MembershipMessage } from "./membership-messages.ts";
import type { ReplicationMessage } from "./replication-messages.ts";
import type { StepMessage } from "./step-messages.ts";

export type Message =
  | HelloMessage
  | WelcomeMessage
  | RefusedMessage
  | GoodbyeMessage
  | EchoMessage
  | LargeMessage
  | CallMessage
  | ReplyMessage
  | FailureMessage
  | CancelMessage
  | InspectMessage
  | InspectedMessage
  | TimeMessage
  | CredentialsMessage
  | RenewMessage
  | TableMessage
  | PrimariesMessage
  | FunctionsMessage
  | MemoryMessage
  | BehindMessage
  | StepMessage
  | PaddingMessage
  | LeaseRequestMessage
  | LeaseMessage
  | WatchMessage
  | UnwatchMessage
  | SnapshotMessage
  | ChangeMessage
  | WatchEndMessage
  | SyncMessage
  | SyncedMessage
  | DiskMessage
  | GenerationMessage
  | CandidacyMessage
  | { readonly type: "membership"; readonly message: MembershipMessage }
  | {
      readonly type: "replication";
      /**
       * The sending process. The receiver drops the message if it has restarted, so that `to` names
       * one of its earlier processes.
       */
      readonly from: ProcessId;
      readonly to: ProcessId;
      readonly message: ReplicationMessage;
    };

/**
 * Reports the state of a node's disk, and which of its earlier processes wrote it. It is sent
 * before any message about partitions.
 */
export interface DiskMessage {
  readonly type: "disk";
  readonly state: DiskState;
  /** The ids of the sending node's earlier runs that wrote to its current disk. */
  readonly lives: readonly BootId[];
}

/**
 * Whether a node persists its data. `fails` means that it has a disk but cannot write to it now.
 */
export type DiskState = "none" | "works" | "fails";

/**
 * Identifies a cluster that has a bucket, or was restored from a backup or an export
 * (`runtime/cluster/generation.ts`).
 */
export interface Generation {
  /** The id that the cluster got when it was created. */
  readonly genesis: string;
  /** When the restore began, in milliseconds since the epoch. */
  readonly restoredAt: number;
  /**
   * The time of the instant from which the cluster was copied, while it holds all that would run
   * by itself. It is 0 for any other cluster, and never rises.
   */
  readonly heldAt: number;
}

/**
 * Names the sender's cluster. It is the first message on each new link, and is sent on all links
 * when it changes. `restoredAt` is 0 if the cluster has no generation.
 */
export interface GenerationMessage extends Generation {
  readonly type: "generation";
}

/** Tells whether the sender, which has no cluster yet, is allowed to create one. */
export interface CandidacyMessage {
  readonly type: "candidacy";
  readonly isCandidate: boolean;
}

export type ChannelName = "control" | "data" | "bulk";

/** What all nodes of a cluster must agree on. */
export interface ClusterSettings {
  readonly partitionCount: number;
  readonly replicas: number;
  readonly placementVersion: number;
}

/** First message of the dialling side of every connection. */
export interface HelloMessage {
  readonly type: "hello";
  readonly protocol: number;
  readonly features: readonly string[];
  readonly channel: ChannelName;
  readonly cluster: string;
  /** The sender's identity if it is a node; absent for clients. */
  readonly node?: NodeIdentity;
}

export interface NodeIdentity extends MemberIdentity {
  readonly settings: ClusterSettings;
}

/** Accepts a connection's `hello`. A client then also receives a full `table`. */
export interface WelcomeMessage {
  readonly type: "welcome";
  readonly features: readonly string[];
  readonly cluster: string;
  readonly node: NodeIdentity;
  /** The id as which `auth` has admitted a client. */
  readonly principal?: string;
}

/** Gives a client the cluster time, which it needs to set the expiry of its calls. */
export interface TimeMessage {
  readonly type: "time";
  /** The cluster time, in milliseconds since the epoch. */
  readonly time: number;
}

/**
 * Authenticates a client. It directly follows a `hello` that lists the feature `credentials`, and
 * answers every `renew`.
 */
export interface CredentialsMessage {
  readonly type: "credentials";
  readonly token: string;
}

/** Asks a client for new credentials, because those that it gave will soon expire. */
export interface RenewMessage {
  readonly type: "renew";
}

/** A client lists this feature in its `hello` if its credentials follow. */
export const credentialsFeature = "credentials";

/**
 * A node lists this feature in its `welcome` if the client's request had no cookies. Scripts cannot
 * see all of a browser's cookies, so only the node can tell.
 */
export const noCookiesFeature = "no-cookies";

/**
 * The prefix of the `hello` feature in which a client states its caller id, for
 * `ctx.whileConnected`.
 */
export const callerFeature = "caller=";

export type RefusalCode =
  | "protocol_mismatch"
  | "cluster_mismatch"
  | "settings_mismatch"
  | "duplicate_node"
  | "same_node"
  | "boot_too_low"
  | "leaving"
  | "not_ready"
  | "overloaded"
  | "malformed"
  | "unauthenticated"
  | "other_cluster"
  | "older_cluster";

/** Rejects a connection's handshake. The sender then closes the connection. */
export interface RefusedMessage {
  readonly type: "refused";
  readonly code: RefusalCode;
  readonly message: string;
  /**
   * What lets the refused node correct itself. For `boot_too_low`, it is the highest boot id known for that
   * node. For `settings_mismatch`, it is the number of partitions, if that differs.
   */
  readonly hint?: number;
}

/** Last message before an intended close, so that it is not taken for a crash. */
export interface GoodbyeMessage {
  readonly type: "goodbye";
  /** Why the connection is closing. */
  readonly reason: "leaving" | "duplicate_link" | "idle" | "closed" | "done";
}

/**
 * A ping that tests a connection, or the reply to one. A node pings members that it suspects have
 * failed, and does not treat them as lost if they reply. Clients use it to test silent nodes,
 * because browsers cannot send WebSocket pings.
 */
export interface EchoMessage {
  readonly type: "echo";
  readonly reply: boolean;
}

/**
 * Tells a client that a large frame follows. A client sees only whole frames, so without this it
 * could not tell a slow download from a dead connection.
 */
export interface LargeMessage {
  readonly type: "large";
  readonly bytes: number;
}

/** A client's link is given the time that its data needs at this speed. A larger frame is announced. */
export const slowLinkBytesPerSecond = 16 * 1024;

/** One attempt to call a handler or query. */
export interface CallMessage {
  readonly type: "call";
  /**
   * The id that matches an answer to this call. It is unique among the sender's calls in flight on
   * this link.
   */
  readonly id: number;
  readonly partition: PartitionId;
  /**
   * The low 32 bits of the id of the sender's routing table. Between nodes, a mismatch makes them
   * compare their member tables. It never fails the call.
   */
  readonly tableId: number;
  /** Network hops so far, this one included: 1 … 3. */
  readonly hop: number;
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  readonly metadata: CallMetadata;
  /** The time left until the call's deadline when it was sent. */
  readonly timeoutMs: number;
  /**
   * Acknowledges the answers to all of the caller's calls to this key with a lower sequence number
   * than this. Their deduplication records may be dropped.
   */
  readonly received: number;
  /**
   * Acknowledges the answers to all of the caller's calls, to any key, with a lower sequence number
   * than this.
   */
  readonly settled: number;
  /** The call's place among its caller's calls to this key, if they must take effect in order. */
  readonly order: CallOrder | undefined;
  /** Whether the call was sent before, so that an earlier attempt may have run. */
  readonly retry: boolean;
  /** Whether the caller allows the call to be served without a majority of replicas. */
  readonly degradedAllowed: boolean;
  /**
   * Whether this call starts a pipeline of calls (`pipe`). `input` then holds both this call's own
   * input and the calls that follow it.
   */
  readonly piped: boolean;
  /**
   * The newest position in the partition's log that the caller's session has seen, if any. As a
   * special case, a call with both this field and `readFrom: 1` runs no query. It only tells a
   * replica that other replicas have reached this position.
   */
  readonly seen: LogPosition | undefined;
  /** The call's input as an encoded `Value`; empty if there is none. */
  readonly input: Uint8Array;
}

export interface ReplyMessage {
  readonly type: "reply";
  readonly id: number;
  /** A combination of the bits in `replyFlags`. */
  readonly flags: number;
  readonly copies: number;
  /** The number of network hops that the call took. */
  readonly hops: number;
  /** The node that ran the call. */
  readonly node: NodeId;
  /**
   * The log position that the call observed in each partition, for session consistency. It is sent
   * only if the reply's `seen` flag is set.
   */
  readonly seen: readonly SeenPosition[] | undefined;
  /** The encoded result; empty means `undefined`. */
  readonly value: Uint8Array;
}

/** What a key needs to keep a caller's calls in order (`runtime/turns/call-order.ts`). */
export interface CallOrder {
  /** The number of the caller's previous call to this key, or 0 if that has ended. */
  readonly after: number;
  /** The caller and number of a call whose metadata has an idempotency key in their place. */
  readonly keyed:
    { readonly caller: string; readonly number: number; readonly received: number } | undefined;
}

export const replyFlags = { degraded: 1, fromDedupe: 2, seen: 4, synced: 8 } as const;

/**
 * An error code, or one of three codes that the calling library handles itself. All mean that the
 * call had no effect. `degraded_offered`: resend with `degradedAllowed` to be served without a
 * majority. `late`: the call had already expired by the node's clock, whose time is in `data`.
 * `early`: the caller's previous call to the key has not run yet.
 */
export type FailureCode = ErrorCode | "degraded_offered" | "late" | "early";

export interface FailureMessage {
  readonly type: "failure";
  readonly id: number;
  readonly code: FailureCode;
  readonly message: string;
  readonly indeterminate: boolean;
  readonly retryAfterMs: number;
  readonly node: NodeId;
  /**
   * For `not_owner` and `unavailable` failures, the node that the sender believes to be the
   * primary, or "".
   */
  readonly primary: NodeId;
  /** The id of the call in log lines, or "" if it has none. */
  readonly call: string;
  /** The `reason` of a refusal, if it differs from the message. */
  readonly reason?: string;
  /** Encoded `data` of `ctx.fail`; empty when there is none. */
  readonly data: Uint8Array;
}

export interface CancelMessage {
  readonly type: "cancel";
  readonly id: number;
}

/** Asks whether the unanswered call `id` has had an effect yet. */
export interface InspectMessage {
  readonly type: "inspect";
  readonly id: number;
  /** Identifies this question, as one call may be inspected many times. */
  readonly round: number;
}

export interface InspectedMessage {
  readonly type: "inspected";
  readonly round: number;
  /** Whether it is certain that the call had changed nothing when the question was asked. */
  readonly hasNoEffect: boolean;
}

/**
 * The routing table that a node sends to a client: in full on connecting, and afterwards only the
 * changes. Each partition's owners are given as indexes into `members`. The first is the current
 * primary, as far as the sender knows.
 */
export interface TableMessage {
  readonly type: "table";
  /**
   * A counter that rises with every routing table this node sends. A partial table applies to the
   * previous version.
   */
  readonly version: number;
  readonly tableId: number;
  readonly partitionCount: number;
  readonly members: readonly {
    readonly id: NodeId;
    readonly address: string;
    readonly boot: BootId;
  }[];
  /** Whether the table lists all partitions, rather than only those that changed. */
  readonly full: boolean;
  readonly owners: readonly {
    readonly partition: PartitionId;
    readonly members: readonly number[];
  }[];
  /** The functions that the cluster serves. Full tables include them. */
  readonly functions?: readonly CatalogueEntry[];
}

/**
 * Announces the partitions for which the sender has become primary or, on a new link, already is.
 * It is only a routing hint: a higher term number replaces a lower one.
 */
export interface PrimariesMessage {
  readonly type: "primaries";
  readonly entries: readonly {
    readonly partition: PartitionId;
    readonly term: number;
  }[];
}

/**
 * A node's memory pressure. A `tight` node asks for memory to be freed, and a `full` one also takes
 * no new keys.
 */
export type MemoryLevel = "ample" | "tight" | "full";

/**
 * Reports the sender's memory pressure to other nodes. While memory is short, each report also asks
 * them to free some.
 */
export interface MemoryMessage {
  readonly type: "memory";
  readonly level: MemoryLevel;
  /** The percentage of the sender's memory that is in use. */
  readonly percent: number;
}

/** Reports whether the sender receives data faster than it can store it. If so, others slow down. */
interface BehindMessage {
  readonly type: "behind";
  readonly isBehind: boolean;
}

/** Asks for a lease on every partition in which the receiver follows the sender. */
export interface LeaseRequestMessage {
  readonly type: "lease-request";
  /** The time on the sender's monotonic clock, in whole milliseconds. */
  readonly askedAt: number;
}

/** Answers a `lease-request`, and repeats its time. */
export interface LeaseMessage {
  readonly type: "lease";
  readonly askedAt: number;
  /** The partitions on which a lease is granted, each with the number of its term. */
  readonly grants: readonly { readonly partition: PartitionId; readonly term: number }[];
}

/** Bytes without meaning, which test whether large packets get through. The answer is an echo. */
interface PaddingMessage {
  readonly type: "padding";
  readonly bytes: Uint8Array;
}

/** Describes a function to callers that know its name but do not have its definition. */
export interface CatalogueEntry {
  readonly name: string;
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  readonly whenSplit: "serve" | "refuse";
  /**
   * How many replicas must acknowledge the function's calls. 255 stands for all but numbers.
   * `acks: 1` is sent as 0, which tells callers that the calls need no deduplication.
   */
  readonly acks: number;
  readonly deadlineMs: number;
  /**
   * Whether the function has no state. If so, any node can run its calls, and retries are not
   * deduplicated.
   */
  readonly stateless: boolean;
  /** The handlers of a stateless function that are called as if it had state: its transactions. */
  readonly keyed?: readonly string[];
}

/**
 * Lists the sender's functions for another node, on a new link and after a change. During a deploy,
 * this lets a node tell a handler that it does not have yet from one that no node has.
 */
export interface FunctionsMessage {
  readonly type: "functions";
  readonly functions: readonly FunctionEntry[];
}

export interface FunctionEntry extends CatalogueEntry {
  /**
   * The handlers and queries that clients may not call. Only code in the cluster's functions may
   * call them.
   */
  readonly internal: readonly string[];
}

export interface WatchMessage {
  readonly type: "watch";
  readonly id: number;
  readonly partition: PartitionId;
  readonly functionName: string;
  readonly key: string;
  /**
   * The state field to watch, or "" for the whole state. If `query` is set, this is the query's
   * name.
   */
  readonly field: string;
  readonly query: boolean;
  readonly input: Uint8Array;
  /** The version that the watcher last saw, from which it resumes; "" for none. */
  readonly resume: string;
  /** The id of the principal on whose behalf a node watches. It is ignored if a client sends it. */
  readonly principal?: string | undefined;
  /** The watcher's rate limit. If it is absent or 0, there is no limit. */
  readonly maxUpdatesPerSecond?: number | undefined;
  /** Whether a node that does not serve the key forwards the watch. */
  readonly forward?: boolean | undefined;
  /** Whether the watcher has asked for `readFrom: "any"`, so that the state may be stale. */
  readonly readsAny?: boolean | undefined;
}

export interface UnwatchMessage {
  readonly type: "unwatch";
  readonly id: number;
}

/** Asks a node to bring a watch up to date with all calls that have been answered. */
export interface SyncMessage {
  readonly type: "sync";
  readonly id: number;
  /** A number that rises with each such request for the watch. */
  readonly round: number;
}

/** How long a client waits for `synced`. It is enough for a watch to move after a node died. */
export const syncTimeoutMs = 5_000;

/** Answers a `sync`. It follows the watch's new value, if there is one. */
export interface SyncedMessage {
  readonly type: "synced";
  readonly id: number;
  readonly round: number;
  /** Whether the node could make sure that the value includes the calls. */
  readonly isCurrent: boolean;
}

export interface SnapshotMessage {
  readonly type: "snapshot";
  readonly id: number;
  /** The version of the watched value, which is opaque to clients. */
  readonly version: string;
  readonly degraded: boolean;
  /** The watched value, encoded. */
  readonly value: Uint8Array;
}

export interface ChangeMessage {
  readonly type: "change";
  readonly id: number;
  readonly base: string;
  readonly version: string;
  readonly degraded: boolean;
  /**
   * The encoded difference between the previous watched value and the new one (`difference.ts`).
   */
  readonly difference: Uint8Array;
}

export interface WatchEndMessage {
  readonly type: "watch-end";
  readonly id: number;
  readonly code: ErrorCode;
  readonly message: string;
  readonly primary: NodeId;
  /** The `reason` of a refusal, if it differs from the message. */
  readonly reason?: string;
  /** The encoded `data` of the error with which a watched query has failed. */
  readonly data?: Uint8Array;
}
