/**
 * What turns need from the node around them. The node implements these over replication and
 * routing; tests implement them over a single in-memory entity table.
 */
import type { OwnAcks } from "../../model/acks.ts";
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { LogPosition, SeenPosition } from "../../model/log-position.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { NoteChanges } from "../../wire/replication-messages.ts";
import type { EntityAddress, OpenEntity } from "./entity-address.ts";

/** The storage from which turns read entities and to which they commit changes. */
export interface Store {
  /**
   * The state a turn runs on, or `undefined` when this node does not serve that entity (any more).
   * @throws LatticeError `overloaded` when too many changes wait to be replicated; `unavailable` if
   *   degraded service cannot build on them
   */
  open(address: EntityAddress): OpenEntity | undefined;
  /**
   * Starts to read an entity if opening it would wait for a slow disk, and otherwise returns
   * `undefined`. The promise never rejects.
   */
  fetch?(address: EntityAddress): Promise<void> | undefined;
  /**
   * Opens the committed state in this follower's copy, for a query that any owner can answer.
   * Returns `undefined` if this node leads the entity, or has no usable copy that has reached log
   * position `seen`.
   */
  openCopy(address: EntityAddress, seen: LogPosition | undefined): OpenEntity | undefined;
  /** Whether the entity's state on this node is at least as recent as log position `seen`. */
  hasSeen(address: EntityAddress, seen: LogPosition): boolean;
  /** The log position that a caller has seen once it has read the entity's newest state. */
  logPositionOf(address: EntityAddress): LogPosition | undefined;
  /**
   * Returns how up to date the local copy is, so that a query's answer can be compared with those
   * of other owners.
   */
  standingOf(address: EntityAddress): CopyStanding | undefined;
  /**
   * Appends one turn's change, which is part of the newest state on return. `turn` is notified
   * once, possibly before this returns: when enough copies hold the change, or when its outcome is
   * unknown.
   */
  commit(address: EntityAddress, commit: StateCommit, acks: OwnAcks, turn: Confirmed): void;
  /** Like `commit`, but appends the changes of several entities of one partition atomically. */
  commitAll(
    address: EntityAddress,
    commits: readonly StateCommit[],
    acks: OwnAcks,
    turn: Confirmed,
  ): void;
  /** Like `commitAll`, together with a change to the partition's notes. There must be commits or such a change. */
  appendWithNotes?(
    address: EntityAddress,
    entry: { readonly commits: readonly StateCommit[]; readonly notes: NoteChanges | undefined },
    acks: OwnAcks,
    turn: Confirmed | undefined,
  ): void;
  /** Whether a majority of the entity's owners write to disk. */
  writesDisks(address: EntityAddress): boolean;
  /** Whether the entity's present state, or its absence, is on the disks of a majority. */
  readsDurably?(address: EntityAddress): boolean;
  /** Whether that state waits for no disk any more. Absent if none ever does. */
  isKept?(address: EntityAddress): boolean;
  /** Whether an earlier primary has announced that state as kept, so that a query may show it. */
  wasKept?(address: EntityAddress): boolean;
  /** The nodes with failing disks, if nothing more can be kept without one of them; otherwise none. */
  blockingDisks?(address: EntityAddress): readonly string[];
  /** Tells `turn` when enough copies hold everything up to the present state of the entity. */
  confirm(address: EntityAddress, acks: OwnAcks, turn: Confirmed): void;
  /**
   * Like `confirm`, but also waits until a majority has confirmed, after this call, that this node
   * still leads.
   */
  confirmTerm(address: EntityAddress, acks: OwnAcks, turn: Confirmed): void;
  /**
   * Whether a lease proves that no other node had taken over the entity by the time `at`, on the
   * monotonic clock. Absent if the store's answers need no such proof.
   */
  isLeased?(address: EntityAddress, at: number): boolean;
  /** Whether there is enough memory to record another call for deduplication. */
  readonly remembersMore: boolean;
  /** The share of that memory that is in use. */
  readonly retryFill?: number;
  /** Issues the timestamp for a commit. `now` is in milliseconds of the monotonic clock. */
  hybridTime(now: number): HybridTime;
  /**
   * Reads the cluster's time without issuing a timestamp, for call ages and turns that commit
   * nothing.
   */
  timeAt(now: number): HybridTime;
}

/** How up to date an owner's copy is, used to compare the answers of several owners. */
export interface CopyStanding {
  /** The log position up to which the copy's changes are visible to queries. */
  readonly shown: LogPosition;
  /**
   * The log position of the latest change of owners. Copies with the same owner set agree on it.
   */
  readonly ownersSetAt: LogPosition;
}

/** A listener for the outcome of replicating an entity's state. */
export interface Confirmed {
  /** Whether no caller waits for the outcome, so that it may wait long for slow disks. */
  readonly isUnattended?: boolean;
  /** Called once, when enough copies hold the state or the outcome is unknown. */
  confirmed(confirmation: Confirmation): void;
}

export type Confirmation =
  | {
      readonly type: "ok";
      readonly copies: number;
      /** Whether the state is known to be on the disks of a majority. */
      readonly synced: boolean;
      readonly degraded: boolean;
    }
  /** The turn ran, but its outcome is unknown. */
  | { readonly type: "indeterminate" }
  /** The turn has waited behind a transaction or for its own, and will never take effect. */
  | { readonly type: "undone"; readonly error?: LatticeError };

/** Keeps a partition from moving to another node while handlers run on it. */
export interface Moves {
  /**
   * Records that an asynchronous handler is running. `call` and `handler` serve only as identities.
   */
  began(partition: PartitionId, call: object, handler: object): void;
  /** Records that a call has ended. Does nothing unless `began` was called for it. */
  ended(partition: PartitionId, call: object): void;
  /** Records that a running handler has locked a key of the partition, or needs that lock no longer. */
  countLocks(partition: PartitionId, change: 1 | -1): void;
  /** Whether a move of the partition waits for its handlers and locks. */
  isAwaited(partition: PartitionId): boolean;
  /**
   * Returns how long a call should wait before retrying, so that it does not delay its partition's
   * move to another node. Returns 0 if it may begin now.
   * @param deadlineAt the call's deadline; if it leaves no time to wait, the call may begin now
   */
  retryAfterMs(partition: PartitionId, handler: object, deadlineAt: number): number;
}

/** Calls to other entities from inside a turn. */
export interface Calls {
  /** Makes a call. `done` gets the outcome once, possibly before this returns. */
  ask(request: AskRequest, done: (end: AskEnd) => void): Ask;
}

/** A handle for cancelling a nested call that a turn has made. */
export interface Ask {
  /** Fails the call with this error, because its answer is no longer needed. */
  cancel(error: LatticeError): void;
  /** Like `cancel`, for a handler that goes on. A call within a transaction is then undone. */
  abandon?(error: LatticeError): void;
  readonly isQuery?: boolean;
  /** Whether the call is certain to have changed nothing so far. Absent if it cannot tell. */
  hasNoEffect?(): boolean | Promise<boolean>;
}

export interface FailedCall {
  readonly type: "failed";
  readonly error: LatticeError;
}

export type AskEnd =
  /** The result is `taken`, if that is defined. Otherwise it is encoded, or empty for `undefined`. */
  | {
      readonly type: "ok";
      readonly value: Uint8Array;
      readonly taken?: Value | undefined;
      readonly degraded?: boolean;
    }
  | FailedCall;

export interface AskRequest {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The encoded input, empty if there is none. */
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Receives the log positions that the call has seen. It is `undefined` outside a session. */
  readonly noteSeen: ((seen: readonly SeenPosition[]) => void) | undefined;
  readonly ofPage?: PageRead | undefined;
}

/** Marks a call as the query of a page, which a transaction runs under the key's lock. */
export interface PageRead {
  /** The conditions that the key must meet. */
  readonly where: unknown;
  /** Is called before the call ends without a result: the key no longer matches, or cannot be locked. */
  skipped(why: "gone" | "unlocked"): void;
}

/** How a call ended. */
export type TurnOutcome =
  | {
      readonly type: "ok";
      /** Encoded result; empty for `undefined`. */
      readonly value: Uint8Array;
      readonly copies: number;
      /** Whether the state is known to be on the disks of a majority. */
      readonly synced: boolean;
      readonly degraded: boolean;
      readonly fromDedupe: boolean;
      /**
       * The log positions that the call and its nested calls have seen, for the caller's session.
       */
      readonly seen: readonly SeenPosition[];
    }
  | FailedCall
  /**
   * The call did not run, because no majority of the owners is reachable. The caller may resend it
   * with permission to run without one (degraded service).
   */
  | { readonly type: "degraded_offered" }
  /** The call did not run, because its caller's previous call to the key has not (`call-order.ts`). */
  | { readonly type: "early" }
  /**
   * The call did not run, because its deadline is long past by this node's clock. `time` is that
   * clock's reading, in milliseconds.
   */
  | { readonly type: "late"; readonly time: number };
