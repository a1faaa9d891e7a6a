/** What is remembered of a call, so that it does not run again: its name and its outcome. */
import type { HybridTime } from "../../model/time.ts";
import { outcomeBytes, ownOutcome, type Outcome } from "./outcome.ts";

/**
 * Identifies a call, in all its attempts. All calls caused by one root call share its caller and
 * number; the path leads from the root call to this one, and is "" for the root call itself.
 */
export interface CallName {
  readonly caller: string;
  readonly number: number;
  readonly path: string;
}

/** What the caller has all answers to at this time: none of these calls will be repeated. */
export interface Settled {
  /** Its own calls of this entity below this number. */
  readonly received: number;
  /** All its calls below this number, with all calls that they caused. */
  readonly settled: number;
}

/** A call and how it ended. */
export interface EndedCall extends CallName, Settled {
  /**
   * Until when it may be repeated, and so has to be remembered, in milliseconds of the cluster's
   * time.
   */
  readonly until: number;
  /** `callDigest` of operation and input. */
  readonly digest: number;
  readonly outcome: Outcome;
}

/** One recorded call. */
export interface CallRecord extends EndedCall {
  /** Stamp of the commit that recorded it. */
  readonly hybridTime: HybridTime;
}

/** A record with its own copy of the bytes, to be kept. */
export function recordOf(call: EndedCall, hybridTime: HybridTime, until = call.until): CallRecord {
  const { caller, number, path, received, settled, digest } = call;
  const outcome = ownOutcome(call.outcome);
  return { caller, number, path, received, settled, until, digest, outcome, hybridTime };
}

/** Whether the caller has the answer and so will not repeat the call. */
export function isSettled({ number, path }: Omit<CallName, "caller">, known: Settled): boolean {
  return number < known.settled || (path === "" && number < known.received);
}

/** Estimated bytes in memory of a record without caller and outcome. */
const recordBytes = 300;

/** Estimated bytes in memory. */
export function bytesOfCall(call: Pick<EndedCall, "caller" | "outcome">): number {
  return recordBytes + call.caller.length + outcomeBytes(call.outcome);
}

/** Orders calls by number, then path; 0 for the same call. */
export function compareCalls(a: Omit<CallName, "caller">, b: Omit<CallName, "caller">): number {
  if (a.number !== b.number) return a.number - b.number;
  if (a.path === b.path) return 0;
  return a.path < b.path ? -1 : 1;
}

/**
 * Which of two records counts if a call ran on both sides of a network partition: the earlier one,
 * or with equal times the smaller one, so that all copies choose the same.
 */
export function firstOf(a: CallRecord, b: CallRecord): CallRecord {
  const order = a.hybridTime - b.hybridTime || a.digest - b.digest || compareOutcomes(a, b);
  return order <= 0 ? a : b;
}

function compareOutcomes(a: CallRecord, b: CallRecord): number {
  const [one, other] = [textOf(a.outcome), textOf(b.outcome)];
  if (one === other) return 0;
  return one < other ? -1 : 1;
}

function textOf(outcome: Outcome): string {
  if (outcome.type === "ok")
    return `${String(outcome.value)} ${JSON.stringify(outcome.seen ?? [])}`;
  return `${outcome.code} ${outcome.message} ${String(outcome.data)}`;
}
