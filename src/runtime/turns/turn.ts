/**
 * One call on this node, from its arrival to its answer.
 *
 *     waiting ◀─▶ running ─▶ confirming ─▶ settled
 *        └───────────┴─── cut off ───────────▲
 *
 * It waits for its entity, runs its operation, and is confirmed once enough copies hold what it did
 * or saw. An aborted turn settles at once, and its context is revoked: the handler cannot be
 * stopped, but can change nothing any more.
 */
import type { Trace } from "../../definition/contexts.ts";
import { stricterAcks, type OwnAcks } from "../../model/acks.ts";
import { assert } from "../../model/assert.ts";
import { LatticeError } from "../../model/error.ts";
import { callId, type EntityName } from "../../model/ids.ts";
import type { SeenPosition } from "../../model/log-position.ts";
import { traceIdOf } from "../../model/traceparent.ts";
import { notInWheel, type WheelEntry } from "../../platform/deadline-wheel.ts";
import type { Draft } from "../../state/draft.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import type { Age } from "./age.ts";
import { isHeld } from "./call-chain.ts";
import { OpenCalls } from "./open-calls.ts";
import type { Confirmed, CopyStanding, Confirmation } from "./ports.ts";
import { SeenByCalls } from "./seen-by-calls.ts";
import type { TransactionPart } from "./transaction-part.ts";
import { isUnattended, type SubmittedTurn, type TurnRequest } from "./turn-request.ts";
import type { RecordedSpan } from "./turn-span.ts";

export type TurnPhase = "waiting" | "running" | "confirming" | "settled";

/** A turn commits at most once, only while it runs, and is answered once. */
function mayFollow(phase: TurnPhase, next: TurnPhase): boolean {
  if (next === "settled") return phase !== "settled";
  if (next === "confirming") return phase === "running";
  // A turn that was about to run may be sent back to wait.
  return phase === "waiting" || (phase === "running" && next === "waiting");
}

/** The result of a turn while it waits for replication. */
export interface ConfirmingAnswer {
  /** The encoded result, which is ignored if `error` is set. */
  readonly value: Uint8Array;
  readonly error: LatticeError | undefined;
  /** Whether the answer came from the dedupe table. */
  readonly fromDedupe: boolean;
  /** Whether the turn made a commit, which may survive even if it is never confirmed. */
  readonly hasCommit: boolean;
  /** Whether a query has read only what was on disk already, so that it waits for no disk. */
  isDurable: boolean;
}

/** The events that a turn reports to `Turns`. */
export interface TurnWatcher {
  /** Called when enough copies hold what the turn wrote or read, or the outcome is unknown. */
  confirmed(turn: Turn, confirmation: Confirmation): void;
  cancelled(turn: Turn): void;
  expired(turn: Turn): void;
  resume(turn: Turn, goOn: () => void): void;
  promote(turn: Turn): void;
  /**
   * Creates the tracing span of a turn.
   * @param parent the caller's traceparent, or "" for none
   */
  readonly spanBelow: (parent: string) => Trace;
}

/**
 * The origin and input of a call that another entity has passed on, such as an event for a
 * subscriber.
 */
export interface Relayed {
  /** The entity that `ctx.caller` shows. */
  readonly from: EntityName;
  /** The handler's encoded input, or `undefined` to skip the handler. */
  readonly input: Uint8Array | undefined;
}

/** The work that a handler has begun with `ctx` (`context/open-work.ts`). */
export interface HandlerWork {
  /** Whether nothing is open, and nothing has failed. */
  readonly isEmpty: boolean;
  /** Lets the work end that the handler has left behind. Rejects if some of it has failed unnoticed. */
  finish(): Promise<void>;
  /** Throws if code has changed anything since the work was finished. */
  checkUnchanged(): void;
  /** Notes a change other than a write to the state, such as a send. */
  changed(): void;
}

/** Why a turn must not commit. */
interface Rollback {
  readonly error: unknown;
  /**
   * Whether a retry may succeed. If so, `error` also replaces any other error that the handler
   * throws.
   */
  readonly isRetried: boolean;
}

export class Turn implements SubmittedTurn, WheelEntry, Age, Confirmed {
  readonly request: TurnRequest;
  /** The code to run. A deploy replaces it until the turn begins. */
  operation: RegisteredOperation;
  /**
   * The deadline on the monotonic clock. A call from an outbox or a trigger, such as a timer, gets
   * a new deadline when it starts to run.
   */
  deadlineAt: number;
  readonly #watcher: TurnWatcher;
  #phase: TurnPhase = "waiting";
  /** Numbers the open turns in the order of their opening. It is 0 if the turn was never open. */
  openId = 0;
  openIndex = 0;
  /** The turn's `Place` in the backlog, while it waits there. */
  place: object | undefined = undefined;
  /** The `CallNames` of this run. In a `WeakMap`, they would keep the turn alive until a full garbage collection. */
  names: object | undefined = undefined;
  /** Whether the turn is waiting in its entity's queue. */
  isQueued = false;
  ageTime: number;
  ageId: string;
  /** How many copies must hold the turn's change before it is answered. */
  acks: OwnAcks;
  draft: Draft | undefined = undefined;
  /** The answer to send once replication has confirmed the turn. */
  answer: ConfirmingAnswer | undefined = undefined;
  /**
   * Whether user code has started. From then on, the answer depends on the state that the code
   * read.
   */
  hasRun = false;
  /** Whether the handler has drawn a random number, so that another run may pass on other values. */
  hasDrawn = false;
  /**
   * How many owners hold the follower's copy that this query reads, or 0 if this node leads the
   * entity.
   */
  heldBy = 0;
  /**
   * How up to date the local copy was when the query began. It is set only if the answer will be
   * compared with those of other replicas.
   */
  standing: CopyStanding | undefined = undefined;
  /** Whether the turn's CPU time is being measured right now. */
  isTimed = false;
  /** Whether the turn got to begin, even if a hook then refused it. */
  hasBegun = false;
  /**
   * The time from the turn's arrival until it began. Like `runningMs`, it is a whole number, which
   * V8 stores without an allocation.
   */
  queuedMs = 0;
  /** The time from the turn's beginning until its handler had ended. */
  runningMs = 0;
  /** Whether `runningMs` includes other turns, which were timed together with this one. */
  isTimeShared = false;
  /** Identifies the primary's term in which the turn began. */
  leadership: object | undefined = undefined;
  #isRevoked = false;
  #extras: TurnExtras | undefined = undefined;

  wheelTick: number = notInWheel;
  wheelNext: WheelEntry | undefined = undefined;
  wheelPrevious: WheelEntry | undefined = undefined;

  constructor(
    request: TurnRequest,
    operation: RegisteredOperation,
    bounds: { readonly deadlineAt: number; readonly acks: OwnAcks },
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

  get phase(): TurnPhase {
    return this.#phase;
  }

  /** Moves the turn to its next phase. */
  enter(next: TurnPhase): void {
    if (!mayFollow(this.#phase, next)) this.#refusePhase(next);
    this.#phase = next;
  }

  #refusePhase(next: TurnPhase): void {
    assert(false, `${this.label} is ${this.#phase}, and cannot become ${next}`);
  }

  get name(): EntityName {
    return this.request.address.name;
  }

  /** Whether the call comes from another turn that keeps its own entity locked meanwhile. */
  get isNested(): boolean {
    const { chain } = this.request.metadata;
    return chain.length > 0 && chain.some(isHeld);
  }

  /**
   * Whether the turn's function has no state, so that it runs at once on any node, without
   * deduplication.
   */
  get isStateless(): boolean {
    return this.operation.function.isStateless && !this.operation.isInternal;
  }

  /**
   * Whether the node itself started the turn, internally or through a trigger such as a timer. Such
   * a turn has no caller who could agree to run it without a majority.
   */
  get isOwn(): boolean {
    return this.operation.isInternal || this.request.trigger !== undefined;
  }

  get isUnattended(): boolean {
    return isUnattended(this.request);
  }

  /** Whether the call is deduplicated, so that retries cannot take effect twice. */
  get isProtected(): boolean {
    const { isQuery, isTransaction } = this.operation;
    if (this.request.metadata.caller === "" || isQuery || this.isCalledPart) return false;
    return !this.isStateless || isTransaction === true;
  }

  /** Whether the turn waits for others in the queue `queueName`, and makes them wait while it runs. */
  get isExclusive(): boolean {
    return !this.operation.isQuery && (this.isStateless ? this.isProtected : !this.isCalledPart);
  }

  /** A transaction without state excludes only repetitions of its own call, so that is its queue. */
  get queueName(): string {
    if (!this.isStateless || !this.isProtected) return this.name;
    const { caller, number, path } = this.request.metadata;
    return `${this.name}\n${callId(caller, number)}\n${path}`;
  }

  /** The work that the handler has begun with `ctx`, once it has begun some. */
  get work(): HandlerWork | undefined {
    return this.#extras?.work;
  }

  set work(work: HandlerWork | undefined) {
    this.#open().work = work;
  }

  /** Whether more has to happen between the end of the handler's code and its commit (`run-ending.ts`). */
  get hasOpenWork(): boolean {
    if (this.#extras === undefined) return false;
    const { work, part } = this.#extras;
    return work?.isEmpty === false || (part !== undefined && (part.isRoot || !part.calls.isEmpty));
  }

  /** The calls and searches that the turn has made. */
  get calls(): OpenCalls {
    return (this.#open().calls ??= new OpenCalls());
  }

  get callsIfAny(): OpenCalls | undefined {
    return this.#extras?.calls;
  }

  /** The turn's part in a transaction, if it has one. */
  get part(): TransactionPart | undefined {
    return this.#extras?.part;
  }

  set part(part: TransactionPart | undefined) {
    this.#open().part = part;
  }

  get isCalledPart(): boolean {
    return this.#extras?.part?.isRoot === false;
  }

  /** The turn that has taken over this one's call, such as after a conflict has ended its transaction. */
  get successor(): Turn | undefined {
    return this.#extras?.successor;
  }

  set successor(next: Turn | undefined) {
    this.#open().successor = next;
  }

  get signal(): AbortSignal {
    const extras = this.#open();
    extras.abort ??= new AbortController();
    return extras.abort.signal;
  }

  /** The ids of the turn's span, a child of its caller's. They are created on first use. */
  get trace(): Trace {
    const extras = this.#open();
    extras.trace ??= this.#watcher.spanBelow(this.request.metadata.trace);
    return extras.trace;
  }

  /** The turn's recorded span, or `undefined` if the program has no tracer. */
  get span(): RecordedSpan | undefined {
    return this.#extras?.span;
  }

  record(span: RecordedSpan): void {
    const extras = this.#open();
    extras.span = span;
    extras.trace = span.trace;
  }

  /** The turn's trace id, or "" if the caller sent none and none has been created. */
  get traceIdIfAny(): string {
    const made = this.#extras?.trace;
    if (made !== undefined) return made.traceId;
    return this.request.metadata.trace === "" ? "" : traceIdOf(this.request.metadata.trace);
  }

  /** Identifies the call in log lines and errors. A call without a caller id uses its span id. */
  get callId(): string {
    const { caller, number, path } = this.request.metadata;
    return caller === "" ? this.trace.spanId : callId(caller, number, path);
  }

  /**
   * Whether this turn was already postponed for a prelude: a preparatory turn, such as `onExpire`,
   * that a hook asked to run first.
   */
  get hadPrelude(): boolean {
    return this.#extras?.hadPrelude === true;
  }

  /** Returns the turn to waiting while another turn, requested by a hook, runs first. */
  waitForPrelude(): void {
    this.enter("waiting");
    this.#open().hadPrelude = true;
  }

  /**
   * The placeholder turns that hold the changes to the other entities in this turn's commit,
   * if it has used `ctx.transact`.
   */
  get joined(): readonly Turn[] | undefined {
    return this.#extras?.joined;
  }

  /** Whether other keys may commit with this turn. */
  get hasOtherKeys(): boolean {
    return this.#extras !== undefined && (this.joined ?? this.part) !== undefined;
  }

  addJoined(other: Turn): void {
    (this.#open().joined ??= []).push(other);
    this.acks = stricterAcks(this.acks, other.acks);
  }

  /**
   * The caller and input that the handler sees instead of the request's, if a hook has set them.
   */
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

  /** Called by the store when replication has confirmed the turn, or its outcome is unknown. */
  confirmed(confirmation: Confirmation): void {
    this.#watcher.confirmed(this, confirmation);
  }

  /** Calls `goOn`, which settles a promise that the handler awaits, when there is time for it. */
  resume(goOn: () => void): void {
    this.#watcher.resume(this, goOn);
  }

  /** Makes the running handler the root of a transaction. It must not be a part of one, or run on a fork. */
  promote(): void {
    this.#watcher.promote(this);
  }

  cancel(): void {
    if (this.phase !== "settled") this.#watcher.cancelled(this);
    else this.successor?.cancel();
  }

  expire(): void {
    if (this.phase !== "settled") this.#watcher.expired(this);
  }

  /**
   * Whether the handler has finished or been aborted, so that its context can no longer be used.
   */
  get isRevoked(): boolean {
    return this.#isRevoked;
  }

  /** Whether the turn was aborted. Its handler may still be running. */
  get wasAborted(): boolean {
    return this.#extras?.endedBecause !== undefined;
  }

  /** The error for work that the turn has left behind. Its context must have been revoked. */
  get endedBecause(): LatticeError {
    const reason = this.#extras?.endedBecause;
    return reason ?? new LatticeError("cancelled", `${this.label}: its run is over`);
  }

  /**
   * Checks that the turn's context may still be used.
   * @param isWork whether a transaction is incomplete without this use. A late timeout is not
   * @throws LatticeError `cancelled` once the turn has finished running or was aborted.
   */
  checkActive(isWork = true): void {
    if (!this.#isRevoked) return;
    if (isWork) this.part?.calls.usedTooLate();
    const { functionName, key } = this.request.address;
    const why = this.#extras?.endedBecause?.message ?? "its run is over";
    throw new LatticeError(
      "cancelled",
      `${this.label}: this context can no longer be used: ${why}`,
      { function: functionName, key },
    );
  }

  /**
   * Notes that the turn is being aborted, and returns false if that has begun already. An abort
   * cancels the turn's calls, which may end its transaction and so cancel the turn itself.
   */
  beginCutOff(): boolean {
    const extras = this.#open();
    if (extras.isCutOff) return false;
    extras.isCutOff = true;
    return true;
  }

  /**
   * Makes the handler's context unusable.
   * @param reason why the turn was aborted; omitted if the handler ended by itself
   */
  revoke(reason?: LatticeError): void {
    if (this.#isRevoked) return;
    this.#isRevoked = true;
    this.draft?.revoke();
    if (reason !== undefined) this.#open().endedBecause = reason;
    if (this.#extras !== undefined) this.#tell(this.#extras, reason);
  }

  /**
   * Revokes the other turns of this turn's transaction, and calls the `onRevoke` listeners. With a
   * `reason`, also aborts this turn's signal and cancels its nested calls.
   */
  #tell(extras: TurnExtras, reason: LatticeError | undefined): void {
    if (extras.joined !== undefined) for (const other of extras.joined) other.revoke(reason);
    if (reason !== undefined) {
      extras.abort?.abort(reason);
      extras.calls?.cancelAll(reason);
    }
    if (extras.onRevoke === undefined) return;
    const listeners = extras.onRevoke;
    extras.onRevoke = undefined;
    const ended = (): LatticeError => this.endedBecause;
    for (const listener of listeners) listener(ended);
  }

  /**
   * Calls `listener` when the context is revoked; returns a function that removes it. The reason is
   * made on demand, because its stack trace is a large part of the cost of a transaction.
   */
  onRevoke(listener: (reason: () => LatticeError) => void): () => void {
    const extras = this.#open();
    extras.onRevoke ??= new Set();
    extras.onRevoke.add(listener);
    return () => extras.onRevoke?.delete(listener);
  }

  /**
   * Registers a callback of `ctx.afterCommit`.
   * @throws LatticeError `too_large` beyond `afterCommitMax` callbacks
   */
  addAfterCommit(run: () => void | Promise<void>): void {
    const extras = this.#open();
    extras.afterCommit ??= [];
    if (extras.afterCommit.length >= afterCommitMax) {
      const why = `one run can call ctx.afterCommit ${afterCommitMax} times: loop inside one callback`;
      throw this.letPass(new LatticeError("too_large", why));
    }
    extras.afterCommit.push(run);
  }

  /** What the turn's calls and searches have seen, if it belongs to a session. */
  get seen(): SeenByCalls | undefined {
    return this.#extras?.seen;
  }

  noteSeen(seen: readonly SeenPosition[]): void {
    if (seen.length > 0) (this.#open().seen ??= new SeenByCalls()).add(seen);
  }

  /** Whether the turn has not committed, and every handler that it has called is in that state too. */
  async hasNoEffect(): Promise<boolean> {
    if (this.successor !== undefined) return this.successor.hasNoEffect();
    if (this.phase !== "waiting" && this.phase !== "running") return false;
    return this.callsIfAny?.haveNoEffect() ?? true;
  }

  /** How many calls the turn has made, plus the keys that it has used with `ctx.transact`. */
  get reachedCount(): number {
    return (this.callsIfAny?.madeCount ?? 0) + (this.joined?.length ?? 0);
  }

  /**
   * Records the error that `ctx.fail` is about to throw, which allows its code to reach the caller.
   */
  refuse(refusal: LatticeError): LatticeError {
    this.#open().refusal = refusal;
    return refusal;
  }

  /**
   * Lets an error that the runtime throws into the handler reach the caller unchanged, if it is
   * retryable or indeterminate. Returns the error.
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
   * Handles the error of a refused send, timer or task, and returns it. A retryable error, such as
   * a lack of capacity, may reach the caller unchanged (see `passOn`). It also rolls back any
   * changes that the handler has made, because they may rely on the refused work.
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

  /** Whether the turn was aborted while it waited for something other than calls and searches. */
  get wasStuck(): boolean {
    return this.hasRun && this.wasAborted && (this.callsIfAny?.awaitedCount ?? 0) === 0;
  }

  noteDegradedRead(): void {
    this.#open().hasDegradedRead = true;
  }

  /** Whether a watched query has read a key that was served without a majority. */
  get hasDegradedRead(): boolean {
    return this.#extras?.hasDegradedRead === true;
  }

  noteTimeRead(): void {
    this.#open().hasReadTime = true;
  }

  /** Whether a watched query, or a query that it calls, has used `ctx.now` in this turn. */
  get hasReadTime(): boolean {
    return this.#extras?.hasReadTime === true;
  }

  get hasRefused(): boolean {
    return this.#extras?.refusal !== undefined;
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

  /** The turn's name in messages, such as `cart/alice add`. */
  get label(): string {
    return `${this.name} ${this.request.operation}`;
  }
}

/**
 * Rarely used fields, kept apart because every field of a turn costs memory and time with every
 * call.
 */
export class TurnExtras {
  calls: OpenCalls | undefined = undefined;
  work: HandlerWork | undefined = undefined;
  /** What `ctx.fail` threw. */
  refusal: LatticeError | undefined = undefined;
  /** The errors that the system threw into the handler and that may reach the caller unchanged. */
  passable: Set<unknown> | undefined = undefined;
  abort: AbortController | undefined = undefined;
  onRevoke: Set<(reason: () => LatticeError) => void> | undefined = undefined;
  afterCommit: (() => void | Promise<void>)[] | undefined = undefined;
  endedBecause: LatticeError | undefined = undefined;
  isCutOff = false;
  rollback: Rollback | undefined = undefined;
  hadPrelude = false;
  hasDegradedRead = false;
  hasReadTime = false;
  joined: Turn[] | undefined = undefined;
  part: TransactionPart | undefined = undefined;
  successor: Turn | undefined = undefined;
  relayed: Relayed | undefined = undefined;
  seen: SeenByCalls | undefined = undefined;
  trace: Trace | undefined = undefined;
  span: RecordedSpan | undefined = undefined;
}

const nothingToRun: readonly (() => void)[] = [];
/** The maximum number of `ctx.afterCommit` calls in one run. */
export const afterCommitMax = 256;
