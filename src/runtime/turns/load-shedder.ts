/**
 * Decides which waiting calls are refused as `overloaded`. A call waits for as long as it can still
 * be answered in time, so a burst that fits its timeouts is served whole. Stricter rules apply only
 * after calls have in fact come too late, and only to calls that have no more time than those had.
 */
import { LatticeError } from "../../model/error.ts";
import type { RegisteredOperation } from "../registry/registry.ts";
import { dedupeName, findRecord, recordedName } from "./call-records.ts";
import type { Store } from "./ports.ts";
import { isPartOfCall, isUnattended } from "./turn-request.ts";
import type { Turn } from "./turn.ts";

/** The bounds of the time that is kept for a call's answer or refusal to reach its caller. */
export const marginMs = { min: 30, max: 1_000 } as const;
/** Under lasting overload, a call is let in if it is expected to begin in this share of its time. */
export const admittedShare = 0.7;

/** What an operation's calls need, as learned from those that began too late to end in time. */
interface Need {
  ms: number;
  /** The longest time that one of them was allowed. More patient calls are not held to this need. */
  allowedMs: number;
  /** When the overload last showed. Calls that arrived later are not held to this need. */
  shownAt: number;
}

export class LoadShedder {
  readonly #needs = new WeakMap<RegisteredOperation, Need>();

  /** The time from which a waiting turn may no longer begin. */
  lastStartAt(turn: Turn): number {
    if (!mayShed(turn) || turn.request.continuesSeries === true) return turn.deadlineAt;
    const neededMs = Math.min(this.#needOf(turn)?.ms ?? 0, allowedMsOf(turn) / 2);
    return turn.deadlineAt - marginOf(turn) - neededMs;
  }

  /** Whether to refuse an arriving turn at once, given how long it is expected to wait. */
  isHopeless(turn: Turn, waitMs: number): boolean {
    if (turn.request.continuesSeries === true) return false;
    return waitMs > 0 && waitMs > admittedShare * allowedMsOf(turn) - marginMs.min;
  }

  noteShed(turn: Turn, now: number): void {
    const need = this.#needOf(turn);
    if (need !== undefined) need.shownAt = now;
  }

  /** Learns from a turn that had to wait, has run, and ends now. */
  noteEnded(turn: Turn, now: number): void {
    const ranMs = now - turn.request.arrivedAt - turn.queuedMs;
    const isLate = now > turn.deadlineAt - marginOf(turn) / 2;
    if (!isLate || ranMs > allowedMsOf(turn) / 2 || !mayShed(turn)) return;
    const need = this.#needOf(turn);
    this.#needs.set(turn.operation, {
      ms: Math.max(ranMs, need?.ms ?? 0),
      allowedMs: Math.max(allowedMsOf(turn), need?.allowedMs ?? 0),
      shownAt: now,
    });
  }

  #needOf(turn: Turn): Need | undefined {
    const need = this.#needs.get(turn.operation);
    if (need === undefined || turn.request.arrivedAt > need.shownAt) return undefined;
    return isAsHurried(allowedMsOf(turn), need.allowedMs) ? need : undefined;
  }
}

/**
 * Whether a call has about as little time as one that came too late, or less. A late call shows an
 * overload only for such calls: that one gave up after a second says nothing about those who wait 30.
 * @param lateAllowedMs the time that the late call was allowed, or `-Infinity` if none was late
 */
export function isAsHurried(allowedMs: number, lateAllowedMs: number): boolean {
  return allowedMs - answerMarginMs(allowedMs) <= lateAllowedMs;
}

/** Whether a turn is a call from outside that has not begun. All other work waits instead. */
export function mayShed({ request, operation, hadPrelude }: Turn): boolean {
  return !operation.isInternal && !isUnattended(request) && !isPartOfCall(request) && !hadPrelude;
}

/**
 * Whether an earlier call with the same idempotency key may have run. Its repetition may come from
 * another process, which must not hear that nothing took effect. The caller of a numbered call knows
 * its own attempts.
 * @param holder the turn that is running on the same entity
 */
export function mayHaveRun(turn: Turn, holder: Turn | undefined, store: Store): boolean {
  const { request } = turn;
  if (!turn.isProtected || request.metadata.number > 0) return false;
  const name = dedupeName(turn.request.metadata);
  if (holder !== undefined && dedupeName(holder.request.metadata) === name) return true;
  try {
    const entity = store.open(request.address)?.entity;
    if (entity === undefined) return true;
    return findRecord(turn, entity, recordedName(turn, entity)).type !== "new";
  } catch (error) {
    if (error instanceof LatticeError) return true;
    throw error;
  }
}

/** The time from a call's arrival to its deadline. */
export function allowedMsOf({ deadlineAt, request }: Turn): number {
  return deadlineAt - request.arrivedAt;
}

function marginOf(turn: Turn): number {
  return answerMarginMs(allowedMsOf(turn));
}

/** A tenth of a call's time, within `marginMs`, but never more than a fifth. */
export function answerMarginMs(allowed: number): number {
  return Math.min(Math.max(allowed / 10, marginMs.min), marginMs.max, allowed / 5);
}
