/**
 * Implements `await ctx.get(…).operation(input)`, with which a running handler calls another entity
 * through the `Calls` interface. The call carries the age of the outermost call and the chain of
 * entities locked so far, and a name that every run of the handler repeats. Aborting the handler
 * ends the call.
 */
import type { AskOptions } from "../../definition/calling/call-options.ts";
import { noBytes } from "../../model/empty.ts";
import { metadataOfAsk } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { ageIdOf } from "../turns/age.ts";
import { holdForMajority, holdInOrder, needsMajority } from "./ask-gate.ts";
import { hasName, nameOfAsk, type SettlingName } from "./ask-names.ts";
import { chainFrom, entityOf, readable } from "./call-chain.ts";
import { runsAsNew } from "./changed-ask.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { hasFullPath, parseAskPath, pathOf } from "../turns/ask-path.ts";
import { resultOf } from "../turns/plain-result.ts";
import type { AskEnd, AskRequest, PageRead } from "../turns/ports.ts";
import { isBackgroundAsk } from "../turns/retention.ts";
import { earlierAskOf } from "../turns/turn-failures.ts";
import { isBackgroundWork, isWatched } from "../turns/turn-request.ts";
import type { OpenAsk, Turn } from "../turns/turn.ts";
import { TurnPromise } from "./turn-promise.ts";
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
      const request = orDoom(turn, () => requestOf(turn, services, call, isHandler));
      const open = turn.beginAsk();
      turn.countRead(1);
      // The calls of a transaction leave nothing behind if this turn fails.
      const mayChange = isHandler && part === undefined;
      if (mayChange) turn.countChangingAsk(1);
      const done = (end: AskEnd, hasLeft = true): void => {
        turn.endAsk(open);
        const hasNotRun = end.type === "failed" && end.error.retryable && !end.error.indeterminate;
        if (mayChange && (hasNotRun || !hasLeft)) turn.countChangingAsk(-1);
        if (end.type === "failed") {
          turn.countRead(-1);
          reject(passOnFailure(turn, end.error));
          return;
        }
        if (end.degraded === true && isWatched(turn.request)) turn.noteDegradedRead();
        turn.resume(() => {
          turn.countRead(-1);
          try {
            turn.checkActive();
            resolve(resultOf(end));
          } catch (error) {
            reject(error, { isHarmless: turn.isRevoked });
          }
        });
      };
      const made = { turn, services, open, done };
      if (mayChange) noteRecord(turn, request);
      if (mayChange && needsMajority(turn, services))
        holdForMajority(turn, services, settings.acks === "durable", releaseOf(made, request));
      else if (turn.heldAsks !== undefined) holdInOrder(turn, releaseOf(made, request));
      else send(made, request);
    },
  );
  if (isHandler) part?.calls.expect(promise);
  return promise;
}

/** An ask of a turn, with what it needs to leave and to end. */
interface MadeAsk {
  readonly turn: Turn;
  readonly services: TurnServices;
  readonly open: OpenAsk;
  readonly done: (end: AskEnd, hasLeft?: boolean) => void;
}

function send(made: MadeAsk, request: AskRequest): void {
  const { turn, services, open, done } = made;
  if (turn.part !== undefined) open.call = turn.part.calls.ask(request, done);
  else {
    open.call = services.calls.ask(request, (end) => {
      if (end.type === "ok") done(end);
      else void fail(made, request, end.error);
    });
  }
}

/** Ends an ask that has failed, unless it only differs from an earlier one and is to run as a new call. */
async function fail(made: MadeAsk, request: AskRequest, error: LatticeError): Promise<void> {
  const { turn, services, done } = made;
  const { functionName, key, metadata } = request;
  if (hasFullPath(metadata)) {
    const path = parseAskPath(metadata.path);
    const hasChanged = path.rank > 0 && earlierAskOf(error) !== undefined;
    if (hasChanged && (await runsAsNew(turn, services, request, error))) {
      const asNew = { ...metadata, path: pathOf({ ...path, rank: 0 }) };
      send(made, { ...request, metadata: asNew });
      return;
    }
    turn.askCounts!.addFailure(entityName(functionName, key));
  }
  done({ type: "failed", error });
}

/** Returns the function that makes or fails a call after it was held back. */
function releaseOf(made: MadeAsk, request: AskRequest): (error?: LatticeError) => void {
  const { clock } = made.services.platform;
  const deadlineAt = clock.now() + request.timeoutMs;
  return (error) => {
    if (error !== undefined) made.done({ type: "failed", error }, false);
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
 * Prepares the error of a nested call for the handler that made the call. An `aborted` error serves
 * to break a deadlock, so it also rolls back the handler's changes, even if the handler catches it.
 */
export function passOnFailure(turn: Turn, error: LatticeError): LatticeError {
  turn.noteFailedRead(error);
  const canCommit = !turn.isStateless && !turn.operation.isQuery;
  if (error.code === "aborted" && canCommit) turn.rollBack(error);
  // A timeout is no bug of the handler, so a send or timer is retried rather than set aside.
  if (error.code === "deadline_exceeded" && isBackgroundWork(turn.request))
    return turn.letPass(error);
  return turn.passOn(error);
}

function requestOf(
  turn: Turn,
  services: TurnServices,
  call: TurnAsk,
  isHandler: boolean,
): AskRequest {
  turn.checkActive();
  const { functionName, key, operation, options } = call;
  const value = checkOptionalValue(call.input, "input");
  const chain = chainOf(turn, call);
  checkChain(turn, call, chain);
  giveAge(turn, services);
  const input = value === undefined ? noBytes : services.values.encode(value);
  const step = turn.nextAskNumber();
  const isRecorded = isHandler && turn.part === undefined;
  const recorded = isRecorded
    ? { key: entityName(functionName, key), operation, input }
    : undefined;
  const name = isNamed(turn, services, call) ? nameOfAsk(turn, services, step, recorded) : unnamed;
  const { acks, ageTime, ageId, trace } = turn;
  const below = { acks, ageTime, ageId, chain, trace: trace.traceparent };
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  return {
    functionName,
    key,
    operation,
    input,
    metadata: metadataOfAsk(name, turn.request.metadata, below),
    settled: name.settled,
    timeoutMs: Math.min(options.timeoutMs ?? remainingMs, remainingMs),
    signal: options.signal,
    noteSeen: turn.request.metadata.inSession ? noteSeenBy(turn) : undefined,
    ofPage: call.ofPage,
  };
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
  if (turn.part !== undefined) return turn.request.metadata.caller !== "";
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
    `${label}: calls may ask calls ${limits.callDepthMax} deep; end the recursion, or let a handler go on with ctx.send`,
  );
}

/** Gives an outermost call its age (`turns/age.ts`), if it has none yet. */
export function giveAge(turn: Turn, services: TurnServices): void {
  if (turn.ageTime !== 0) return;
  const { metadata } = turn.request;
  turn.ageTime = services.store.timeAt(services.platform.clock.now());
  turn.ageId = metadata.caller === "" ? services.platform.ids.unique() : ageIdOf(metadata);
}
