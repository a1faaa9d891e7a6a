/**
 * The errors of turns. Each states the entity and operation, what happened, whether anything took
 * effect, and what to do.
 */
import { isError } from "../../model/any-realm.ts";
import { coerceValue } from "../../model/coerce-value.ts";
import type { DataError } from "../../model/data-error.ts";
import {
  afterEffects,
  errorCodes,
  LatticeError,
  ofCall,
  refusalCodes,
  withDetails,
  type ErrorCode,
  type ErrorDetails,
} from "../../model/error.ts";
import { innerRefusal, innerRefusalIn } from "../../model/inner-refusal.ts";
import { limits } from "../../model/limits.ts";
import { shortened } from "../../model/shown.ts";
import type { Logger } from "../../platform/platform.ts";
import type { TurnOutcome } from "./ports.ts";
import type { Turn } from "./turn.ts";

/**
 * The retry delay suggested to callers on overload: roughly the time a full queue needs to make
 * room.
 */
export const overloadRetryMs = 100;
export const nothing = "nothing took effect";

export const degradedOffered: TurnOutcome = { type: "degraded_offered" };

export function failed(error: LatticeError): TurnOutcome {
  return { type: "failed", error };
}

/**
 * Adds the call's id to the error of a failed outcome. If the turn's nested calls may have taken
 * effect, the error says so too.
 */
export function named(turn: Turn, outcome: TurnOutcome): TurnOutcome {
  if (outcome.type !== "failed") return outcome;
  const mayHaveChangedOthers = (turn.callsIfAny?.changingCount ?? 0) > 0;
  const error = mayHaveChangedOthers ? afterEffects(outcome.error) : outcome.error;
  return { type: "failed", error: ofCall(error, turn.callId) };
}

export function turnError(
  turn: Turn,
  code: ErrorCode,
  what: string,
  details: ErrorDetails = {},
): LatticeError {
  const { functionName, key } = turn.request.address;
  const prefix = `${turn.label}: `;
  const reason = what.startsWith(prefix) ? what.slice(prefix.length) : what;
  return new LatticeError(code, prefix + reason, {
    reason,
    function: functionName,
    key,
    call: turn.callId,
    ...details,
  });
}

export function notServed(turn: Turn): LatticeError {
  return turnError(turn, "unavailable", `this node does not serve the key now; ${nothing}`);
}

/** Makes a read of several owners go to the primary, because this copy cannot know whether an intent has committed. */
export function awaitsIntent(turn: Turn): LatticeError {
  return turnError(turn, "aborted", "a transaction is changing the key");
}

/** The error for a turn whose commit has waited in vain. */
export function undone(turn: Turn, cause: LatticeError | undefined): LatticeError {
  const why =
    "a node has failed or a key has moved while its transaction, or an earlier one, was committing";
  return turnError(turn, "unavailable", cause?.message ?? `${why}; ${nothing}, try again`);
}

export function undecided(turn: Turn): LatticeError {
  return turnError(turn, "deadline_exceeded", `its transaction did not commit in time; ${nothing}`);
}

export function moving(turn: Turn, retryAfterMs: number): LatticeError {
  const why = "the key is about to move to another node";
  return turnError(turn, "unavailable", `${why}; ${nothing}`, { retryAfterMs });
}

export function redefined(turn: Turn): LatticeError {
  const why = "a deploy has removed it while it waited, or changed who may call it";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`);
}

export function splitRefused(turn: Turn): LatticeError {
  const isDurable = turn.acks === "durable";
  const what = isDurable ? "the call is to be durable" : 'whenSplit is "refuse"';
  const why = `no majority of the owners is reachable and ${what}`;
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
}

export function behindSession(turn: Turn): LatticeError {
  const why = "this node no longer leads the key: the session has already seen a newer state";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`);
}

export function degradedInSession(turn: Turn): LatticeError {
  const why = "no majority of the owners is reachable, and a session is never served without one";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
}

export function unconfirmable(turn: Turn): LatticeError {
  const why = "no majority of the owners is reachable to confirm a linearizable read";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
}

export function tooFewCopies(turn: Turn, possible: number, wanted: number): LatticeError {
  const copies = `${wanted} copies are required, but only ${possible} are possible`;
  const advice = "start more nodes, or change acks";
  return turnError(turn, "unavailable", `${copies}; ${nothing}: ${advice}`);
}

export function tooFewDisks(turn: Turn): LatticeError {
  const why = "it is to be durable, but fewer than a majority of the owners can write to a disk";
  const advice = "give each node a data folder (dataDir), and see the status of the cluster";
  return turnError(turn, "unavailable", `${why}; ${nothing}: ${advice}`);
}

export const disksFailText = "too many disks of the key's owners are full or failing";

export function disksFail(turn: Turn): LatticeError {
  const advice = "make room on them, and see latticework status";
  return turnError(turn, "unavailable", `${disksFailText}; ${nothing}: ${advice}`);
}

export function notOnDisk(turn: Turn, nodes: readonly string[]): LatticeError {
  const names = [...nodes].sort().join(" and ");
  const why = `the key's last change is not known to be on enough disks, and ${names} cannot write to disk`;
  const advice = 'make room there and see latticework status, or query with acks: "majority"';
  return turnError(turn, "unavailable", `${why}: ${advice}`);
}

export function leadershipEnded(turn: Turn): LatticeError {
  const why = "this node stopped serving the key while the handler ran";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`);
}

export function termUnconfirmed(turn: Turn): LatticeError {
  const why = "no majority of the owners has confirmed that this node still serves the key";
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`);
}

export function unstableAnswer(turn: Turn, message: string): LatticeError {
  const why = `its answer depends on changes that may be lost (${message})`;
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`);
}

export function numberReused(turn: Turn): LatticeError {
  const why =
    "the same call number or idempotency key was used before with another operation or input";
  return turnError(turn, "invalid_argument", why);
}

export function keyOfOtherUser(turn: Turn): LatticeError {
  const why = "this idempotency key was used before for another user";
  return turnError(turn, "invalid_argument", `${why}: begin such keys with the user's id`);
}

export function answeredLongAgo(turn: Turn): LatticeError {
  const why = "a late duplicate of a call that its caller already has the answer to";
  return turnError(turn, "failed_precondition", `${why}; it was not run again`);
}

export function overtaken(turn: Turn): LatticeError {
  const why = "it was refused at first, and a later call of this client has run since";
  return notRetried(turn, turnError(turn, "overloaded", `${why}; ${nothing}`));
}

/** Makes an error ask for a wait that outlasts the call, so the caller does not retry it. */
export function notRetried({ request }: Turn, error: LatticeError): LatticeError {
  const retryAfterMs = Math.ceil(request.deadlineAt - request.arrivedAt) + overloadRetryMs;
  return withDetails(error, { retryAfterMs });
}

export function cannotRemember(turn: Turn): LatticeError {
  const why = "this node has no memory left to remember results for retries";
  return turnError(turn, "overloaded", `${why}; ${nothing}, try again later`, {
    retryAfterMs: 1_000,
  });
}

export function entityOverloaded(turn: Turn): LatticeError {
  const why = `${limits.entityQueueMax} calls already wait for this key`;
  return turnError(turn, "overloaded", `${why}; ${nothing}`, { retryAfterMs: overloadRetryMs });
}

export function nodeOverloaded(turn: Turn): LatticeError {
  const why = `${limits.callsPerNodeMax} calls are in flight on this node`;
  return turnError(turn, "overloaded", `${why}; ${nothing}`, { retryAfterMs: overloadRetryMs });
}

/**
 * Builds the error for a call that cannot begin in time. It asks for a retry only after the call's
 * timeout, so that the call is not sent again and run after its caller's later calls.
 */
export function shed(turn: Turn, now: number, mayHaveRun: boolean, isStuck: boolean): LatticeError {
  const { deadlineAt } = turn.request.deadlineAt === Infinity ? turn : turn.request;
  const retryAfterMs = Math.ceil(Math.max(0, deadlineAt - now)) + overloadRetryMs;
  const why = isStuck
    ? "its key is locked by a transaction that waits for a node"
    : "other calls are ahead of it";
  const what = `it cannot begin in time, because ${why}; ${nothing}`;
  const details = { retryAfterMs, indeterminate: mayHaveRun };
  return withoutStack(() => turnError(turn, "overloaded", what, details));
}

/** Builds a refusal. Its stack trace would cost more than all the rest, and say nothing. */
export function withoutStack(build: () => LatticeError): LatticeError {
  const { stackTraceLimit } = Error;
  Reflect.set(Error, "stackTraceLimit", 0);
  try {
    return build();
  } finally {
    Reflect.set(Error, "stackTraceLimit", stackTraceLimit);
  }
}

/** The error for a turn that gives its keys up, so that it cannot be part of a deadlock. */
export function mustNotWait(turn: Turn): LatticeError {
  const what = `it would have to wait for a key while it holds another; ${nothing}, try again`;
  return withoutStack(() => turnError(turn, "aborted", what));
}

export function isHeld(turn: Turn): LatticeError {
  const why =
    "a transaction or a handler that awaits something holds the key, or its onExpire is due";
  return withoutStack(() => turnError(turn, "aborted", `${why}; ${nothing}, try again`));
}

export function expired(turn: Turn): LatticeError {
  if (turn.phase === "waiting") {
    return turnError(
      turn,
      "deadline_exceeded",
      `it timed out while waiting for its turn; ${nothing}`,
    );
  }
  return turnError(
    turn,
    "deadline_exceeded",
    `the ${turn.operation.isQuery ? "query" : "handler"} did not end in time and was aborted; ` +
      nothing,
  );
}

/**
 * Returns the error for a watched query that has thrown after one of its reads was interrupted. That
 * is taken for the cause, even if the query has wrapped it, so that the watch waits.
 */
export function interruptionOf(turn: Turn): LatticeError | undefined {
  const missed = turn.callsIfAny?.missedRead;
  if (missed === undefined) return undefined;
  const { code, message, cause } = missed;
  const isTimeout =
    code === "deadline_exceeded" || (isError(cause) && cause.name === "TimeoutError");
  if (isTimeout) return turnError(turn, "deadline_exceeded", message);
  // The query has aborted the read itself, and would do so again.
  return code === "cancelled" ? undefined : turnError(turn, "unavailable", message);
}

export function cancelled(turn: Turn): LatticeError {
  return turnError(turn, "cancelled", `cancelled by its caller; ${nothing}`);
}

export function unconfirmed(turn: Turn): LatticeError {
  const why = "it ran, but too few copies or disks confirmed it in time";
  return turnError(turn, "indeterminate", `${why}; its outcome is unknown`);
}

export function stopped(turn: Turn): LatticeError {
  return turnError(turn, "unavailable", `this node is stopping; ${nothing}, try another node`);
}

/**
 * Builds the error for a value that `ctx.state` or another context member rejected. Such values
 * often come from the call's input. Callers see the value's property path only with `exposeErrors`,
 * as with other handler errors, because the path may reveal state.
 */
export function dataRefused(turn: Turn, thrown: DataError, exposeErrors: boolean): LatticeError {
  const { code, message, problem } = thrown;
  return exposeErrors
    ? turnError(turn, code, message, { cause: thrown })
    : turnError(turn, code, problem);
}

/**
 * Converts a handler's exception into the error for its caller. Details are included only with
 * `exposeErrors`.
 */
export function handlerError(turn: Turn, thrown: unknown, exposeErrors: boolean): LatticeError {
  const what = turn.operation.isQuery ? "the query" : "the handler";
  const message = exposeErrors
    ? `${what} threw: ${messageOf(thrown)}`
    : `${what} failed; the log of its node says why (exposeErrors tells callers)`;
  // Another key's mistakes arrive as `invalid_argument` too, and only the log shows which it was.
  const code = refusalOfOther(turn, thrown);
  const advice =
    code !== undefined && code !== "invalid_argument" && code !== "too_large"
      ? "; an uncaught refusal stays private: to pass it on, catch it and call ctx.fail"
      : "";
  const cause = innerRefusalOf(thrown, code !== undefined) ?? (exposeErrors ? thrown : undefined);
  return turnError(turn, "handler_error", message + advice, { cause });
}

/**
 * Returns a copy of the refusal that has made a handler fail, however deep in its calls that was.
 * @param isRefusal whether the handler has thrown the refusal itself
 */
function innerRefusalOf(thrown: unknown, isRefusal: boolean): LatticeError | undefined {
  try {
    if (!(thrown instanceof LatticeError)) return undefined;
    if (!isRefusal) return innerRefusalIn(thrown);
    const { code, message, reason, key, call, data } = thrown;
    const details = { code, message, reason, function: thrown.function, key, call, data };
    return innerRefusal(coerceValue(details)!);
  } catch {
    // The handler may have changed the error, or made it up.
    return undefined;
  }
}

/**
 * Gives a `LatticeError` that a schema has thrown a code and data that can be sent and stored. Other
 * exceptions are returned as they are.
 */
export function sendable(thrown: unknown): unknown {
  if (!(thrown instanceof LatticeError)) return thrown;
  const error = errorCodes.includes(thrown.code)
    ? thrown
    : new LatticeError("invalid_argument", thrown.message, { data: thrown.data });
  try {
    const data = coerceValue(error.data);
    return data === error.data ? error : withDetails(error, { data });
  } catch {
    const message = `${error.message} (its data is not a value)`;
    return new LatticeError(error.code, message, { reason: error.reason });
  }
}

/** Returns the log message for an exception thrown by a handler. */
export function logMessageOf(turn: Turn, thrown: unknown): string {
  const message = "a handler or query failed";
  const code = refusalOfOther(turn, thrown);
  if (code === undefined) return message;
  const passed = code === "too_large" ? '"invalid_argument"' : "error.code";
  const advice = `catch the error and call ctx.fail(${passed}, error.message, error.data)`;
  return `${message} with ${code}, which its caller sees as handler_error; to pass it on, ${advice}`;
}

/**
 * Returns the code with which a key has refused one of the turn's calls, if that is what was thrown.
 * A misuse of `ctx` has the same codes, but names no key, or names the turn's own call.
 */
function refusalOfOther(turn: Turn, thrown: unknown): ErrorCode | undefined {
  try {
    if (!(thrown instanceof LatticeError)) return undefined;
    const { code, key, call } = thrown;
    const isRefusal = code === "too_large" || refusalCodes.some((refusal) => refusal === code);
    // The nested calls of a transaction may have the same `call`.
    const { address } = turn.request;
    const isOwn =
      call === turn.callId && key === address.key && thrown.function === address.functionName;
    return isRefusal && key !== undefined && !isOwn ? code : undefined;
  } catch {
    // Looking at what user code threw may throw again.
    return undefined;
  }
}

/**
 * Logs what user code threw. Reading that value may throw again, which must not affect anything
 * else.
 */
export function logThrown(logger: Pick<Logger, "warn">, message: string, thrown: unknown): void {
  try {
    logger.warn(message, { error: thrown });
  } catch {
    logger.warn(message, { error: unpresentable });
  }
}

const messageLengthMax = 1_024;
const unpresentable = "a value that throws when it is read";

/** A message of bounded length for any value that user code has thrown. Never throws. */
export function messageOf(thrown: unknown): string {
  try {
    // User code may have set `message` to something other than a string.
    const message: unknown = isError(thrown) ? thrown.message : textOf(thrown);
    const text = String(message);
    return shortened(text, messageLengthMax);
  } catch {
    return unpresentable;
  }
}

function textOf(thrown: unknown): string {
  if (typeof thrown === "string") return thrown;
  return thrown === null || typeof thrown !== "object" ? String(thrown) : "an object";
}

/**
 * Returns the error for an unsuccessful turn that the node itself started. An offer to run without
 * a majority becomes `unavailable`, because there is no caller to accept it.
 */
export function ownTurnError(outcome: Exclude<TurnOutcome, { type: "ok" }>): LatticeError {
  if (outcome.type === "failed") return outcome.error;
  return new LatticeError("unavailable", "no majority of the owners is reachable");
}
