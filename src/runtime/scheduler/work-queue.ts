/** Starts work in order of arrival, with a bounded number of items under way at once. */
import type { Timers } from "../../platform/platform.ts";

/**
 * The queue yields to the event loop after starting this many items, because items that finish
 * synchronously could otherwise block it.
 */
const startsAtOnce = 1_024;

export class WorkQueue<T> {
  readonly #timers: Pick<Timers, "after">;
  readonly #underWayMax: number;
  readonly #start: (item: T) => void;
  #waiting: T[] = [];
  /** The next items to start, in reverse order, because `shift` would copy a long array. */
  #next: T[] = [];
  #underWayCount = 0;
  #isRunning = false;

  /**
   * @param start begins an item's work, which must call `ended` exactly once, possibly
   *   synchronously
   */
  constructor(timers: Pick<Timers, "after">, underWayMax: number, start: (item: T) => void) {
    this.#timers = timers;
    this.#underWayMax = underWayMax;
    this.#start = start;
  }

  /**
   * Queues an item without starting it, so that the caller can finish its bookkeeping before it
   * calls `run`.
   */
  add(item: T): void {
    this.#waiting.push(item);
  }

  /** Records that an item has finished, and starts the next. */
  ended(): void {
    this.#underWayCount -= 1;
    this.run();
  }

  /**
   * Starts queued items, up to the concurrency limit. A reentrant call does nothing, because the
   * outer call will start them.
   */
  run(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    try {
      for (let count = 0; count < startsAtOnce; count += 1) {
        const item = this.#underWayCount < this.#underWayMax ? this.#take() : undefined;
        if (item === undefined) return;
        this.#underWayCount += 1;
        this.#start(item);
      }
      this.#timers.after(0, () => this.run());
    } finally {
      this.#isRunning = false;
    }
  }

  #take(): T | undefined {
    if (this.#next.length > 0) return this.#next.pop();
    [this.#next, this.#waiting] = [this.#waiting.reverse(), this.#next];
    return this.#next.pop();
  }
}
