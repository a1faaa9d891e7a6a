/**
 * How often this node probes others, and how long it waits for their answers. Both depend on this
 * node's own health score, from 0 (healthy) to 8, and the wait also on round-trip times. A node
 * that misses answers, is accused or has long event-loop delays should doubt itself before others.
 * This is Lifeguard's local health multiplier (Dadgar et al. 2018, §4.1), extended by the
 * event-loop delay.
 */

/**
 * How often a healthy node starts a probe. Raising it slows the detection of a silent failure, also
 * because the suspicion timeout is a multiple of it.
 */
export const probeIntervalMs = 1000;
/** The minimum time that a probe waits for its target to answer a direct ping. */
const timeoutMsMin = 500;
/**
 * The cap on a healthy node's probe timeout. Without it, late answers from one stalled member would
 * keep lengthening the timeout for all members.
 */
const timeoutMsMax = 2000;
/** The worst health score. The probe interval and timeout are multiplied by the score plus 1. */
const healthMax = 8;
/**
 * An event-loop delay (p99) above this worsens the health score by one point; a severe delay by
 * three.
 */
const loopDelayMs = 250;
const loopDelayMsSevere = 1000;
/** How many recent round-trip times the probe timeout is computed from. */
const roundTripCount = 100;

export class ProbeTiming {
  #health = 0;
  /** A ring buffer of recent round-trip times, in milliseconds. */
  readonly #roundTrips: number[] = [];
  #nextRoundTrip = 0;

  get health(): number {
    return this.#health;
  }

  /** Adds points to this node's health score. A higher score means worse health. */
  changeHealth(points: number): void {
    this.#health = Math.min(healthMax, Math.max(0, this.#health + points));
  }

  /** Worsens the health score if the p99 event-loop delay of the last second or so was high. */
  loopDelay(p99Ms: number): void {
    this.changeHealth(p99Ms > loopDelayMsSevere ? 3 : p99Ms > loopDelayMs ? 1 : 0);
  }

  /** Records the round-trip time of a probe that its target answered directly. */
  answered(roundTripMs: number): void {
    this.#roundTrips[this.#nextRoundTrip] = roundTripMs;
    this.#nextRoundTrip = (this.#nextRoundTrip + 1) % roundTripCount;
  }

  /** The current interval between the starts of two probes. */
  get periodMs(): number {
    return probeIntervalMs * (this.#health + 1);
  }

  /** How long a probe waits for its target's ack before asking other members to ping the target. */
  get timeoutMs(): number {
    return this.#healthyTimeoutMs * (this.#health + 1);
  }

  /**
   * How long this node waits for the ack when it pings on another node's behalf, before it sends
   * that node a nack. Unlike the probe timeout, this does not grow when this node is unhealthy,
   * because the nack must arrive before the requester times out.
   */
  get relayMs(): number {
    return 0.8 * this.#healthyTimeoutMs;
  }

  get #healthyTimeoutMs(): number {
    return Math.min(timeoutMsMax, Math.max(timeoutMsMin, 4 * this.#roundTripP99Ms));
  }

  /**
   * The 99th percentile of recent round trips, or 0 without samples. It is the second largest of
   * 100 samples, so a single outlier changes nothing.
   */
  get #roundTripP99Ms(): number {
    let largest = 0;
    let second = 0;
    for (const ms of this.#roundTrips) {
      second = Math.max(second, Math.min(largest, ms));
      largest = Math.max(largest, ms);
    }
    return this.#roundTrips.length > 1 ? second : largest;
  }
}
