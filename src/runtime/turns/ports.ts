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
  /** The mark of a caller that has been shown the newest state of the entity. */
  logPositionOf(address: EntityAddress): LogPosition | undefined;
  /** The position of the copy, for a query whose answer is compared with those of other owners. */
  standingOf(address: EntityAddress): CopyStanding | undefined;
  /**
   * Appends one turn's change. `turn` is told once, possibly before this returns: when enough
   * copies hold it, or when its outcome is unknown. On return the newest state already includes the
   * change.
   */
  commit(address: EntityAddress, commit: StateCommit, acks: Acks, turn: Confirmed): void;
  /** The same for changes of several entities of its partition, which stay or go together. */
  commitAll(
    address: EntityAddress,
    commits: readonly StateCommit[],
    acks: Acks,
    turn: Confirmed,
  ): void;
  /** A majority of the owners writes down what it holds. */
  writesDisks(address: EntityAddress): boolean;
  /** Tells `turn` when enough copies hold everything up to the present state of the entity. */
  confirm(address: EntityAddress, acks: Acks, turn: Confirmed): void;
  /**
   * The same, but only once a majority has confirmed, after this call, that this node still leads.
   */
  confirmTerm(address: EntityAddress, acks: Acks, turn: Confirmed): void;
  /** Whether there is memory to remember one more call. */
  readonly remembersMore: boolean;
  /** The stamp of a commit that is made at `now`, in milliseconds of the monotonic clock. */
  hybridTime(now: number): HybridTime;
  /** The same without making a stamp: for ages, and for turns that commit nothing. */
  timeAt(now: number): HybridTime;
}

/** Two places in the stream of a copy. */
export interface CopyStanding {
  /** Everything up to here is shown. */
  readonly shown: LogPosition;
  /** Where the newest owner set was set: equal for equal sets. */
  readonly ownersSetAt: LogPosition;
}

/** Something that waits for replication. */
export interface Confirmed {
  /** Called once. */
  confirmed(confirmation: Confirmation): void;
}

export type Confirmation =
  | {
      readonly type: "ok";
      readonly copies: number;
      /** It is known to be on the disks of a majority. */
      readonly synced: boolean;
      readonly degraded: boolean;
    }
  /** It ran, but its outcome is unknown. */
  | { readonly type: "indeterminate" };

/** Keeps a partition from moving to another node while handlers run on it. */
export interface Moves {
  /** A handler awaits something. `call` and `handler` only tell calls and handlers apart. */
  began(partition: PartitionId, call: object, handler: object): void;
  /** Does nothing for a call that has not begun so. */
  ended(partition: PartitionId, call: object): void;
  /**
   * When a call should come back because it would hold up a move; 0 if it may begin.
   * @param deadlineAt of the call: one that cannot wait begins
   */
  retryAfterMs(partition: PartitionId, handler: object, deadlineAt: number): number;
}

/** Calls to other entities from inside a turn. */
export interface Calls {
  /** Makes a call. `done` is told its end, once, possibly before this returns. */
  ask(request: AskRequest, done: (end: AskEnd) => void): Ask;
}

/** A call from inside a turn. */
export interface Ask {
  /** Ends it with this error, because nobody waits for it any more. */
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
  /** Encoded; empty for none. */
  readonly input: Uint8Array;
  /** Named by the asking call and the path below it: the same whenever the turn runs. */
  readonly metadata: CallMetadata;
  /** The caller of the root call has the answers to all its calls below this number. */
  readonly settled: number;
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  /** Told what it was shown; `undefined` for a call in no session. */
  readonly noteSeen: ((seen: readonly SeenPosition[]) => void) | undefined;
}

/** How a call ended. */
export type TurnOutcome =
  | {
      readonly type: "ok";
      /** Encoded result; empty for `undefined`. */
      readonly value: Uint8Array;
      readonly copies: number;
      /** See `Confirmation`. */
      readonly synced: boolean;
      readonly degraded: boolean;
      readonly fromDedupe: boolean;
      /** For a call in a session: what it and the calls it made were shown. */
      readonly seen: readonly SeenPosition[];
    }
  | { readonly type: "failed"; readonly error: LatticeError }
  /** Nothing happened; the caller may agree to degraded service and send again. */
  | { readonly type: "degraded_offered" }
  /** Nothing happened: by this node's clock, which shows `time`, the call had ended long ago. */
  | { readonly type: "late"; readonly time: number };
