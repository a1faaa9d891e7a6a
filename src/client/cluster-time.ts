/**
 * The cluster's time, as stated by nodes. Calls state their end in it. It is extrapolated by the
 * local clock, which may stop while a laptop sleeps; a node that receives a call which ended long
 * ago replies with the time.
 */
import type { Clock } from "../platform/platform.ts";

export class ClusterTime {
  readonly #clock: Clock;
  #offsetMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Records the cluster time that a node has reported.
   * @param time in milliseconds; 0 from nodes that do not state it
   */
  learn(time: number): void {
    if (time > 0) this.#offsetMs = time - this.#clock.now();
  }

  /**
   * The cluster's time when the local clock shows `now`; 0 while unknown: then nodes set the end of
   * calls.
   */
  at(now: number): number {
    return this.#offsetMs === undefined ? 0 : Math.ceil(this.#offsetMs + now);
  }
}
