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

export type Message =
  | HelloMessage
  | WelcomeMessage
  | RefusedMessage
  | GoodbyeMessage
  | EchoMessage
  | CallMessage
  | ReplyMessage
  | FailureMessage
  | CancelMessage
  | TimeMessage
  | CredentialsMessage
  | RenewMessage
  | TableMessage
  | PrimariesMessage
  | FunctionsMessage
  | MemoryMessage
  | WatchMessage
  | UnwatchMessage
  | SnapshotMessage
  | ChangeMessage
  | WatchEndMessage
  | DiskMessage
  | FormatMessage
  | GenerationMessage
  | { readonly type: "membership"; readonly message: MembershipMessage }
  | {
      readonly type: "replication";
      /** Sender and receiver process; dropped if `to` is an earlier boot of the receiver. */
      readonly from: ProcessId;
      readonly to: ProcessId;
      readonly message: ReplicationMessage;
    };

/** From a node, before it speaks of any partition: whose copies it may have read from its disk. */
export interface DiskMessage {
  readonly type: "disk";
  readonly state: DiskState;
  /** The boots of this node that wrote it before. */
  readonly lives: readonly BootId[];
}

/** Whether a node writes down what its copies hold; `fails`: it should, and cannot at present. */
export type DiskState = "none" | "works" | "fails";

/** The stages of a step from one cluster format to the next, in rising order (`runtime/cluster/format-stage.ts`). */
export const formatStages = ["fresh", "upgrading", "promised", "native", "finished"] as const;
export type FormatStage = (typeof formatStages)[number];

export interface FormatStages {
  /** The stage of the step from format 8 to 9. */
  readonly stage: FormatStage;
  /** The stage of the step from format 9 to 10. */
  readonly stage10: FormatStage;
}

/** A node sends this first on a new link, and whenever one of its stages changes. */
export interface FormatMessage extends FormatStages {
  readonly type: "format";
}

/** Marks a cluster that was filled from a copy (`runtime/cluster/generation.ts`). */
export interface Generation {
  /** The id that the cluster got when it was created. */
  readonly genesis: string;
  /** The wall time at which the filling began. */
  readonly restoredAt: number;
}

/** A node that has a generation sends this on a new link, and on all links when it gets one. */
export interface GenerationMessage extends Generation {
  readonly type: "generation";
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
  readonly protocolMin: number;
  readonly protocolMax: number;
  readonly features: readonly string[];
  readonly channel: ChannelName;
  readonly cluster: string;
  /** Absent for clients. */
  readonly node?: NodeIdentity;
}

export interface NodeIdentity extends MemberIdentity {
  readonly settings: ClusterSettings;
}

/** The accepting side agrees. A client then receives a full `table` too. */
export interface WelcomeMessage {
  readonly type: "welcome";
  readonly protocol: number;
  readonly features: readonly string[];
  readonly cluster: string;
  readonly node: NodeIdentity;
}

/** Tells a client the cluster's time, in which it states when its calls end. */
export interface TimeMessage {
  readonly type: "time";
  /** Milliseconds since the epoch. */
  readonly time: number;
}

/**
 * Says who a client is. Follows its hello at once if that names the feature `credentials`, and later
 * every `renew`.
 */
export interface CredentialsMessage {
  readonly type: "credentials";
  readonly token: string;
}

/** Asks a client for new credentials, because those that it gave will soon expire. */
export interface RenewMessage {
  readonly type: "renew";
}

/** The feature of clients that send their credentials after the hello. */
export const credentialsFeature = "credentials";

/** The feature of clients that stay with one node, which has to forward their watches too. */
export const stayingFeature = "staying";

/** Begins the feature by which a client says under which id it calls, for `ctx.whileConnected`. */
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
  | "unauthenticated";

/** The accepting side does not agree; it closes after sending. */
export interface RefusedMessage {
  readonly type: "refused";
  readonly code: RefusalCode;
  readonly message: string;
  /** With `boot_too_low`: the highest boot id known for this node id. */
  readonly rememberedBoot?: BootId;
}

/** Last message before an intended close, so that it is not taken for a crash. */
export interface GoodbyeMessage {
  readonly type: "goodbye";
  /** `done` is sent by clients of protocol 7 instead of `closed`. */
  readonly reason: "leaving" | "duplicate_link" | "idle" | "closed" | "done";
}

/**
 * Asks whether a connection still works, or answers that. Nodes ask suspects, which do not count as
 * lost if they answer; clients ask silent nodes, because browsers cannot ping.
 */
export interface EchoMessage {
  readonly type: "echo";
  readonly reply: boolean;
}

/** One attempt of a call of one handler or query. */
export interface CallMessage {
  readonly type: "call";
  /** Chosen by the sender, unique among its calls in flight on this link. */
  readonly id: number;
  readonly partition: PartitionId;
  /** Low 32 bits of the sender's table id; a mismatch triggers a `table`, never a failure. */
  readonly tableId: number;
  /** Network hops so far, this one included: 1 … 3. */
  readonly hop: number;
  readonly functionName: string;
  readonly key: string;
  /** The slot of the key in the receiver's `KeyTable`, or `noSlot`; not sent. */
  readonly keySlot?: number;
  readonly operation: string;
  readonly metadata: CallMetadata;
  /** Milliseconds left when sent. */
  readonly timeoutMs: number;
  /** Below this number the caller has the answers to all its calls of this key. */
  readonly received: number;
  /** Below this number the caller has the answers to all its calls. */
  readonly settled: number;
  /** It was sent before: an earlier attempt may have run. */
  readonly retry: boolean;
  /** The caller agreed to degraded service. */
  readonly degradedAllowed: boolean;
  /**
   * The first of a chain of calls: `input` is a map with its own `input` and the remaining stages.
   */
  readonly piped: boolean;
  /**
   * The newest position that the call's session has seen of the partition, if there is a session. With
   * `readFrom: 1` it is not a query but tells the owner what others have.
   */
  readonly seen: LogPosition | undefined;
  /** The encoded `Value`; empty when there is no input. */
  readonly input: Uint8Array;
}

export interface ReplyMessage {
  readonly type: "reply";
  readonly id: number;
  /** Bits, see `replyFlags`. */
  readonly flags: number;
  readonly copies: number;
  /** Network hops of the call. */
  readonly hops: number;
  /** Node that ran it. */
  readonly node: NodeId;
  /** For a call in a session: what it was shown, by partition; with the flag `seen`. */
  readonly seen: readonly SeenPosition[] | undefined;
  /** The encoded result; empty means `undefined`. */
  readonly value: Uint8Array;
}

export const replyFlags = { degraded: 1, fromDedupe: 2, seen: 4, synced: 8 } as const;

/**
 * The last two are handled by callers; nothing took effect. `degraded_offered`: resend with
 * `degradedAllowed` to be served without a majority. `late`: the call had already ended by the
 * node's clock, whose time is in `data`.
 */
export type FailureCode = ErrorCode | "degraded_offered" | "late";

export interface FailureMessage {
  readonly type: "failure";
  readonly id: number;
  readonly code: FailureCode;
  readonly message: string;
  readonly indeterminate: boolean;
  readonly retryAfterMs: number;
  readonly node: NodeId;
  /** With `not_owner` and `unavailable`: the primary as far as the sender knows, or "". */
  readonly primary: NodeId;
  /** The id of the call in log lines, or "" if it has none. */
  readonly call: string;
  /** Encoded `data` of `ctx.fail`; empty when there is none. */
  readonly data: Uint8Array;
}

export interface CancelMessage {
  readonly type: "cancel";
  readonly id: number;
}

/**
 * The routing table, from a node to a client (whole on connect, then only what changed). Owners are
 * indexes into `members`, the actual primary first as far as the sender knows.
 */
export interface TableMessage {
  readonly type: "table";
  /** Rises with every table this node sends; deltas apply to the previous one. */
  readonly version: number;
  readonly tableId: number;
  readonly partitionCount: number;
  readonly members: readonly {
    readonly id: NodeId;
    readonly address: string;
    readonly boot: BootId;
  }[];
  /** All partitions (full table) or those that changed. */
  readonly full: boolean;
  readonly owners: readonly {
    readonly partition: PartitionId;
    readonly members: readonly number[];
  }[];
  /** Present in full tables. */
  readonly functions?: readonly CatalogueEntry[];
}

/**
 * Partitions whose primary the sender has become (or, on a new link, is). Only a hint for routing:
 * a higher term number replaces a lower one.
 */
export interface PrimariesMessage {
  readonly type: "primaries";
  readonly entries: readonly { readonly partition: PartitionId; readonly term: number }[];
}

/** How a node stands with its memory: `tight` ones want room, `full` ones take no new keys. */
export type MemoryLevel = "ample" | "tight" | "full";

/** Between nodes: how the sender stands. While it wants room, it asks for it with each of these. */
export interface MemoryMessage {
  readonly type: "memory";
  readonly level: MemoryLevel;
  /** Of its memory that it uses. */
  readonly percent: number;
}

/** What a caller needs to know about a function of which it only has the name. */
export interface CatalogueEntry {
  readonly name: string;
  readonly handlers: readonly string[];
  readonly queries: readonly string[];
  readonly whenSplit: "serve" | "refuse";
  /** 0: no protection needed (`acks: 1`); the number of copies, 255 for all. */
  readonly acks: number;
  readonly deadlineMs: number;
  /** It has no state: any node runs its calls, and they are not protected against running twice. */
  readonly stateless: boolean;
}

/**
 * What the sender runs, from node to node: on a new link, and when it has changed. During a deploy they
 * differ, and a node can tell a handler that it does not have yet from one that nobody has.
 */
export interface FunctionsMessage {
  readonly type: "functions";
  readonly functions: readonly FunctionEntry[];
}

export interface FunctionEntry extends CatalogueEntry {
  /** Handlers and queries that only functions can call. */
  readonly internal: readonly string[];
}

export interface WatchMessage {
  readonly type: "watch";
  readonly id: number;
  readonly partition: PartitionId;
  readonly functionName: string;
  readonly key: string;
  /** "" for the whole state, else a field; with `query` a query name. */
  readonly field: string;
  readonly query: boolean;
  readonly input: Uint8Array;
  /** Version last seen, "" for none. */
  readonly resume: string;
  /** The id of the principal for whom a node watches. Of clients it is ignored. */
  readonly principal?: string | undefined;
  /** Absent, or 0: no limit. */
  readonly maxUpdatesPerSecond?: number | undefined;
}

export interface UnwatchMessage {
  readonly type: "unwatch";
  readonly id: number;
}

export interface SnapshotMessage {
  readonly type: "snapshot";
  readonly id: number;
  /** Opaque. */
  readonly version: string;
  readonly degraded: boolean;
  /** Encoded plain value. */
  readonly value: Uint8Array;
}

export interface ChangeMessage {
  readonly type: "change";
  readonly id: number;
  readonly base: string;
  readonly version: string;
  readonly degraded: boolean;
  /** Encoded difference (`difference.ts`). */
  readonly difference: Uint8Array;
}

export interface WatchEndMessage {
  readonly type: "watch-end";
  readonly id: number;
  readonly code: ErrorCode;
  readonly message: string;
  readonly primary: NodeId;
}
