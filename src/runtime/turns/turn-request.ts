/** The request to run a call on this node, and the handle with which its sender can cancel it. */
import type { Caller } from "../../definition/contexts.ts";
import { plainMetadata, type CallMetadata } from "../../model/call-metadata.ts";
import type { LatticeError } from "../../model/error.ts";
import type { LogPosition } from "../../model/log-position.ts";
import type { Value } from "../../model/value.ts";
import type { CallOrder } from "../../wire/messages.ts";
import type { EntityAddress } from "./entity-address.ts";
import type { TurnOutcome } from "./ports.ts";
import { isBackgroundAsk } from "./retention.ts";

/**
 * A call to be run as a turn. Requests are on the hot path, so always build them with the same
 * properties in the same order.
 */
export interface TurnRequest {
  readonly address: EntityAddress;
  readonly operation: string;
  /** The encoded input, empty if there is none. It is decoded only when the turn starts. */
  readonly input: Uint8Array;
  readonly metadata: CallMetadata;
  /**
   * The caller has received the answers to all its calls to this entity with a sequence number
   * below this.
   */
  readonly received: number;
  /**
   * The caller has received the answers to all its calls, to any entity, with a sequence number
   * below this.
   */
  readonly settled: number;
  /**
   * Whether the call was sent before, so that an earlier attempt may have run or may still arrive.
   */
  readonly retry: boolean;
  /** Whether the caller allows the call to run without a majority of the owners. */
  readonly degradedAllowed: boolean;
  /** The newest log position of the partition that the caller's session has seen, if any. */
  readonly seen: LogPosition | undefined;
  /** The cause of a turn that has no caller, such as a timer. */
  readonly trigger: Trigger | undefined;
  /** When the call reached this node, in milliseconds of the monotonic clock. */
  readonly arrivedAt: number;
  /**
   * The caller's deadline, in milliseconds of the monotonic clock. The function's own may be
   * earlier.
   */
  readonly deadlineAt: number;
  /** Receives the call's outcome. Called exactly once, possibly before `submit` returns. */
  settle(outcome: TurnOutcome): void;
  /**
   * Is told that the operation has failed, before that is confirmed. Returns whether the failure
   * must be recorded like that of a retry, because the call has copies.
   */
  noteFailure?(): boolean;
  /** The call's place among its caller's calls to this key, if they must take effect in order. */
  readonly order?: CallOrder | undefined;
  /** The batch of sends that the call belongs to, if any. */
  readonly batch?: TurnBatch;
  /** Whether the call came from a client or another node. */
  readonly isRemote?: boolean;
  /** Identifies the connection of the client that made the call, if it is connected to this node. */
  readonly connection?: object | undefined;
  /** If present, the input and result may pass through it instead of being decoded. */
  readonly plain?: PlainValues | undefined;
  /** The same query on further keys, which runs right after this one, unless this one never begins. */
  readonly series?: QuerySeries | undefined;
  /** Whether this query is a later one of a series, and so the rest of work that has begun. */
  readonly continuesSeries?: boolean;
}

/** Queries that differ only in their keys. They are looked up, admitted and scheduled as one. */
export interface QuerySeries {
  /** Returns the request for the next key, or `undefined` if no more should begin now. */
  next(): TurnRequest | undefined;
  /** Receives a query of the series that could not be answered at once. */
  waits(turn: SubmittedTurn): void;
}

/** Exchanges a call's input and result with a caller in this process. */
export interface PlainValues {
  /** Returns the input, for the operation to keep. Called only if there is one. */
  copyInput?(): Value;
  /**
   * Receives a plain result (see `plain-result.ts`), which still belongs to the operation. It counts
   * only if the turn succeeds. Any other result arrives encoded, in the turn's outcome.
   */
  takeResult(result: Value, bytes: number): void;
  /** The `bytes` that came with the result, which is the size of its encoding; otherwise 0. */
  readonly resultBytes: number;
}

/** The size of the result that a turn has answered with. */
export function resultBytesOf({ plain }: TurnRequest, outcome: TurnOutcome): number {
  return outcome.type === "ok" ? Math.max(plain?.resultBytes ?? 0, outcome.value.length) : 0;
}

/** Calls that run one after another, each without waiting for the copies of the one before. */
export interface TurnBatch {
  /**
   * Whether the next call may begin in the term that `leadership` identifies. In another term, the
   * commits of the earlier calls may have been lost.
   */
  mayBegin(leadership: object): boolean;
  /** Reports that a call has run, or been refused with `error`, and only its commit remains. */
  ran(error: LatticeError | undefined): void;
}

/**
 * The cause of a turn that has no caller, such as a timer. The turn is retried until it takes
 * effect.
 */
export interface Trigger {
  /** What `ctx.caller` shows, apart from the principal. */
  readonly caller: Caller;
  /**
   * Values that identify this turn across all its retries. Its `ctx.callId`, and those of the handlers
   * that it calls, are derived from them.
   */
  readonly identity: readonly (string | number)[];
}

/** A handle for cancelling a submitted call. */
export interface SubmittedTurn {
  /**
   * Fails the call with `cancelled`: drops it if it is queued, aborts it if it is running. Does
   * nothing once it has run.
   */
  cancel(): void;
  /** Whether the call is certain to have changed nothing so far. Absent if it cannot tell. */
  hasNoEffect?(): boolean | Promise<boolean>;
}

/** A root call that the node itself makes. */
export interface OwnCall extends Pick<TurnRequest, "operation" | "input"> {
  readonly trigger?: Trigger;
  /** The call's metadata. The default has no caller and no principal. */
  readonly metadata?: CallMetadata;
}

/**
 * A call that the node itself makes, with its target, its times and the callback for its outcome.
 */
export interface OwnTurn
  extends OwnCall, Pick<TurnRequest, "address" | "arrivedAt" | "deadlineAt" | "settle"> {
  /** Whether the turn may run without a majority of the owners. @default false */
  readonly degradedAllowed?: boolean;
}

/** Builds the request for a turn that has no caller. */
export function ownTurn({
  address,
  operation,
  input,
  trigger,
  metadata = plainMetadata,
  degradedAllowed = false,
  arrivedAt,
  deadlineAt,
  settle,
}: OwnTurn): TurnRequest {
  return {
    address,
    operation,
    input,
    metadata,
    received: 0,
    settled: 0,
    retry: false,
    degradedAllowed,
    seen: undefined,
    trigger,
    arrivedAt,
    deadlineAt,
    settle,
  };
}

/** Whether a call is an ask or a later stage of a chain, and so part of a call that has begun. */
export function isPartOfCall({ metadata }: Pick<TurnRequest, "metadata">): boolean {
  return metadata.chain.length > 0 || metadata.path !== "";
}

/** Whether a call is the run of a watched query, or one of its reads. */
export function isWatched({ metadata }: Pick<TurnRequest, "metadata">): boolean {
  return metadata.readTag !== "";
}

/**
 * Whether a call comes from an outbox or from a trigger such as a timer. No caller waits for such a
 * call, and it is retried until answered.
 */
export function isUnattended({ metadata, trigger }: TurnRequest): boolean {
  return metadata.outbox || trigger !== undefined;
}

/** Whether a call is unattended, or is nested in one that is. */
export function isBackgroundWork(request: TurnRequest): boolean {
  return isUnattended(request) || isBackgroundAsk(request.metadata);
}

/**
 * A result of the `admit` hook that makes a turn (one run of a handler) wait while another turn
 * runs first on the same entity. The waiting turn then goes through `admit` again, with
 * `hadPrelude` set.
 */
export interface Prelude {
  readonly type: "prelude";
  readonly call: OwnCall;
  /** Returns the error for the waiting turn if the turn that ran ahead of it fails. */
  readonly failure: (outcome: TurnOutcome) => LatticeError;
}
