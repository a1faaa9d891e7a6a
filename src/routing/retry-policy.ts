/**
 * Decides what happens after a failed attempt of a call: one state machine for clients and for
 * nodes that call other nodes.
 *
 * | the attempt ended with | did it run? | then |
 * | --- | --- | --- |
 * | not sent (link never opened) | no | at once at another owner, else after a back-off |
 * | link lost after sending | unknown | the same if repeatable, else the call fails |
 * | `unavailable`, `not_owner` | no | at once at another owner, else after a back-off |
 * | `unavailable` with a time | no | after `retryAfterMs` and a back-off: no owner can run it sooner |
 * | `degraded_offered` | no | another owner; if none is left, agree where `whenSplit` is `serve` |
 * | `aborted` | no | after a back-off, with the age of the first attempt; if its caller holds a key, the call fails |
 * | `overloaded` | no | after `retryAfterMs` and a back-off, while the budget lasts; sole, the call fails |
 * | `indeterminate` | unknown | after a back-off if repeatable, else the call fails |
 * | `late` (its end, by the clock there) | no | at once with a new end, unless an earlier attempt may have run |
 * | `early` | no | after a back-off, which the call engine may cut short |
 * | anything else | as it says | the call fails |
 *
 * *Repeatable* calls are queries, and calls with (caller, number), whose repetition is answered
 * from the entity's dedupe table. If the wait would exceed the deadline, the call fails at once.
 *
 * *Sole* calls are not retried after a refusal. One kind comes from inside a turn, which keeps its
 * entity locked: a call that may not wait in a queue must not wait outside it either, where
 * no search for deadlocks can see it. So its turn fails, up to the root of the chain, which holds no entity and
 * retries. The other kind comes from an outbox, which retries by itself.
 */
import type { WhenSplit } from "../model/acks.ts";
import { fullOutbox, type ErrorCode } from "../model/error.ts";
import type { Random } from "../model/random.ts";
import type { FailureCode } from "../wire/messages.ts";
import { callBackOff, fullJitterMs } from "../model/back-off.ts";
import type { RetryBudget } from "./retry-budget.ts";

/**
 * The maximum number of consecutive attempts without a back-off, in case two nodes keep naming each
 * other.
 */
export const maxAttemptsAtOnce = 4;

/** The state that the retry policy keeps for one call. */
export interface CallProgress {
  /**
   * Whether the call is a query. Queries change nothing, so their failures are never indeterminate.
   */
  readonly isQuery: boolean;
  /**
   * Whether the call is deduplicated by caller id and number, which makes retries safe. It is
   * ignored for queries.
   */
  readonly isProtected: boolean;
  readonly whenSplit: WhenSplit;
  /**
   * Whether `overloaded` and `late` fail the call instead of being retried, as for calls from a
   * handler or an outbox.
   */
  readonly isSole: boolean;
  /** Whether `aborted` fails the call too, because a caller must let go of its key, or is an outbox. */
  readonly passesAborts: boolean;
  /**
   * Whether an earlier attempt had an unknown outcome, which makes every later failure
   * indeterminate.
   */
  mayHaveRun: boolean;
  /**
   * Whether the call's handler may have started in an earlier attempt, without committing anything.
   */
  mayHaveBegun: boolean;
  /**
   * Whether the caller has agreed to degraded service, which runs the call without a majority of
   * the owners. If so, every later answer is reported as degraded.
   */
  degradedAllowed: boolean;
  /**
   * Whether the caller has already declined a node's offer to run the call without a majority, in
   * order to try another owner. It does so only once per call.
   */
  wasOffered: boolean;
  /**
   * Whether the call was aborted in a conflict. Its retries then keep the first
   * attempt's age, so it eventually wins.
   */
  keepsAge: boolean;
  attemptsAtOnce: number;
  backOffs: number;
}

/** The initial retry state of a call. */
export function noProgress(
  call: Pick<CallProgress, "isQuery" | "isProtected" | "whenSplit">,
): CallProgress {
  return {
    isQuery: call.isQuery,
    isProtected: call.isProtected,
    whenSplit: call.whenSplit,
    isSole: false,
    passesAborts: false,
    mayHaveRun: false,
    mayHaveBegun: false,
    degradedAllowed: false,
    wasOffered: false,
    keepsAge: false,
    attemptsAtOnce: 0,
    backOffs: 0,
  };
}

/** Describes a failed attempt of a call. */
export interface AttemptEnd {
  readonly code: FailureCode | "not_sent" | "link_lost";
  /**
   * Whether the failure message says that the call may have run. It is ignored for codes whose
   * outcome is known.
   */
  readonly indeterminate: boolean;
  readonly retryAfterMs: number;
  /** The `data` of the error, as a value. */
  readonly data?: unknown;
  /** Whether an owner is available that the call has not tried since its last back-off. */
  readonly othersLeft: boolean;
  /** Milliseconds to the deadline of the call. */
  readonly remainingMs: number;
}

export type Decision =
  /** Do not retry: the call fails. */
  | { readonly type: "settle" }
  /** Send the call to another owner now. */
  | { readonly type: "elsewhere" }
  /**
   * Resend the call to the same node now, with consent to degraded service or with a later expiry.
   */
  | { readonly type: "agree" }
  /** Resend the call after `delayMs`, to whichever owner is best by then. */
  | { readonly type: "wait"; readonly delayMs: number };

const settle: Decision = { type: "settle" };
const elsewhere: Decision = { type: "elsewhere" };
const agree: Decision = { type: "agree" };

/**
 * The failure codes after which a handler may have started and called other entities, although it
 * committed nothing.
 */
const hasPerhapsBegun: ReadonlySet<AttemptEnd["code"]> = new Set([
  "unavailable",
  "aborted",
  "overloaded",
]);

export class RetryPolicy {
  readonly #random: Random;
  readonly #budget: RetryBudget;

  constructor(random: Random, budget: RetryBudget) {
    this.#random = random;
    this.#budget = budget;
  }

  /** Decides whether and how to retry a failed attempt, and updates `call` for later decisions. */
  decide(call: CallProgress, end: AttemptEnd): Decision {
    if (outcomeUnknown(end)) {
      if (!call.isQuery) call.mayHaveRun = true;
      if (!call.isQuery && !call.isProtected) return settle;
    }
    if (hasPerhapsBegun.has(end.code)) call.mayHaveBegun = true;
    switch (end.code) {
      case "not_sent":
      case "link_lost":
      case "unavailable":
      case "not_owner":
        return this.#elsewhereOrWait(call, end);
      case "degraded_offered":
        return this.#offered(call, end);
      case "aborted":
        if (call.passesAborts) return settle;
        call.keepsAge = true;
        return this.#wait(call, end);
      case "overloaded":
        return !call.isSole &&
          end.remainingMs > end.retryAfterMs &&
          this.#budget.spend(priceOf(end))
          ? this.#wait(call, end)
          : settle;
      case "indeterminate":
      case "early":
        return this.#wait(call, end);
      case "late":
        return this.#late(call, end);
      default:
        return settle;
    }
  }

  /**
   * Handles a call that was refused as expired. It may be resent with a later expiry, unless its
   * handler may have started. The calls that the handler made are deduplicated only until the
   * original expiry, so a later run could repeat them.
   */
  #late(call: CallProgress, end: AttemptEnd): Decision {
    if (call.mayHaveBegun) call.mayHaveRun = true;
    if (call.isSole || call.mayHaveRun) return settle;
    // The clocks of the nodes do not agree yet.
    if (call.attemptsAtOnce >= maxAttemptsAtOnce) return this.#wait(call, end);
    call.attemptsAtOnce += 1;
    return agree;
  }

  /**
   * Handles a node's offer to run the call in degraded mode, without a majority. Another owner is
   * tried first, as that one may reach a majority.
   */
  #offered(call: CallProgress, end: AttemptEnd): Decision {
    if (!call.wasOffered && end.othersLeft && call.attemptsAtOnce < maxAttemptsAtOnce) {
      call.wasOffered = true;
      call.attemptsAtOnce += 1;
      return elsewhere;
    }
    if (call.whenSplit === "serve" && !call.degradedAllowed) {
      call.degradedAllowed = true;
      return agree;
    }
    return this.#wait(call, end);
  }

  #elsewhereOrWait(call: CallProgress, end: AttemptEnd): Decision {
    const isUseless = !end.othersLeft || end.retryAfterMs > 0;
    if (isUseless || call.attemptsAtOnce >= maxAttemptsAtOnce) return this.#wait(call, end);
    call.attemptsAtOnce += 1;
    return elsewhere;
  }

  #wait(call: CallProgress, end: AttemptEnd): Decision {
    const delayMs = end.retryAfterMs + fullJitterMs(callBackOff, call.backOffs, this.#random);
    if (delayMs >= end.remainingMs) return settle;
    call.backOffs += 1;
    call.attemptsAtOnce = 0;
    return { type: "wait", delayMs };
  }
}

/**
 * How much of the budget a retry takes. A full outbox asks for several short waits, so that its key
 * is not left idle. These cost one retry for each second, however they are divided.
 */
function priceOf({ data, retryAfterMs }: AttemptEnd): number {
  return data === fullOutbox ? retryAfterMs / 1_000 : 1;
}

/**
 * Whether a failed call must be reported as possibly having taken effect.
 * @param saysSo whether the last failure is itself indeterminate
 */
export function isIndeterminate(call: CallProgress, saysSo: boolean): boolean {
  return !call.isQuery && (saysSo || call.mayHaveRun);
}

/** Maps the code of a failed attempt to the error code that users see. */
export function errorCodeOf(code: AttemptEnd["code"], isQuery = false): ErrorCode {
  switch (code) {
    case "indeterminate":
      // A query whose answer was lost has changed nothing, so it can simply be repeated.
      return isQuery ? "unavailable" : code;
    case "not_sent":
    case "link_lost":
    case "degraded_offered":
    case "late":
    case "early":
      return "unavailable";
    default:
      return code;
  }
}

function outcomeUnknown(end: AttemptEnd): boolean {
  if (end.code === "link_lost" || end.code === "indeterminate") return true;
  // A forwarding node has lost its link, or a turn was cut short after it had called other handlers.
  return hasPerhapsBegun.has(end.code) && end.indeterminate;
}
