/**
 * How fast this node probes others, and how long it waits for their answers. Both follow the round
 * trips, and the health of this node itself, from 0 (well) to 8: one that misses answers, is accused
 * or has long event-loop delays should doubt itself before it doubts others. Lifeguard's local
 * health multiplier (Dadgar et al. 2018, §4.1), which here also minds the event-loop delay.
 */

/**
 * Between the starts of two probes of a healthy node. Raising it slows the discovery of a silent
 * loss: by one interval, and by the suspicion, which is a multiple of it.
 */
export const probeIntervalMs = 1000;
/** The least time that a probe waits for the direct answer. */
const timeoutMsMin = 500;
/** Without it, one stalled member that answers late would make everybody wait ever longer for all. */
const timeoutMsMax = 2000;
/** Interval and timeout grow up to `healthMax + 1` times. */
const healthMax = 8;
/** Event-loop delays (p99) that cost one point of health, and three. */
const loopDelayMs = 250;
const loopDelayMsSevere = 1000;
/** Round trips that are remembered. */
const roundTripCount = 100;

export class Pace {
  #health = 0;
  /** A ring. */
  readonly #roundTrips: number[] = [];
  #nextRoundTrip = 0;

  get health(): number {
    return this.#health;
  }

  /** Positive points are bad. */
  changeHealth(points: number): void {
    this.#health = Math.min(healthMax, Math.max(0, this.#health + points));
  }

  /** Takes the p99 of the event-loop delay over the last second or so. */
  loopDelay(p99Ms: number): void {
    this.changeHealth(p99Ms > loopDelayMsSevere ? 3 : p99Ms > loopDelayMs ? 1 : 0);
  }

  /** A probe was answered by its target. */
  answered(roundTripMs: number): void {
    this.#roundTrips[this.#nextRoundTrip] = roundTripMs;
    this.#nextRoundTrip = (this.#nextRoundTrip + 1) % roundTripCount;
  }

  /** Between the starts of two probes. */
  get periodMs(): number {
    return probeIntervalMs * (this.#health + 1);
  }

  /** How long to wait for the direct answer before helpers are asked. */
  get timeoutMs(): number {
    return this.#healthyTimeoutMs * (this.#health + 1);
  }

  /**
   * How long a helper waits before it says no, early enough that the no arrives in time. Its own
   * health does not matter: what counts is how long the asker waits.
   */
  get relayMs(): number {
    return 0.8 * this.#healthyTimeoutMs;
  }

  get #healthyTimeoutMs(): number {
    return Math.min(timeoutMsMax, Math.max(timeoutMsMin, 4 * this.#roundTripP99Ms));
  }

  /**
   * Nearest rank below: of 100 samples the second largest, so that one outlier in a hundred changes
   * nothing. 0 without samples.
   */
  get #roundTripP99Ms(): number {
    const sorted = this.#roundTrips.toSorted((a, b) => a - b);
    return sorted[Math.max(0, Math.floor(0.99 * sorted.length) - 1)] ?? 0;
  }
}
