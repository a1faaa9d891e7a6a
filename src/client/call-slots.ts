/**
 * The calls in flight, by their id on the wire. An id consists of a slot and a generation. The
 * generation increases when a slot is released while an answer might still come, so a late answer
 * matches no call. Slots of answered calls are reused under the same id, so that ids stay one or
 * two bytes long.
 */
import type { PendingCall } from "./pending-call.ts";

/** Calls that a client may have in flight; more are refused with `overloaded`. */
export const maxPendingCalls = 2 ** 18;
const slotMask = maxPendingCalls - 1;
/** The number of generations per slot that fit in a 31-bit call id. */
const generationCount = 2 ** 31 / maxPendingCalls;

export class CallSlots {
  readonly #calls: (PendingCall | undefined)[] = [];
  readonly #generations: number[] = [];
  readonly #free: number[] = [];
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** Gives the call an id; false if all slots are taken. */
  add(call: PendingCall): boolean {
    if (this.#count === maxPendingCalls) return false;
    const slot = this.#free.pop() ?? this.#calls.length;
    this.#calls[slot] = call;
    this.#generations[slot] ??= 0;
    call.id = this.#idOf(slot);
    this.#count += 1;
    return true;
  }

  /** The call that an answer belongs to, or `undefined` if nobody waits for it any more. */
  find(id: number): PendingCall | undefined {
    const call = this.#calls[id & slotMask];
    return call?.id === id ? call : undefined;
  }

  /**
   * Gives the call another id, so that an answer to the previous attempt is not mistaken for this
   * one's.
   */
  renew(call: PendingCall): void {
    const slot = call.id & slotMask;
    this.#giveUp(slot);
    call.id = this.#idOf(slot);
  }

  /** Frees the call's slot. @param answered no further answer can come under its id */
  remove(call: PendingCall, answered: boolean): void {
    const slot = call.id & slotMask;
    if (!answered) this.#giveUp(slot);
    this.#calls[slot] = undefined;
    this.#free.push(slot);
    this.#count -= 1;
  }

  #giveUp(slot: number): void {
    this.#generations[slot] = ((this.#generations[slot] ?? 0) + 1) % generationCount;
  }

  #idOf(slot: number): number {
    return (this.#generations[slot] ?? 0) * maxPendingCalls + slot;
  }
}
