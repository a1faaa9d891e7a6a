/**
 * What the turns of one asynchronous operation cost after their first `await`.
 *
 * The node cannot delay a handler that a foreign promise resumes, such as that of a `fetch`. Beginning
 * such handlers is cheap, so it would begin a whole backlog of them, and stall when they all resume.
 * Instead it measures their last part, and begins them no faster than it can end them.
 */
import { JobCost, sliceMs } from "../scheduler/time-slice.ts";

/** A shorter last part needs no pacing, and a longer one counts as `max`. */
const tailMs = { min: 0.2, max: 25 } as const;
/** Turns begin a little faster than they are expected to end, so that the node never idles. */
const paidShare = 0.8;
const sampleWeight = 1 / 8;
/** An estimate that is too high prevents new samples, so it fades without them. */
const fading = 0.98;

export class AsyncCost {
  /** The promise jobs that follow the beginning of a turn. */
  readonly begun = new JobCost();
  /** The promise jobs that follow a sleep or an ask. */
  readonly resumed = new JobCost();
  #tailMs = 0;
  #lastSampleMs = 0;
  #endedAt = -Infinity;
  /** When the last parts of the turns begun so far would be done, had they run at once. */
  #paidAt = -Infinity;

  /** Notes that a turn has begun, and returns how long to wait before beginning more. */
  began(now: number): number {
    if (this.#tailMs < tailMs.min) return 0;
    this.#paidAt = Math.max(this.#paidAt, now - sliceMs) + this.#tailMs * paidShare;
    return this.#paidAt - now < sliceMs ? 0 : this.#paidAt - now - sliceMs / 2;
  }

  /**
   * Notes that a handler has returned.
   * @param busySince from when on the event loop is known not to have idled
   * @param freeAt when the last turn of any operation gave up the event loop
   */
  ended(now: number, busySince: number, freeAt: number): void {
    if (this.#endedAt >= busySince) {
      const sampleMs = Math.min(tailMs.max, now - freeAt);
      // A single long sample may be a garbage collection.
      this.#tailMs += (Math.min(sampleMs, this.#lastSampleMs) - this.#tailMs) * sampleWeight;
      this.#lastSampleMs = sampleMs;
    } else this.#tailMs *= fading;
    this.#endedAt = now;
  }
}
