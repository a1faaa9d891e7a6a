/**
 * One call on this node, from its arrival to its answer.
 *
 *     waiting ─▶ running ─▶ confirming ─▶ settled
 *        └──────────┴─── cut off ───────────▲
 *
 * It waits for its entity, runs its operation, and is confirmed once enough copies hold what it did
 * or saw. An aborted turn settles at once, and its context is revoked: the handler cannot be
 * stopped, but can change nothing any more.
 */
import { stricterAcks, type Acks } from "../../model/acks.ts";
import type { Trace } from "../../definition/contexts.ts";
import { callId, type EntityName } from "../../model/ids.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { newestPositions, type SeenPosition } from "../../model/log-position.ts";
import { traceIdOf } from "../../model/traceparent.ts";
import { notInWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { Draft } from "../../state/draft.ts";
import type { Age } from "./age.ts";
import { isHeld } from "../context/call-chain.ts";
import type { Ask, Confirmed, CopyStanding, Confirmation } from "./ports.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import type { SubmittedTurn, TurnRequest } from "./turn-request.ts";
import type { RecordedSpan } from "./turn-span.ts";

export type TurnPhase = "waiting" | "running" | "confirming" | "settled";

/** The result of a turn while it waits for replication. */
export interface ConfirmingAnswer {
  /** The encoded result; of no use beside an error. */
  readonly value: Uint8Array;
  readonly error: LatticeError | undefined;
  /** It was found in the dedupe table. */
  readonly fromDedupe: boolean;
  /** It has a commit, which may stay even if it is never confirmed. */
  readonly hasCommit: boolean;
}

/** What a turn reports to those that run it. */
export interface TurnWatcher {
  /** Enough copies hold what it waits for, or the outcome is unknown. */
  confirmed(turn: Turn, confirmation: Confirmation): void;
  cancelled(turn: Turn): void;
  expired(turn: Turn): void;
  /** It has started to ask another entity. */
  beganAsking(turn: Turn): void;
  /** Makes the span of a turn. @param parent its caller's traceparent, "" for none */
  readonly spanBelow: (parent: string) => Trace;
}

/** A call that has reached its key by way of another. */
export interface Relayed {
  /** What `ctx.caller` shows. */
  readonly from: EntityName;
  /** Of the handler; `undefined`: the handler does not run. */
  readonly input: Uint8Array | undefined;
}

/** Why a turn must not commit. */
interface Rollback {
  readonly error: unknown;
  /** The turn only has to run again, so `error` also replaces whatever the handler throws instead. */
  readonly isRetried: boolean;
}

/** An ask without an answer so far. */
export interface OpenAsk {
  call: Ask | undefined;
  /** Among the open asks of its turn. */
  place: number;
}

export class Turn implements SubmittedTurn, WheelEntry, Age, Confirmed {
  readonly request: TurnRequest;
  readonly operation: RegisteredOperation;
  /** For an unattended call: of its wait at first, and then of its run. */
  deadlineAt: number;
  readonly #watcher: TurnWatcher;
  phase: TurnPhase = "waiting";
  /** Its place among the open turns of its node; 0: none. */
  openId = 0;
  /** It stands in the queue of its entity. */
  isQueued = false;
  ageTime: number;
  ageId: string;
  /** Copies to wait for. */
  acks: Acks;
  draft: Draft | undefined = undefined;
  /** Its answer once that is confirmed. */
  answer: ConfirmingAnswer | undefined = undefined;
  /** User code has started to run: from here on, the answer depends on what it saw. */
  hasRun = false;
  /** For a query on a follower's copy: the owners that hold it. 0 if this node leads the entity. */
  heldBy = 0;
  /**
   * For a query whose answer is compared with those of other owners: where its copy stood at the
   * start.
   */
  standing: CopyStanding | undefined = undefined;
  /** It is running, and its CPU time is being measured. */
  isTimed = false;
  /** The term that it runs in. */
  leadership: object | undefined = undefined;
  /** The run is over: the context refuses everything. */
  #isRevoked = false;
  #extras: TurnExtras | undefined = undefined;

  wheelTick: number = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  constructor(
    request: TurnRequest,
    operation: RegisteredOperation,
    bounds: { readonly deadlineAt: number; readonly acks: Acks },
    watcher: TurnWatcher,
  ) {
    this.request = request;
    this.operation = operation;
    this.deadlineAt = bounds.deadlineAt;
    this.acks = bounds.acks;
    this.#watcher = watcher;
    this.ageTime = request.metadata.ageTime;
    this.ageId = request.metadata.ageId;
  }

  get name(): EntityName {
    return this.request.address.name;
  }

  /** Called by another turn, which holds its entity meanwhile. */
  get isNested(): boolean {
    const { chain } = this.request.metadata;
    return chain.length > 0 && chain.some(isHeld);
  }

  /** Its function has no state: it runs at once on any node, and is not remembered. */
  get isStateless(): boolean {
    return this.operation.function.isStateless && !this.operation.isInternal;
  }

  get isAsking(): boolean {
    return this.#extras !== undefined && this.#extras.asks.length > 0;
  }

  /**
   * Started by the system or a trigger, so there is no caller that could agree to degraded service.
   */
  get isOwn(): boolean {
    return this.operation.isInternal || this.request.trigger !== undefined;
  }

  /** Must not take effect twice. */
  get isProtected(): boolean {
    return this.request.metadata.caller !== "" && !this.operation.isQuery && !this.isStateless;
  }

  get signal(): AbortSignal {
    const extras = this.#open();
    extras.abort ??= new AbortController();
    return extras.abort.signal;
  }

  /** Its own span, below its caller's. Made when something asks for it: most turns never have one. */
  get trace(): Trace {
    const extras = this.#open();
    extras.trace ??= this.#watcher.spanBelow(this.request.metadata.trace);
    return extras.trace;
  }

  /** `undefined` where the program records no traces. */
  get span(): RecordedSpan | undefined {
    return this.#extras?.span;
  }

  record(span: RecordedSpan): void {
    const extras = this.#open();
    extras.span = span;
    extras.trace = span.trace;
  }

  /** "" if the caller gave none and nothing has asked for one. */
  get traceIdIfAny(): string {
    const made = this.#extras?.trace;
    if (made !== undefined) return made.traceId;
    return this.request.metadata.trace === "" ? "" : traceIdOf(this.request.metadata.trace);
  }

  /** Identifies the call in log lines and errors; an unprotected call uses the id of its span. */
  get callId(): string {
    const { caller, number, path } = this.request.metadata;
    return caller === "" ? this.trace.spanId : callId(caller, number, path);
  }

  /** Another turn was run before it, at the request of a hook. */
  get hadPrelude(): boolean {
    return this.#extras?.hadPrelude === true;
  }

  /** Waits again, while that turn runs. */
  waitForPrelude(): void {
    this.phase = "waiting";
    this.#open().hadPrelude = true;
  }

  /** Stand-ins for the other entities that it changes (`Turns.join`). */
  get joined(): readonly Turn[] | undefined {
    return this.#extras?.joined;
  }

  addJoined(other: Turn): void {
    (this.#open().joined ??= []).push(other);
    this.acks = stricterAcks(this.acks, other.acks);
  }

  /** Set by a hook before the handler runs. */
  get relayed(): Relayed | undefined {
    return this.#extras?.relayed;
  }

  set relayed(relayed: Relayed | undefined) {
    this.#open().relayed = relayed;
  }

  get hasAfterCommit(): boolean {
    return this.#extras?.afterCommit !== undefined;
  }

  get afterCommit(): readonly (() => void | Promise<void>)[] {
    return this.#extras?.afterCommit ?? nothingToRun;
  }

  /** Called by the store. */
  confirmed(confirmation: Confirmation): void {
    this.#watcher.confirmed(this, confirmation);
  }

  cancel(): void {
    if (this.phase !== "settled") this.#watcher.cancelled(this);
  }

  expire(): void {
    if (this.phase !== "settled") this.#watcher.expired(this);
  }

  /** The run has ended, by itself or not. */
  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** It was cut off while its handler may still be running. */
  get wasAborted(): boolean {
    return this.#extras?.endedBecause !== undefined;
  }

  /** @throws LatticeError `cancelled` once the run is over. */
  checkActive(): void {
    if (!this.#isRevoked) return;
    const { functionName, key } = this.request.address;
    const why = this.#extras?.endedBecause?.message ?? "its run is over";
    throw new LatticeError(
      "cancelled",
      `${this.label}: this context can no longer be used: ${why}`,
      { function: functionName, key },
    );
  }

  /** Revokes the context. `reason`: why the turn was aborted; absent: the run is over. */
  revoke(reason?: LatticeError): void {
    if (this.#isRevoked) return;
    this.#isRevoked = true;
    this.draft?.revoke();
    if (reason !== undefined) this.#open().endedBecause = reason;
    if (this.#extras !== undefined) this.#tell(this.#extras, reason);
  }

  /** Notifies everything that waits inside the handler that its run is over. */
  #tell(extras: TurnExtras, reason: LatticeError | undefined): void {
    if (extras.joined !== undefined) for (const other of extras.joined) other.revoke(reason);
    if (reason !== undefined) {
      extras.abort?.abort(reason);
      for (const { call } of [...extras.asks]) call?.cancel(reason);
    }
    if (extras.onRevoke === undefined) return;
    const listeners = extras.onRevoke;
    extras.onRevoke = undefined;
    const ended = reason ?? new LatticeError("cancelled", `${this.label}: its run is over`);
    for (const listener of listeners) listener(ended);
  }

  /** Calls `listener` when the context is revoked; returns a function that removes it. */
  onRevoke(listener: (reason: LatticeError) => void): () => void {
    const extras = this.#open();
    extras.onRevoke ??= new Set();
    extras.onRevoke.add(listener);
    return () => extras.onRevoke?.delete(listener);
  }

  /** Runs after the commit. @throws LatticeError `overloaded` beyond 256. */
  addAfterCommit(run: () => void | Promise<void>): void {
    const extras = this.#open();
    extras.afterCommit ??= [];
    if (extras.afterCommit.length >= afterCommitMax) {
      throw new LatticeError(
        "overloaded",
        `${this.label}: at most ${afterCommitMax} calls of ctx.afterCommit in one run`,
      );
    }
    extras.afterCommit.push(run);
  }

  /** What the calls that it made were shown. */
  get seenByAsks(): readonly SeenPosition[] {
    return this.#extras?.seen ?? nothingSeen;
  }

  noteSeen(seen: readonly SeenPosition[]): void {
    if (seen.length === 0) return;
    const extras = this.#open();
    extras.seen = newestPositions([...(extras.seen ?? nothingSeen), ...seen]).slice(
      0,
      limits.seenPositionsMax - 3,
    );
  }

  /** It has asked a handler, which may have taken effect whatever becomes of this turn. */
  get mayHaveChangedOthers(): boolean {
    return (this.#extras?.changingAskCount ?? 0) > 0;
  }

  /** @param by 1 for an ask of a handler, −1 once that is known not to have run */
  countChangingAsk(by: 1 | -1): void {
    // Those that are cancelled with the turn may still run.
    if (!this.#isRevoked) this.#open().changingAskCount += by;
  }

  /** Numbers the asks of one run from 1, the same way in every retry. */
  nextAskNumber(): number {
    const extras = this.#open();
    extras.askNumber += 1;
    return extras.askNumber;
  }

  /** Set `call` of what it returns, which is cancelled when the turn is aborted. */
  beginAsk(): OpenAsk {
    const extras = this.#open();
    const ask: OpenAsk = { call: undefined, place: extras.asks.length };
    extras.asks.push(ask);
    if (extras.asks.length === 1 && this.phase === "running") this.#watcher.beganAsking(this);
    return ask;
  }

  endAsk(ask: OpenAsk): void {
    const asks = this.#extras?.asks;
    if (asks?.[ask.place] !== ask) return;
    const last = asks.pop()!;
    if (last === ask) return;
    last.place = ask.place;
    asks[ask.place] = last;
  }

  /** Notes what `ctx.fail` is about to throw: only then may its code reach the caller. */
  refuse(refusal: LatticeError): LatticeError {
    this.#open().refusal = refusal;
    return refusal;
  }

  /**
   * Notes an error that the system threw into the handler and that may reach the caller unchanged.
   */
  passOn<E>(error: E): E {
    const mayPass = error instanceof LatticeError && (error.retryable || error.indeterminate);
    return mayPass ? this.letPass(error) : error;
  }

  /** Notes that an internal error may reach the caller unchanged, whatever its code. */
  letPass<E>(error: E): E {
    if (!(error instanceof LatticeError)) return error;
    const extras = this.#open();
    extras.passable ??= new Set();
    extras.passable.add(error);
    return error;
  }

  /**
   * Like `passOn`, for a send, timer or task that has no room just now. The changes that the handler has
   * made so far may depend on it, so they are rolled back.
   */
  passOnRefusedWrite<E>(error: E): E {
    const isTemporary = error instanceof LatticeError && error.retryable;
    if (isTemporary && this.draft!.hasChanges) this.rollBack(error);
    return this.passOn(error);
  }

  /** Makes the turn fail instead of commit, even if its handler catches this error. */
  rollBack<E>(error: E): E {
    if (!this.#isRevoked && this.rollback?.isRetried !== true) {
      const isRetried = error instanceof LatticeError && error.code === "aborted";
      this.#open().rollback = { error, isRetried };
    }
    return error;
  }

  get rollback(): Rollback | undefined {
    return this.#extras?.rollback;
  }

  isRefusal(error: unknown): error is LatticeError {
    return error !== undefined && error === this.#extras?.refusal;
  }

  isPassable(error: unknown): error is LatticeError {
    return this.#extras?.passable?.has(error) === true;
  }

  #open(): TurnExtras {
    this.#extras ??= new TurnExtras();
    return this.#extras;
  }

  /** Its name in messages: `cart/alice add`. */
  get label(): string {
    return `${this.name} ${this.request.operation}`;
  }
}

/**
 * Rarely used fields, kept apart because every field of a turn costs memory and time with every
 * call.
 */
class TurnExtras {
  /** Without an answer so far. */
  readonly asks: OpenAsk[] = [];
  askNumber = 0;
  changingAskCount = 0;
  /** What `ctx.fail` threw. */
  refusal: LatticeError | undefined = undefined;
  /** What asks and sends threw into the handler. */
  passable: Set<unknown> | undefined = undefined;
  abort: AbortController | undefined = undefined;
  onRevoke: Set<(reason: LatticeError) => void> | undefined = undefined;
  afterCommit: (() => void | Promise<void>)[] | undefined = undefined;
  endedBecause: LatticeError | undefined = undefined;
  rollback: Rollback | undefined = undefined;
  hadPrelude = false;
  joined: Turn[] | undefined = undefined;
  relayed: Relayed | undefined = undefined;
  seen: readonly SeenPosition[] | undefined = undefined;
  trace: Trace | undefined = undefined;
  span: RecordedSpan | undefined = undefined;
}

const nothingToRun: readonly (() => void)[] = [];
const nothingSeen: readonly SeenPosition[] = [];
/** Calls of `ctx.afterCommit` in one run. */
export const afterCommitMax = 256;
