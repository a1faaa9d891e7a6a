/**
 * Implements `await ctx.get(…).operation(input)`, with which a running handler calls another entity
 * through the `Calls` interface. The call carries the age of the outermost call and the chain of
 * entities locked so far, and a name that every run of the handler repeats. Aborting the handler
 * ends the call.
 */
import type { AskOptions } from "../../definition/calling/call-options.ts";
import { noBytes } from "../../model/empty.ts";
import { metadataOfAsk } from "../../model/call-metadata.ts";
import { isCutShort, LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { callDigest } from "../../state/envelope/outcome.ts";
import { ageIdOf } from "../turns/age.ts";
import { holdForOwners, holdInOrder, needsOwners } from "./ask-gate.ts";
import { hasName, nameOfCall, nameOfPart, nameOfRead, type SettlingName } from "./ask-names.ts";
import { chainFrom, entityOf, readable } from "./call-chain.ts";
import { runsAsNew } from "./changed-ask.ts";
import type { Journal, MadeStep } from "./journal/journal.ts";
import { afterRulingOut, withOldDraws } from "./journal/openings.ts";
import { errorOf, type Request } from "./journal/step.ts";
import { journalOf } from "./journal/turn-journal.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { hasFullPath, numberText, parseAskPath, pathOf } from "../turns/ask-path.ts";
import { resultOf } from "../turns/plain-result.ts";
import type { AskEnd, AskRequest, PageRead } from "../turns/ports.ts";
import { isBackgroundAsk } from "../turns/retention.ts";
import { earlierAskOf, turnError } from "../turns/turn-failures.ts";
import { isBackgroundWork, isWatched } from "../turns/turn-request.ts";
import type { OpenAsk, Turn } from "../turns/turn.ts";
import { TurnPromise, type Reject } from "./turn-promise.ts";
import type { TurnServices } from "../turns/turn-services.ts";

export interface TurnAsk {
  readonly functionName: string;
  readonly key: string;
  readonly operation: string;
  /** The input as the handler passed it, not yet validated. */
  readonly input: unknown;
  readonly options: AskOptions;
  /** Set if the query may read all keys of the call chain. */
  readonly mayRead?: "chain" | undefined;
  readonly ofPage?: PageRead | undefined;
}

/**
 * Calls another entity from a handler or query. Rejects with the call's failure, or with the reason
 * why the turn was aborted.
 * @throws LatticeError `invalid_argument` if a query calls a handler; thrown synchronously, in case
 *   the result is never awaited
 */
export function ask(turn: Turn, services: TurnServices, call: TurnAsk): Promise<Value | undefined> {
  checkOperation(turn, services, call);
  const what = `the call of ${call.functionName}/${call.key} ${call.operation}`;
  const { part } = turn;
  const { operations, settings } = services.registry.find(call.functionName);
  const isHandler = operations.get(call.operation)?.isQuery === false;
  const promise = new TurnPromise<Value | undefined>(
    { turn, platform: services.platform, what },
    (resolve, reject) => {
      const prepared = orDoom(turn, () => prepare(turn, services, call, isHandler));
      // The calls of a transaction leave nothing behind if this turn fails.
      const mayChange = isHandler && part === undefined;
      const { request, step, hasOwnLimit } = prepared;
      const parts = { step, hasOwnLimit, open: turn.beginAsk(), mayChange, resolve, reject };
      const made = new MadeAsk(turn, services, parts);
      turn.countRead(1);
      if (mayChange) {
        turn.countChangingAsk(1);
        noteRecord(turn, request);
      }
      const replayed = step && replayOf(turn, step);
      if (replayed !== undefined) made.end(replayed, "replayed");
      else if (mayChange && needsOwners(turn, services))
        holdForOwners(turn, services, settings.acks === "durable", releaseOf(made, request));
      else if (turn.heldAsks !== undefined) holdInOrder(turn, releaseOf(made, request));
      else send(made, request);
    },
  );
  if (isHandler) part?.calls.expect(promise);
  return promise;
}

/** Returns the end of a call that the journal has. A session must learn from the callee what it has seen. */
function replayOf({ request }: Turn, { step }: MadeStep): AskEnd | undefined {
  const error = errorOf(step);
  if (error !== undefined) return { type: "failed", error };
  if (step.answer === undefined) return undefined;
  if (step.effect === "certain" && request.metadata.inSession) return undefined;
  const record = step.effect === "none" ? "none" : "old";
  return { type: "ok", value: step.answer as Uint8Array, record };
}

interface PreparedAsk {
  readonly request: AskRequest;
  /** The ask's step, if the turn keeps a journal. */
  readonly step: MadeStep | undefined;
  /** Whether the handler has set the call a limit of its own, so that it expects it to be cut short. */
  readonly hasOwnLimit: boolean;
}

interface AskParts extends Omit<PreparedAsk, "request"> {
  readonly open: OpenAsk;
  readonly mayChange: boolean;
  readonly resolve: (value: Value | undefined) => void;
  readonly reject: Reject;
}

/** An ask is `replayed` if the journal has answered it, and `held` if it has failed before it left. */
type HowEnded = "answered" | "replayed" | "held";

/** An ask of a turn, from when it is made until the handler has its outcome. */
export class MadeAsk {
  readonly turn: Turn;
  readonly services: TurnServices;
  readonly open: OpenAsk;
  readonly #parts: AskParts;

  constructor(turn: Turn, services: TurnServices, parts: AskParts) {
    this.turn = turn;
    this.services = services;
    this.open = parts.open;
    this.#parts = parts;
  }

  end(given: AskEnd, how: HowEnded = "answered"): void {
    const { turn } = this;
    const { step, mayChange } = this.#parts;
    turn.endAsk(this.open);
    if (given.hasReadId === true) turn.noteIdRead("callee");
    if (mayChange && (how === "held" || hasChangedNothing(given))) turn.countChangingAsk(-1);
    if (step !== undefined && !turn.isRevoked) this.#endStep(step, given, how);
    else if (given.type === "failed") this.#deliver(given, false);
    else turn.resume(() => this.#deliver(given, false));
  }

  #endStep(step: MadeStep, given: AskEnd, how: HowEnded): void {
    const { turn } = this;
    const journal = turn.journal!;
    const isCall = step.step.kind === "call";
    if (isCall && how === "replayed") journal.replayed(step);
    const end = isCall && how !== "replayed" ? journal.answered(step, given) : given;
    if (isCall && how === "answered") this.#endRunIfAstray(journal, step, given);
    if (turn.isRevoked) return this.#deliver(given, false);
    step.hasFailed = end.type === "failed";
    if (step.step.kind === "stateless" && hasChangedNothing(end)) journal.statelessInVainCount += 1;
    journal.arrived(step, () => this.#deliver(end, how === "replayed"));
  }

  #endRunIfAstray(journal: Journal, step: MadeStep, end: AskEnd): void {
    const { turn } = this;
    if (!step.mayBeOld) return;
    // A callee that has run has found no record, so no earlier run has seen it succeed.
    const isOpen = end.type === "failed" && end.hasRun !== true && step.mayBePassed;
    if (isOpen && this.#interrupts(journal, end.error)) return interrupt(turn, end.error);
    const opening = turn.isAsking ? undefined : afterRulingOut(journal, step.step);
    if (opening !== undefined) turn.runAgain(opening);
  }

  /**
   * Whether a failure ends the run before the handler sees it. An earlier run may have made the call with
   * success, and gone on from there, so this run must not take another way.
   */
  #interrupts(journal: Journal, error: LatticeError): boolean {
    if (error.code === "aborted") return journal.mayHaveTwin;
    const isExpected = this.#parts.hasOwnLimit && !error.retryable;
    return journal.isRerun && (isCutShort(error) || error.indeterminate) && !isExpected;
  }

  #deliver(end: AskEnd, isReplayed: boolean): void {
    const { turn } = this;
    const { resolve, reject } = this.#parts;
    turn.countRead(-1);
    if (end.type === "failed") return reject(passOnFailure(turn, end.error, isReplayed));
    if (end.degraded === true && isWatched(turn.request)) turn.noteDegradedRead();
    try {
      turn.checkActive();
      resolve(resultOf(end));
    } catch (error) {
      reject(error, { isHarmless: turn.isRevoked });
    }
  }
}

function hasChangedNothing(end: AskEnd): boolean {
  return end.type === "ok"
    ? end.record === "none"
    : end.error.retryable && !end.error.indeterminate;
}

/** Ends a run because of the failure of one of its calls. Whoever has begun the work runs it again. */
function interrupt(turn: Turn, error: LatticeError): void {
  if (error.code === "aborted") turn.rollBack(error);
  const code = error.code === "aborted" || error.code === "overloaded" ? error.code : "unavailable";
  const { indeterminate, retryAfterMs } = error;
  turn.abort(turnError(turn, code, error.message, { indeterminate, retryAfterMs, cause: error }));
}

function send(made: MadeAsk, request: AskRequest): void {
  const { turn, services, open } = made;
  if (turn.part !== undefined) open.call = turn.part.calls.ask(request, (end) => made.end(end));
  else {
    const watched = isWatched(request) ? services.watchedCalls?.() : undefined;
    open.call = (watched ?? services.calls).ask(request, (end) => {
      if (end.type === "ok") made.end(end);
      else void fail(made, request, end);
    });
  }
}

/** Ends an ask that has failed, unless it only differs from an earlier one and is to run as a new call. */
async function fail(
  made: MadeAsk,
  request: AskRequest,
  end: AskEnd & { readonly type: "failed" },
): Promise<void> {
  const { metadata } = request;
  if (hasFullPath(metadata)) {
    const path = parseAskPath(metadata.path);
    const hasChanged = path.rank > 0 && earlierAskOf(end.error) !== undefined;
    if (hasChanged && (await runsAsNew(made.turn, made.services, request, end.error))) {
      const asNew = { ...metadata, path: pathOf({ ...path, rank: 0 }) };
      send(made, { ...request, metadata: asNew });
      return;
    }
  }
  made.end(end);
}

/** Returns the function that makes or fails a call after it was held back. */
function releaseOf(made: MadeAsk, request: AskRequest): (error?: LatticeError) => void {
  const { clock } = made.services.platform;
  const deadlineAt = clock.now() + request.timeoutMs;
  return (error) => {
    if (error !== undefined) made.end({ type: "failed", error }, "held");
    else send(made, { ...request, timeoutMs: Math.max(0, deadlineAt - clock.now()) });
  };
}

/** Notes the key that a call will leave a lasting record with, if it will. */
function noteRecord(turn: Turn, request: AskRequest): void {
  if (isBackgroundAsk(request.metadata))
    turn.addRecordingKey(entityName(request.functionName, request.key));
}

/** Prepares a call. If that fails within a transaction, so does the transaction. */
export function orDoom<T>(turn: Turn, prepare: () => T): T {
  try {
    return prepare();
  } catch (error) {
    turn.part?.calls.doom(error);
    throw error;
  }
}

/**
 * Prepares the error of a nested call for the handler that made the call. An `aborted` error serves to
 * break a deadlock, so it also rolls back the handler's changes, even if the handler catches it.
 * Background work is certain to run again, so it ends at once. A client may have gone, so its handler
 * goes on, and can undo what it has done.
 * @param isReplayed whether the error is from an earlier run, whose deadlock is over
 */
export function passOnFailure(turn: Turn, error: LatticeError, isReplayed = false): LatticeError {
  turn.noteFailedRead(error);
  const canCommit = !turn.isStateless && !turn.operation.isQuery;
  const isBackground = isBackgroundWork(turn.request);
  if (error.code === "aborted" && canCommit && !isReplayed) {
    if (isBackground && turn.part === undefined) interrupt(turn, error);
    else turn.rollBack(error);
  }
  // A timeout is no bug of the handler, so a send or timer is retried rather than set aside.
  if (error.code === "deadline_exceeded" && isBackground) return turn.letPass(error);
  return turn.passOn(error);
}

function prepare(
  turn: Turn,
  services: TurnServices,
  call: TurnAsk,
  isHandler: boolean,
): PreparedAsk {
  turn.checkActive();
  const { functionName, key, operation, options } = call;
  const value = checkOptionalValue(call.input, "input");
  const chain = chainOf(turn, call);
  checkChain(turn, call, chain);
  giveAge(turn, services);
  const input = value === undefined ? noBytes : services.values.encode(value);
  const { name, step } = identify(turn, services, call, isHandler ? input : undefined);
  const { acks, ageTime, ageId, trace } = turn;
  const below = { acks, ageTime, ageId, chain, trace: trace.traceparent };
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  const timeoutMs = Math.min(options.timeoutMs ?? remainingMs, remainingMs);
  const request: AskRequest = {
    functionName,
    key,
    operation,
    input,
    metadata: metadataOfAsk(name, turn.request.metadata, below),
    settled: name.settled,
    isRetry: step?.step.kind === "call" && step.mayBeOld && turn.journal!.mayHaveTwin,
    timeoutMs,
    signal: options.signal,
    noteSeen: turn.request.metadata.inSession ? noteSeenBy(turn) : undefined,
    ofPage: call.ofPage,
  };
  return { request, step, hasOwnLimit: timeoutMs < remainingMs || options.signal !== undefined };
}

/**
 * Gives an ask its name, and its step in the journal.
 * @param input the encoded input, if a handler is called
 */
function identify(
  turn: Turn,
  services: TurnServices,
  call: TurnAsk,
  input: Uint8Array | undefined,
): { readonly name: SettlingName; readonly step: MadeStep | undefined } {
  const { operation } = call;
  const key = entityName(call.functionName, call.key);
  const number = turn.nextAskNumber();
  const journal = journalOf(turn, services);
  const hasCallName = isNamed(turn, services, call);
  if (input === undefined || !hasCallName) {
    const kind = input === undefined ? "read" : "stateless";
    const step = journal?.begin({ kind, key, operation, digest: "" });
    return { name: hasCallName ? nameOfRead(turn, services, number) : unnamed, step };
  }
  const digest = numberText(callDigest(operation, input, turn.request.metadata.principal));
  if (journal === undefined)
    return { name: nameOfPart(turn, services, number, { key, digest }), step: undefined };
  const step = beginCall(turn, journal, { kind: "call", key, operation, digest });
  const { ordinal, rank } = placeOf(journal, step);
  const path = { digest, repeat: step.step.repeat, ordinal, rank };
  return { name: nameOfCall(turn, services, number, path), step };
}

/** @throws LatticeError `cancelled` if a retry must begin again with the draws of the failed run */
function beginCall(turn: Turn, journal: Journal, request: Request): MadeStep {
  const known = journal.identify(request);
  if (typeof known === "number" && journal.blamesDraws(request)) {
    turn.runAgain(withOldDraws(journal));
    turn.checkActive();
  }
  return journal.begin(request, known);
}

/**
 * Returns the numbers by which a key finds the record of a call that this one replaces (`changed-ask.ts`).
 * A retry may make more or fewer calls than the failed run, but it knows which those were.
 */
function placeOf(journal: Journal, { step, isRepeated }: MadeStep) {
  const { made, unrecorded } = journal.countsOf(step.key);
  if (journal.missing === undefined) return { ordinal: made, rank: made - unrecorded };
  const replaced = isRepeated ? undefined : journal.missing.replacedBy(step);
  return replaced === undefined
    ? { ordinal: made, rank: 0 }
    : { ordinal: replaced.ordinal, rank: 1 };
}

function chainOf(turn: Turn, { mayRead }: TurnAsk): readonly string[] {
  const links = chainFrom(turn);
  if (mayRead === "chain") return links.map(readable);
  // A query holds its key against no other query, and can call nothing else.
  return turn.operation.isQuery ? links.with(-1, readable(links.at(-1)!)) : links;
}

function noteSeenBy(turn: Turn): AskRequest["noteSeen"] {
  return (seen) => {
    turn.noteSeen(seen);
  };
}

/**
 * Whether an ask gets a name. Stateless runs are not recorded, so a retry cannot be matched with an
 * earlier run. Internal asks differ from run to run. In a transaction, names serve only `ctx.callId`.
 */
function isNamed(turn: Turn, services: TurnServices, call: TurnAsk): boolean {
  const { functionName, operation } = call;
  if (isInternalName(operation)) return false;
  if (turn.part !== undefined) return hasName(turn);
  const { registry } = services;
  return hasName(turn) && !turn.isStateless && !registry.runsAnywhere(functionName, operation);
}

const unnamed: SettlingName = { caller: "", number: 0, path: "", endsAt: 0, settled: 0 };

/**
 * Throws if a query calls a handler. A query may run many times, on several owners, so it must have
 * no effects.
 */
function checkOperation(turn: Turn, { registry }: TurnServices, call: TurnAsk): void {
  const { functionName, operation } = call;
  if (!turn.operation.isQuery || registry.operation(functionName, operation).isQuery) return;
  const what = `a query can only call queries, and ${operation} of ${functionName} is a handler`;
  const advice = `make ${turn.operation.name} a handler, or let its caller call both`;
  throw turn.letPass(new LatticeError("invalid_argument", `${what}: ${advice}`));
}

/**
 * Throws if a nested call would re-enter an entity that its call chain has locked, or would nest
 * too deeply. The receiver checks this too, but checking here saves a round trip.
 */
function checkChain(turn: Turn, call: TurnAsk, chain: readonly string[]): void {
  const target = entityName(call.functionName, call.key);
  if (chain.includes(target)) throw reentry(target, chain);
  if (chain.length > limits.callDepthMax) throw tooDeep(turn.label);
}

/** The error for a chain of calls that re-enters an entity that it has already locked. */
export function reentry(name: string, chain: readonly string[]): LatticeError {
  return new LatticeError(
    "invalid_argument",
    `${name} is already held by this chain of calls (${chain.map(entityOf).join(" → ")}): it would wait for ` +
      `itself; pass what the call needs from that key in its input, use ctx.send, or move the work into one handler`,
  );
}

export function tooDeep(label: string): LatticeError {
  return new LatticeError(
    "invalid_argument",
    `${label}: calls may be nested at most ${limits.callDepthMax} deep; end the recursion, or let a handler go on with ctx.send`,
  );
}

/** Gives an outermost call its age (`turns/age.ts`), if it has none yet. */
export function giveAge(turn: Turn, services: TurnServices): void {
  if (turn.ageTime !== 0) return;
  const { metadata } = turn.request;
  turn.ageTime = services.store.timeAt(services.platform.clock.now());
  turn.ageId = metadata.caller === "" ? services.platform.ids.unique() : ageIdOf(metadata);
}
