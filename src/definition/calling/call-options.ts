/** The options of `.with(…)`. They apply to every call made through the handle that it returns. */
import type { Acks, ReadFrom, WhenSplit } from "../../model/acks.ts";
import { LatticeError } from "../../model/error.ts";
import { clientLimits } from "../../model/client-limits.ts";
import { shownForNumber } from "../../model/shown.ts";
import { readTraceparent } from "../../model/traceparent.ts";
import { acksRule, whenSplitRule } from "../checks/shared-rules.ts";
import {
  boolean,
  checkOptions,
  integer,
  milliseconds,
  type OptionRules,
} from "../checks/options.ts";

export interface CallOptions {
  /**
   * Time limit of the call in milliseconds, retries included: 1 … 300,000. After that it fails with
   * `deadline_exceeded`. It can shorten the function's `deadlineMs`, but not extend it.
   * @default the function's `deadlineMs`
   */
  readonly timeoutMs?: number | undefined;
  /**
   * How many copies must hold a change before the call is answered. Overrides the function's
   * `acks`.
   */
  readonly acks?: Acks | undefined;
  /**
   * What the call does when no majority of the key's owners is reachable. Overrides the function's
   * `whenSplit`.
   */
  readonly whenSplit?: WhenSplit | undefined;
  /**
   * Where queries run; handlers always run on the primary. By default, a query sees every change that
   * was answered before it began, unless its function serves during splits. `"any"` asks the nearest
   * owner, which takes load off the primary but may show a state some milliseconds old; in a session, never one
   * older than the session has seen. `"linearizable"` costs a round trip to a majority and is never
   * stale, whatever clocks do; without a majority it fails with `unavailable`. A
   * number, 2 … 7, asks that many owners (all, if there are fewer) and returns the newest state
   * among them; if fewer can be reached, it fails with `unavailable`. Asking a majority never
   * misses an acknowledged write.
   * @default "primary"
   */
  readonly readFrom?: ReadFrom | undefined;
  /** Aborting it ends the call with `cancelled`; the call may still take effect. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Calls of the same operation on the same key with the same idempotency key take effect once,
   * even if the caller restarted in between. 1 … 256 characters, remembered for a day
   * (for at least 10 minutes if memory runs short).
   */
  readonly idempotencyKey?: string | undefined;
  /**
   * A call of a handler settles only once the caller's watches include its effect (see
   * `Watch.sync`). The wait never fails the call. It ends after 5 s, or with `timeoutMs` or `signal`.
   * No call waits for a watch whose own handle has `false` here.
   * @default the client's `awaitWatches`
   */
  readonly awaitWatches?: boolean | undefined;
  /** With `"full"`, calls return a `Reply<T>` instead of the bare result. @default "value" */
  readonly reply?: "value" | "full" | undefined;
  /**
   * The caller's W3C trace context, as in the `traceparent` header of a request. The call, and
   * everything it causes by `ctx.get` and `ctx.send`, becomes part of that trace. A malformed one
   * is ignored, and so is `null`, which `request.headers.get("traceparent")` returns if there is
   * none.
   * @default none is sent
   */
  readonly traceparent?: string | null | undefined;
  /**
   * The maximum number of updates per second that a `watch` receives, 1 … 1,000. The first value
   * arrives at once, and the last one is never skipped.
   * @default no limit
   */
  readonly maxUpdatesPerSecond?: number | undefined;
}

/** The options of calls over HTTP. */
export interface HttpCallOptions extends CallOptions {
  /**
   * Keeps calls to this key in order, which concurrent requests otherwise lack: each is sent when the
   * one before has settled. Costs one round trip per call.
   * @default false
   */
  readonly ordered?: boolean | undefined;
}

/** The options of calls that a handler or query makes through `ctx.get`. */
export interface AskOptions extends Pick<CallOptions, "timeoutMs" | "signal"> {
  /**
   * Where queries run, as for a client. In a handler, `"primary"` and `"any"` also mean that the key is
   * not locked, so that the query does not see the changes of the handler's own transaction.
   * @default under a lock in a handler, and otherwise "primary"
   */
  readonly readFrom?: ReadFrom | undefined;
}

export const idempotencyKeyLengthMax = 256;
export const noCallOptions: CallOptions = Object.freeze({});

const readFroms: readonly unknown[] = ["primary", "any", "linearizable", 2, 3, 4, 5, 6, 7];

const askRules = {
  timeoutMs: milliseconds(clientLimits.deadlineMsMax),
  signal: { wanted: "an AbortSignal", accepts: isSignal },
  readFrom: {
    wanted: '"primary", "any", "linearizable" or 2 … 7',
    accepts: (value: unknown) => readFroms.includes(value),
    got: shownForNumber,
  },
};
/** The validation rule for each call option. */
export const callRules = {
  timeoutMs: askRules.timeoutMs,
  acks: acksRule,
  whenSplit: whenSplitRule,
  readFrom: askRules.readFrom,
  signal: askRules.signal,
  idempotencyKey: { wanted: "a string of 1 … 256 characters", accepts: isIdempotencyKey },
  ordered: boolean,
  reply: {
    wanted: '"value" or "full"',
    accepts: (value: unknown) => value === "value" || value === "full",
  },
  traceparent: {
    wanted: "a string",
    accepts: (value: unknown) => value === null || typeof value === "string",
  },
  maxUpdatesPerSecond: integer(1, 1_000),
  awaitWatches: boolean,
};

/**
 * Returns `options` overridden by `added`, whose `undefined` values are ignored.
 * @throws LatticeError `invalid_argument` for an unknown option or an invalid value.
 */
export function mergeCallOptions(options: CallOptions, added: CallOptions): CallOptions {
  return merge(options, added, callRules);
}

/** Like `mergeCallOptions`, but for calls made through `ctx.get`, which take fewer options. */
export function mergeAskOptions(options: AskOptions, added: AskOptions): AskOptions {
  return merge(options, added, askRules);
}

const statefulOptionNames = ["acks", "whenSplit", "readFrom", "idempotencyKey"] as const;

/**
 * Refuses options that make no sense for a function without state.
 * @throws LatticeError `invalid_argument`
 */
export function checkStatelessCall(functionName: string, options: CallOptions): void {
  const [wrong] = statefulOptionNames.filter((name) => options[name] !== undefined);
  if (wrong === undefined) return;
  throw new LatticeError(
    "invalid_argument",
    `${functionName} has no state and remembers no calls: call it without ${wrong}`,
    { function: functionName },
  );
}

function merge<O extends CallOptions>(options: O, added: O, rules: OptionRules): O {
  checkOptions(".with", added, rules, "{ timeoutMs: 1_000 }");
  const given = Object.entries(added).filter(([, value]) => value !== undefined);
  const merged = { ...options, ...Object.fromEntries(given) };
  const { traceparent } = added;
  if (typeof traceparent !== "string") return Object.freeze(merged);
  return Object.freeze({ ...merged, traceparent: readTraceparent(traceparent) });
}

/** The options of a search whose caller has given none. Its timeout is not one that the caller has stated. */
export const usualSearchOptions: CallOptions = { timeoutMs: clientLimits.deadlineMsDefault };

/** Returns the options for the calls of a search. */
export function searchOptionsOf(given: AskOptions): CallOptions {
  if (given.timeoutMs === undefined && given.signal === undefined) return usualSearchOptions;
  const { timeoutMs = clientLimits.deadlineMsDefault, signal } = given;
  return mergeCallOptions(noCallOptions, { timeoutMs, signal });
}

/**
 * Recognizes an `AbortSignal` by its shape, because it may come from another realm or a polyfill.
 */
function isSignal(value: unknown): boolean {
  const signal = value as Partial<AbortSignal> | null;
  return (
    typeof signal === "object" &&
    typeof signal?.aborted === "boolean" &&
    typeof signal.addEventListener === "function"
  );
}

function isIdempotencyKey(value: unknown): boolean {
  return typeof value === "string" && value !== "" && value.length <= idempotencyKeyLengthMax;
}
