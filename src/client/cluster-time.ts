/**
 * Estimates the cluster time, in which call deadlines are expressed. The time last reported by a
 * node is extrapolated with the local clock, which may stop while a laptop sleeps. A node that
 * receives a long-expired call therefore replies with the current time.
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
   * Converts the local time `now` to cluster time, in milliseconds. Returns 0 while that is
   * unknown, in which case nodes set the deadlines of calls.
   */
  at(now: number): number {
    return this.#offsetMs === undefined ? 0 : Math.ceil(this.#offsetMs + now);
  }
}
