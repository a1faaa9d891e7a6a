/**
 * Decides which of the transactions that wait for one key are refused as `overloaded`. The oldest gets
 * the lock first, so under overload each would get it just before its deadline, and die holding it.
 * The rules are those of `load-shedder.ts`: a burst that fits its timeouts is served whole, and
 * a transaction is refused early only after one with as much time has in fact come too late.
 */
import {
  admittedShare,
  allowedMsOf,
  answerMarginMs,
  isAsHurried,
  mayShed,
} from "./load-shedder.ts";
import type { Lock } from "./transaction-part.ts";
import type { Turn } from "./turn.ts";

/** The weight of the newest interval in the pace. */
const newestShare = 1 / 8;
const none: readonly never[] = [];

/** Exists from when a transaction has to wait in a key's line, of locks or of turns, until that is empty. */
export class KeyLoadShedder {
  /** The average time between two transactions that get the key after a wait. */
  #paceMs = 0;
  #grantedAt = -Infinity;
  /** How long a transaction needs the key, as learned from those that got it too late. */
  #needMs = 0;
  /** The longest time that a transaction was allowed, of those that came too late. */
  #lateAllowedMs = -Infinity;
  /** Whether one has come too late since the last pass over the line. */
  #isPassDue = false;

  /** Removes and returns the waiting locks that cannot be used in time. */
  takeLateLocks<L extends Lock>(wanted: L[], now: number): readonly L[] {
    // A transaction that has the key already, and asks for a higher mode, is never refused.
    const first = wanted[0];
    if (first?.mode === "none" && now > this.#lastAt(first.deadlineAt, allowedOf(first)))
      this.noteLate(allowedOf(first));
    if (!this.#isPassDue) return none;
    const lastAtOf = (lock: Lock): number =>
      lock.mode === "none" && this.#isOverloadedFor(allowedOf(lock))
        ? this.#lastAt(lock.deadlineAt, allowedOf(lock))
        : Infinity;
    return this.#sift(wanted.splice(0), wanted, lastAtOf, now);
  }

  /** Returns the roots in a key's queue that cannot begin in time. */
  lateRoots(queue: { readonly waiting: readonly Turn[] }, now: number): readonly Turn[] {
    if (!this.#isPassDue) return none;
    const lastAtOf = (turn: Turn): number =>
      isWaitingRoot(turn) && this.#isOverloadedFor(allowedMsOf(turn))
        ? this.#lastAt(turn.deadlineAt, allowedMsOf(turn))
        : Infinity;
    // Internal turns, such as the removal of a decision, take no time.
    const line = queue.waiting.filter(({ operation }) => !operation.isInternal);
    return this.#sift(line, [], lastAtOf, now);
  }

  /** Whether to refuse a transaction on arrival, given its time and how many are ahead of it. */
  isHopeless(allowedMs: number, aheadCount: number): boolean {
    if (!this.#isOverloadedFor(allowedMs) || aheadCount === 0) return false;
    return aheadCount * this.#paceMs > admittedShare * allowedMs - this.#needOf(allowedMs);
  }

  /** Notes that a call has waited in vain, given the time that it was allowed. */
  noteLate(allowedMs: number): void {
    this.#lateAllowedMs = Math.max(this.#lateAllowedMs, allowedMs);
    this.#isPassDue = true;
  }

  noteGranted(now: number): void {
    const intervalMs = now - this.#grantedAt;
    if (intervalMs < Infinity)
      this.#paceMs += (intervalMs - this.#paceMs) * (this.#paceMs === 0 ? 1 : newestShare);
    this.#grantedAt = now;
  }

  /**
   * Notes that a transaction has released the key. If it got the key late and held it until about its
   * deadline, that is a sign of overload, and the time that it held the key is the least that others need.
   */
  noteReleased(deadlineAt: number, allowedMs: number, now: number): void {
    const heldMs = now - this.#grantedAt;
    if (now <= deadlineAt - answerMarginMs(allowedMs) / 2 || heldMs > allowedMs / 2) return;
    this.#needMs = Math.max(this.#needMs, heldMs);
    this.noteLate(allowedMs);
  }

  #isOverloadedFor(allowedMs: number): boolean {
    return isAsHurried(allowedMs, this.#lateAllowedMs);
  }

  /** Adds to `kept` those of a line that will get the key in time at its pace, and returns the others. */
  #sift<T>(line: readonly T[], kept: T[], lastAtOf: (one: T) => number, now: number): T[] {
    this.#isPassDue = false;
    const late: T[] = [];
    for (const one of line)
      (now + kept.length * this.#paceMs > lastAtOf(one) ? late : kept).push(one);
    return late;
  }

  #lastAt(deadlineAt: number, allowedMs: number): number {
    return deadlineAt - answerMarginMs(allowedMs) - this.#needOf(allowedMs);
  }

  #needOf(allowedMs: number): number {
    return this.#isOverloadedFor(allowedMs) ? Math.min(this.#needMs, allowedMs / 2) : 0;
  }
}

export function allowedOf({ deadlineAt, wantedAt }: Lock): number {
  return deadlineAt - wantedAt;
}

/** Whether a turn is a call from outside that has not begun, and is likely to become a transaction. */
export function isWaitingRoot(turn: Turn): boolean {
  return turn.operation.mayBeRoot === true && turn.part === undefined && mayShed(turn);
}
