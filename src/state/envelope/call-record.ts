/** The record that keeps a completed call from running again: its identity and its outcome. */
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

/** A caller's acknowledgement of the calls whose answers it has, and which it will not repeat. */
export interface Settled {
  /**
   * The caller has received the answer to every direct call to this entity whose number is below
   * this value.
   */
  readonly received: number;
  /** All of the caller's calls numbered below this have settled, including their nested calls. */
  readonly settled: number;
}

/** A completed call and its outcome. */
export interface EndedCall extends CallName, Settled {
  /** The cluster time in ms until which the call may be retried, and its record must be kept. */
  readonly until: number;
  /**
   * A hash of the call's operation, input and principal (`callDigest`), which a retry must match.
   */
  readonly digest: number;
  readonly outcome: Outcome;
}

/** A finished call as stored in the dedupe table. */
export interface CallRecord extends EndedCall {
  /** The timestamp of the commit that recorded the call. */
  readonly hybridTime: HybridTime;
}

/** Creates a call's record for long-term storage, with its own copy of the outcome's bytes. */
export function recordOf(call: EndedCall, hybridTime: HybridTime, until = call.until): CallRecord {
  const { caller, number, path, received, settled, digest } = call;
  const outcome = ownOutcome(call.outcome);
  return { caller, number, path, received, settled, until, digest, outcome, hybridTime };
}

/** Whether the caller has the answer and so will not repeat the call. */
export function isSettled({ number, path }: Omit<CallName, "caller">, known: Settled): boolean {
  return number < known.settled || (path === "" && number < known.received);
}

/** The estimated memory size of a call record in bytes, excluding its caller id and outcome. */
const recordBytes = 300;

/** Begins the path of a second record, which holds the user for whom a route has made a call. */
export const userMark = "@";

/**
 * The estimated memory size of a call's record. A user counts as part of the call's own record, so that a key
 * remembers as many calls with users as without.
 */
export function bytesOfCall(call: Pick<EndedCall, "caller" | "path" | "outcome">): number {
  const ownBytes = call.path.startsWith(userMark) ? 0 : recordBytes + call.caller.length;
  return ownBytes + outcomeBytes(call.outcome);
}

/** Orders calls by number, then path; 0 for the same call. */
export function compareCalls(a: Omit<CallName, "caller">, b: Omit<CallName, "caller">): number {
  if (a.number !== b.number) return a.number - b.number;
  if (a.path === b.path) return 0;
  return a.path < b.path ? -1 : 1;
}

/**
 * Picks the winning record of a call that ran on both sides of a network partition: the earlier
 * one. Ties are broken by digest and outcome, so that all replicas agree.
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
