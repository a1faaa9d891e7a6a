/** Starts work in order of arrival, with a bounded number of items under way at once. */
import type { Timers } from "../../platform/platform.ts";

/** Work may end as it starts. After so many such starts, calls get their turn. */
const startsAtOnce = 1_024;

export class WorkQueue<T> {
  readonly #timers: Pick<Timers, "after">;
  readonly #underWayMax: number;
  readonly #start: (item: T) => void;
  #waiting: T[] = [];
  /** The next to start, last first: `shift` would copy a long array. */
  #next: T[] = [];
  #underWayCount = 0;
  #isRunning = false;

  /** @param start must lead to one call of `ended`, possibly before it returns */
  constructor(timers: Pick<Timers, "after">, underWayMax: number, start: (item: T) => void) {
    this.#timers = timers;
    this.#underWayMax = underWayMax;
    this.#start = start;
  }

  /** Starts nothing yet, so that the caller can finish its bookkeeping first: see `run`. */
  add(item: T): void {
    this.#waiting.push(item);
  }

  /** One item is no longer under way. */
  ended(): void {
    this.#underWayCount -= 1;
    this.run();
  }

  /** Starts what there is room for. Called from within a start, it leaves that to the running loop. */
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
