/**
 * What turns need from the node around them. The node implements these over replication and
 * routing; tests implement them over a single in-memory entity table.
 */
import type { Acks } from "../../model/acks.ts";
import type { CallMetadata } from "../../model/call-metadata.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { LatticeError } from "../../model/error.ts";
import type { LogPosition, SeenPosition } from "../../model/log-position.ts";
import type { HybridTime } from "../../model/time.ts";
import type { StateCommit } from "../../state/commit.ts";
import type { EntityAddress, OpenEntity } from "./entity-address.ts";

/** Where turns read and commit. */
export interface Store {
  /**
   * The state a turn runs on, or `undefined` when this node does not serve that entity (any more).
   * @throws LatticeError `overloaded` when too many changes wait to be replicated
   */
  open(address: EntityAddress): OpenEntity | undefined;
  /**
   * The known-committed state, for a query that any owner can answer; `undefined` if this node
   * leads the entity or has no usable copy as new as `seen`.
   */
  openCopy(address: EntityAddress, seen: LogPosition | undefined): OpenEntity | undefined;
  /** Whether what `open` gives is as new as `seen`. */
  hasSeen(address: EntityAddress, seen: LogPosition): boolean;
  /** The log position that a caller has seen once it has read the entity's newest state. */
  logPositionOf(address: EntityAddress): LogPosition | undefined;
  /** The position of the copy, for a query whose answer is compared with those of other owners. */
  standingOf(address: EntityAddress): CopyStanding | undefined;
  /**
   * Appends one turn's change, which is part of the newest state on return. `turn` is notified
   * once, possibly before this returns: when enough copies hold the change, or when its outcome is
   * unknown.
   */
  commit(address: EntityAddress, commit: StateCommit, acks: Acks, turn: Confirmed): void;
  /** Like `commit`, but appends the changes of several entities of one partition atomically. */
  commitAll(
    address: EntityAddress,
    commits: readonly StateCommit[],
    acks: Acks,
    turn: Confirmed,
  ): void;
  /** Whether a majority of the entity's owners write to disk. */
  writesDisks(address: EntityAddress): boolean;
  /** Tells `turn` when enough copies hold everything up to the present state of the entity. */
  confirm(address: EntityAddress, acks: Acks, turn: Confirmed): void;
  /**
   * Like `confirm`, but also waits until a majority has confirmed, after this call, that this node
   * still leads.
   */
  confirmTerm(address: EntityAddress, acks: Acks, turn: Confirmed): void;
  /** Whether there is memory to remember one more call. */
  readonly remembersMore: boolean;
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

/** Something that waits for replication. */
export interface Confirmed {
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
  | { readonly type: "indeterminate" };

/** Keeps a partition from moving to another node while handlers run on it. */
export interface Moves {
  /**
   * Records that an asynchronous handler is running. `call` and `handler` serve only as identities.
   */
  began(partition: PartitionId, call: object, handler: object): void;
  /** Records that a call has ended. Does nothing unless `began` was called for it. */
  ended(partition: PartitionId, call: object): void;
  /**
   * How long a call should wait before retrying so that it does not delay a move, or 0 if it may
   * begin.
   * @param deadlineAt the call's deadline; a call that cannot wait may begin
   */
  retryAfterMs(partition: PartitionId, handler: object, deadlineAt: number): number;
}

/** Calls to other entities from inside a turn. */
export interface Calls {
  /** Makes a call. `done` gets the outcome once, possibly before this returns. */
  ask(request: AskRequest, done: (end: AskEnd) => void): Ask;
}

/** A call from inside a turn. */
export interface Ask {
  /** Fails the call with this error, because its answer is no longer needed. */
  cancel(error: LatticeError): void;
}

export type AskEnd =
  /** The encoded result; empty for `undefined`. */
  | { readonly type: "ok"; readonly value: Uint8Array }
  | { readonly type: "failed"; readonly error: LatticeError };

export interface AskRequest {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The encoded input, empty if there is none. */
  readonly input: Uint8Array;
  /**
   * The nested call's metadata. Its id derives from the asking call, so every retry of the turn
   * uses the same id.
   */
  readonly metadata: CallMetadata;
  /** The caller of the root call has the answers to all its calls below this number. */
  readonly settled: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Receives the log positions that the call has seen. It is `undefined` outside a session. */
  readonly noteSeen: ((seen: readonly SeenPosition[]) => void) | undefined;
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
  | { readonly type: "failed"; readonly error: LatticeError }
  /** Nothing happened; the caller may agree to degraded service and send again. */
  | { readonly type: "degraded_offered" }
  /** Nothing happened: by this node's clock, which shows `time`, the call had ended long ago. */
  | { readonly type: "late"; readonly time: number };
