/**
 * Handles hundreds of thousands of deadlines: a hashed timing wheel (Varghese and Lauck, SOSP 1987,
 * scheme 6) over one timer. Almost every deadline is cancelled before it is due, so adding and
 * cancelling must cost no more than changing a few pointers; one platform timer per call would cost
 * more than the call. A deadline is never early and at most two slots late. The timer wakes for
 * slots with entries, at least once a round; it is not worth stopping it when they become empty.
 *
 *   slots  0 … 511, each a doubly linked list of entries due in slot mod 512; later rounds stay
 */
import type { Clock, Timer, Timers } from "./platform.ts";

const slotMsDefault = 8;
/** The number of slots in the timing wheel. It must be a power of two. */
const slotCount = 512;

/**
 * A deadline in a `DeadlineWheel`. An object that has a deadline can implement this interface
 * itself, so that no separate entry is needed.
 */
export interface WheelEntry {
  /** Called once when the deadline has passed, unless it was cancelled. */
  expire(): void;
  /**
   * The tick at which the entry is due. Initialize it to `notInWheel`; only the wheel changes it.
   */
  wheelTick: number;
  wheelNext: WheelEntry | undefined;
  wheelPrevious: WheelEntry | undefined;
}

/** The `wheelTick` of a deadline entry that is not scheduled in any timing wheel. */
export const notInWheel = -1;
/**
 * The special `wheelTick` value of deadlines that are about to fire. The timing wheel moves them
 * from their slot to a separate list first.
 */
const expiring = -2;

export class DeadlineWheel {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #slotMs: number;
  readonly #slots: (WheelEntry | undefined)[] = new Array<undefined>(slotCount + 1).fill(undefined);
  readonly #startAt: number;
  /** The last tick of the timing wheel whose slot was processed. */
  #tick = 0;
  #count = 0;
  #timer: Timer | undefined;
  /** The tick for which the timer is set, or `Infinity` if it is not set. */
  #timerTick = Infinity;

  /** Creates an empty timing wheel, whose deadlines may fire up to twice `slotMs` late. */
  constructor(clock: Clock, timers: Timers, slotMs: number = slotMsDefault) {
    this.#clock = clock;
    this.#timers = timers;
    this.#slotMs = slotMs;
    this.#startAt = clock.now();
  }

  /** The number of pending deadlines. */
  get count(): number {
    return this.#count;
  }

  /**
   * Calls `entry.expire` after `delayMs`, never earlier, and at most two slots later. The entry
   * must not be in a wheel.
   * @param now the current time, if the caller has it: reading the clock is the main cost of adding
   */
  add(entry: WheelEntry, delayMs: number, now: number = this.#clock.now()): void {
    const nowMs = now - this.#startAt;
    if (this.#count === 0) this.#tick = Math.floor(nowMs / this.#slotMs);
    const due = Math.ceil((nowMs + Math.max(0, delayMs)) / this.#slotMs);
    entry.wheelTick = Math.max(due, this.#tick + 1);
    this.#link(entry);
    this.#count += 1;
    if (entry.wheelTick < this.#timerTick) this.#arm(entry.wheelTick, nowMs);
  }

  /** Cancels a deadline. Does nothing if the entry has already expired or been cancelled. */
  cancel(entry: WheelEntry): void {
    if (entry.wheelTick === notInWheel) return;
    this.#unlink(entry);
    this.#count -= 1;
  }

  /** Cancels all deadlines without firing them, and stops the timer. */
  clear(): void {
    for (let slot = 0; slot <= slotCount; slot++) {
      for (let entry = this.#slots[slot]; entry !== undefined; entry = this.#slots[slot]) {
        this.cancel(entry);
      }
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#timerTick = Infinity;
  }

  /** Sets the timer for `tick`, or for one revolution of the wheel from now if that is sooner. */
  #arm(tick: number, nowMs: number): void {
    this.#timer?.cancel();
    this.#timerTick = Math.min(tick, this.#tick + slotCount);
    this.#timer = this.#timers.after(this.#timerTick * this.#slotMs - nowMs, this.#turn);
  }

  /** The next tick whose slot has entries, even if they are due in a later revolution. */
  #nextTick(): number {
    let tick = this.#tick + 1;
    while (tick < this.#tick + slotCount && this.#slots[slotOf(tick)] === undefined) tick += 1;
    return tick;
  }

  readonly #turn = (): void => {
    this.#timer = undefined;
    this.#timerTick = Infinity;
    const nowMs = this.#clock.now() - this.#startAt;
    const nowTick = Math.floor(nowMs / this.#slotMs);
    // After a long stall every slot is visited once, not once per round that was missed.
    const firstTick = Math.max(this.#tick + 1, nowTick - slotCount + 1);
    this.#tick = nowTick;
    try {
      for (let tick = firstTick; tick <= nowTick; tick++) this.#expireSlot(tick, nowTick);
    } finally {
      const next = this.#count > 0 ? this.#nextTick() : Infinity;
      if (next < this.#timerTick) this.#arm(next, nowMs);
    }
  };

  /**
   * Expires a slot's due entries. They move to a separate list first, because their callbacks may
   * add or cancel entries in the same slot.
   */
  #expireSlot(tick: number, nowTick: number): void {
    let entry = this.#slots[slotOf(tick)];
    while (entry !== undefined) {
      const next = entry.wheelNext;
      if (entry.wheelTick <= nowTick) {
        this.#unlink(entry);
        entry.wheelTick = expiring;
        this.#link(entry);
      }
      entry = next;
    }
    for (let due = this.#slots[slotCount]; due !== undefined; due = this.#slots[slotCount]) {
      this.cancel(due);
      due.expire();
    }
  }

  #link(entry: WheelEntry): void {
    const slot = slotOf(entry.wheelTick);
    const head = this.#slots[slot];
    entry.wheelPrevious = undefined;
    entry.wheelNext = head;
    if (head !== undefined) head.wheelPrevious = entry;
    this.#slots[slot] = entry;
  }

  #unlink(entry: WheelEntry): void {
    const { wheelNext, wheelPrevious } = entry;
    if (wheelPrevious === undefined) this.#slots[slotOf(entry.wheelTick)] = wheelNext;
    else wheelPrevious.wheelNext = wheelNext;
    if (wheelNext !== undefined) wheelNext.wheelPrevious = wheelPrevious;
    entry.wheelTick = notInWheel;
    entry.wheelNext = undefined;
    entry.wheelPrevious = undefined;
  }
}

function slotOf(tick: number): number {
  return tick === expiring ? slotCount : tick & (slotCount - 1);
}
