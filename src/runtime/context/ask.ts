/**
 * Implements `await ctx.get(…).operation(input)`, with which a running handler calls another entity,
 * within its transaction or outside any (`locking.ts`). The call carries the age of the outermost call and
 * the chain of entities locked so far. Aborting the handler ends the call.
 */
import type { AskOptions } from "../../definition/calling/call-options.ts";
import { metadataOfAsk, type CallName } from "../../model/call-metadata.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { checkOptionalValue } from "../../model/value-check.ts";
import type { Value } from "../../model/value.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { ageIdOf } from "../turns/age.ts";
import { chainFrom, readable, reentry, tooDeep } from "../turns/call-chain.ts";
import type { OpenAsk } from "../turns/open-calls.ts";
import { resultOf } from "../turns/plain-result.ts";
import type { AskEnd, AskRequest, PageRead } from "../turns/ports.ts";
import { isBackgroundWork, isWatched } from "../turns/turn-request.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { namesOf, unnamed } from "./call-id.ts";
import { locksCall, locksRead } from "./locking.ts";
import { TurnPromise, type Reject } from "./turn-promise.ts";
import { withoutTimes } from "./without-times.ts";

/** A turn may have one call under way for this much of the node's heap, which is several times what one takes. */
export const heapBytesPerOpenCall = 8 * 1024;
/** The least number of such calls on any heap, which lets a transaction call all its keys at once. */
const openCallsMin = 16_384;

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
 *   the result is never awaited. So is `too_large` for too many calls, which ends a loop that would go on
 *   making them
 */
export function ask(turn: Turn, services: TurnServices, call: TurnAsk): Promise<Value | undefined> {
  checkOperation(turn, services, call);
  checkCount(turn, services);
  const what = `the call of ${call.functionName}/${call.key} ${call.operation}`;
  let made: MadeAsk | undefined;
  const promise = new TurnPromise<Value | undefined>(
    { turn, platform: services.platform, what },
    (resolve, reject) => {
      const way = orDoom(turn, () => wayOf(turn, services, call));
      const request = orDoom(turn, () => prepare(turn, services, call, way));
      const ask = (made = new MadeAsk(turn, way, resolve, reject));
      const watched = isWatched(request) ? services.watchedCalls?.() : undefined;
      const calls = way === "locked" ? turn.part!.calls : (watched ?? services.calls);
      const done = (end: AskEnd): void => ask.end(end);
      ask.open.call =
        way === "autonomous" && turn.part !== undefined
          ? turn.part.calls.askAutonomous(request, done)
          : calls.ask(request, done);
    },
  );
  const isHandler =
    services.registry.find(call.functionName).operations.get(call.operation)?.isQuery === false;
  if (isHandler) turn.part?.calls.expect(promise);
  else promise.stop = (error) => made?.stop(error);
  return promise;
}

/**
 * How a call is made: `locked` within a transaction, as a `read` without a lock, to an `autonomous` handler,
 * or like a client's, to a handler that takes effect `alone`.
 */
type Way = "locked" | "read" | "autonomous" | "alone";

function wayOf(turn: Turn, services: TurnServices, call: TurnAsk): Way {
  turn.checkActive();
  const target = services.registry.find(call.functionName);
  const operation = target.operations.get(call.operation);
  if (operation?.isQuery === true) {
    // A wrapped query locks keys in any case, which may be the caller's own.
    const readFrom = operation.isWrapped === true ? undefined : call.options.readFrom;
    return locksRead(turn, target, readFrom) ? "locked" : "read";
  }
  if (locksCall(turn, target, call.operation)) return "locked";
  return target.settings.autonomous && (!turn.isStateless || turn.part !== undefined)
    ? "autonomous"
    : "alone";
}

/** An ask of a turn, from when it is made until the handler has its outcome. */
export class MadeAsk {
  readonly open: OpenAsk;
  readonly #turn: Turn;
  readonly #way: Way;
  readonly #resolve: (value: Value | undefined) => void;
  readonly #reject: Reject;
  #isDelivered = false;

  constructor(turn: Turn, way: Way, resolve: (value: Value | undefined) => void, reject: Reject) {
    const { calls } = turn;
    this.open = calls.begin();
    this.#turn = turn;
    this.#way = way;
    this.#resolve = resolve;
    this.#reject = reject;
    calls.awaitedCount += 1;
    if (way === "alone") calls.changingCount += 1;
  }

  end(end: AskEnd): void {
    const turn = this.#turn;
    turn.calls.end(this.open);
    if (end.type === "ok") return turn.resume(() => this.#deliver(end));
    // A call that is cancelled with the turn may still run.
    const hasNotRun = end.error.retryable && !end.error.indeterminate && !turn.isRevoked;
    if (this.#way === "alone" && hasNotRun) turn.calls.changingCount -= 1;
    this.#deliver(end);
  }

  /** Stops waiting for a query. */
  stop(error: LatticeError): void {
    this.open.call?.abandon?.(error);
    this.#deliver({ type: "failed", error });
  }

  #deliver(end: AskEnd): void {
    if (this.#isDelivered) return;
    this.#isDelivered = true;
    const turn = this.#turn;
    if (!turn.isRevoked) turn.calls.awaitedCount -= 1;
    if (end.type === "failed") return this.#reject(passOnFailure(turn, end.error));
    if (end.degraded === true && isWatched(turn.request)) turn.noteDegradedRead();
    try {
      turn.checkActive();
      this.#resolve(resultOf(end));
    } catch (error) {
      this.#reject(error, { isHarmless: turn.isRevoked });
    }
  }
}

/** Prepares a call. If that fails under `transaction`, so does the transaction. */
export function orDoom<T>(turn: Turn, prepare: () => T): T {
  try {
    return prepare();
  } catch (error) {
    if (turn.part?.calls.isWrapped === true) turn.part.calls.doom(error);
    throw error;
  }
}

/**
 * Prepares the error of a nested call for the handler that made the call. An `aborted` error asks for the
 * handler's keys, so it also rolls back the handler's changes, even if the handler catches it.
 */
export function passOnFailure(turn: Turn, error: LatticeError): LatticeError {
  turn.calls.noteFailure(error);
  if (error.code === "aborted" && !turn.isStateless && !turn.operation.isQuery)
    turn.rollBack(error);
  // A timeout is no bug of the handler, so a send or timer is retried rather than set aside.
  const isTimeout = error.code === "deadline_exceeded";
  if (isTimeout && (turn.part !== undefined || isBackgroundWork(turn.request)))
    return turn.letPass(error);
  return turn.passOn(error);
}

function prepare(turn: Turn, services: TurnServices, call: TurnAsk, way: Way): AskRequest {
  const { functionName, key, operation, options } = call;
  const value = checkOptionalValue(call.input, "input");
  const chain = chainOf(turn, call);
  checkChain(turn, call, chain);
  giveAge(turn, services);
  const input = value === undefined ? noBytes : services.values.encode(value);
  const { acks, ageTime, ageId, trace } = turn;
  const readFrom = (way === "read" ? options.readFrom : undefined) ?? "primary";
  const below = { acks, readFrom, ageTime, ageId, chain, trace: trace.traceparent };
  const remainingMs = Math.max(0, turn.deadlineAt - services.platform.clock.now());
  turn.calls.madeCount += 1;
  const name = nameOf(turn, services, call, { way, value, input });
  return {
    functionName,
    key,
    operation,
    input,
    metadata: metadataOfAsk(name, turn.request.metadata, below),
    timeoutMs: Math.min(options.timeoutMs ?? remainingMs, remainingMs),
    signal: options.signal,
    noteSeen: turn.request.metadata.inSession ? (seen) => turn.noteSeen(seen) : undefined,
    ofPage: call.ofPage,
  };
}

/** Names a call. A handler without state has no second run, unless it is a part of a transaction. */
function nameOf(
  turn: Turn,
  { registry, values }: TurnServices,
  { functionName, key, operation }: TurnAsk,
  { way, value, input }: { way: Way; value: Value | undefined; input: Uint8Array },
): CallName {
  const names = turn.isStateless && turn.part === undefined ? undefined : namesOf(turn);
  if (names === undefined || isInternalName(operation)) return unnamed;
  const { isQuery, function: target } = registry.operation(functionName, operation);
  if (isQuery) return names.ofRead(turn.calls.madeCount);
  const timeless = value === undefined ? value : withoutTimes(value);
  const asked = timeless === value ? input : values.encode(timeless!);
  const call = { target: entityName(functionName, key), operation, input: asked };
  if (way === "locked") return names.ofHandler(call);
  return target.settings.autonomous ? names.ofAutonomous(call) : unnamed;
}

function chainOf(turn: Turn, { mayRead }: TurnAsk): readonly string[] {
  const links = chainFrom(turn);
  if (mayRead === "chain") return links.map(readable);
  // A query holds its key against no other query, and can call nothing else.
  return turn.operation.isQuery ? links.with(-1, readable(links.at(-1)!)) : links;
}

/** Throws once a turn has called too many keys, or has so many calls under way that they endanger the heap. */
function checkCount(turn: Turn, { platform }: TurnServices): void {
  const { calls } = turn;
  const most = Math.max(openCallsMin, Math.floor(platform.heapBytesMax / heapBytesPerOpenCall));
  if (calls.awaitedCount >= most && calls.excess === undefined) {
    const why = `one run can have ${most} calls under way on this node: await them in batches`;
    calls.excess = turn.letPass(new LatticeError("too_large", why));
    turn.part?.calls.doom(calls.excess);
  }
  if (calls.excess !== undefined) throw calls.excess;
}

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

/** Gives an outermost call its age (`turns/age.ts`), if it has none yet. */
function giveAge(turn: Turn, services: TurnServices): void {
  if (turn.ageTime !== 0) return;
  const { metadata } = turn.request;
  turn.ageTime = services.store.timeAt(services.platform.clock.now());
  turn.ageId = metadata.caller === "" ? services.platform.ids.unique() : ageIdOf(metadata);
}
