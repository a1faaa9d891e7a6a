/**
 * Lets many asynchronous jobs, such as searches or the steps of tasks, share one slice of the event
 * loop. Functions take turns, and the jobs of a function go on in the order in which they asked.
 */
import type { Clock, Timers } from "../../platform/platform.ts";
import { LinkedList } from "./linked-list.ts";
import { TimeSlice } from "./time-slice.ts";

interface PacerOptions {
  /**
   * Lets a job go on until the slice is spent, even if others wait. This suits walks over keys, whose
   * pieces are tiny: a wait may take a whole round of the event loop, so they must wait only once a slice.
   */
  readonly givesWholeSlices?: boolean;
}

export class Pacer {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #givesWholeSlices: boolean;
  readonly #slice: TimeSlice;
  /** The waiting jobs by function, the function that is next first. */
  readonly #waiting = new Map<string, LinkedList<() => void>>();

  constructor(clock: Clock, timers: Timers, { givesWholeSlices = false }: PacerOptions = {}) {
    this.#clock = clock;
    this.#timers = timers;
    this.#givesWholeSlices = givesWholeSlices;
    this.#slice = new TimeSlice(clock, timers, () => void this.#wake(), { matchesOthers: true });
  }

  /** Whether a job must await `wait` before its next piece of work. */
  mustWait(): boolean {
    if (this.#slice.isSpent(this.#clock.now())) return true;
    return !this.#givesWholeSlices && this.#waiting.size > 0;
  }

  wait(functionName: string): Promise<void> {
    const jobs = this.#waiting.get(functionName) ?? new LinkedList();
    this.#waiting.set(functionName, jobs);
    return new Promise((resolve) => void jobs.push(resolve));
  }

  async #wake(): Promise<void> {
    for (const [functionName, jobs] of this.#waiting) {
      if (this.#slice.isSpent(this.#clock.now())) return;
      jobs.shift()!();
      this.#waiting.delete(functionName);
      if (jobs.length > 0) this.#waiting.set(functionName, jobs);
      // The job does its piece of work during this await.
      await Promise.resolve();
      // What a promise job defers runs after all other promise jobs, so the job has ended or waits.
      if (this.#givesWholeSlices) await new Promise<void>((go) => this.#timers.defer(go));
    }
  }
}
