/**
 * Limits how many tracked queries run at once, so that calls are still served when a write or a
 * lost node makes thousands stale. They run in order of arrival.
 */
import type { Timer, Timers } from "../../../platform/platform.ts";

export const runsAtOnce = 32;
/** If no run ends for this long, they are waiting for something, and others begin beside them. */
const stalledMs = 100;

export class RunQueue<T> {
  readonly #timers: Timers;
  readonly #begin: (item: T) => void;
  readonly #resting = new Map<T, Timer>();
  readonly #waiting = new Set<T>();
  readonly #running = new Set<T>();
  #stall: Timer | undefined;
  #isPlanned = false;

  constructor(timers: Timers, begin: (item: T) => void) {
    this.#timers = timers;
    this.#begin = begin;
  }

  get size(): number {
    return this.#resting.size + this.#waiting.size + this.#running.size;
  }

  add(item: T, delayMs: number): void {
    if (delayMs > 0) {
      const timer = this.#timers.after(delayMs, () => this.add(item, 0));
      this.#resting.set(item, timer);
      return;
    }
    this.#resting.delete(item);
    this.#waiting.add(item);
    this.#plan();
  }

  /** Removes an item that has run, or is no longer wanted. */
  delete(item: T): void {
    this.#resting.get(item)?.cancel();
    this.#resting.delete(item);
    this.#waiting.delete(item);
    if (!this.#running.delete(item)) return;
    this.#stall?.cancel();
    this.#stall = undefined;
    this.#plan();
  }

  #plan(): void {
    if (this.#isPlanned || this.#waiting.size === 0) return;
    this.#isPlanned = true;
    this.#timers.afterPoll(() => {
      this.#isPlanned = false;
      this.#beginSome();
    });
  }

  #beginSome(): void {
    let room = runsAtOnce - this.#running.size;
    for (const item of this.#waiting) {
      if (room-- === 0) break;
      this.#waiting.delete(item);
      this.#running.add(item);
      this.#begin(item);
    }
    if (this.#waiting.size === 0) return;
    this.#stall ??= this.#timers.after(stalledMs, () => {
      this.#stall = undefined;
      this.#running.clear();
      this.#plan();
    });
  }
}
