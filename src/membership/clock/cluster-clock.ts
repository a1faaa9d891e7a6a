/**
 * Cluster time as this process sees it, and timestamps made from it: a hybrid logical clock
 * (Kulkarni et al. 2014) over the monotonic clock plus an offset. The wall clock is read once, at
 * startup, so setting it later affects no timestamp. The code is pure: the time is an argument.
 *
 * A clock becomes synchronized when it adopts its first reading of a synchronized clock, when this
 * process creates the cluster, or when it makes a timestamp.
 *
 * The clock is slewed towards the median of all members, and jumps there when it is too far away. A
 * synchronized clock follows only synchronized clocks, so a new node with a wrong wall clock does
 * not affect the others.
 *
 * Slewing only makes the clock slower or faster. Each timestamp is later than the one before, even
 * if the clock itself was set back.
 */
import type { NodeId } from "../../model/ids.ts";
import {
  hybridTicksPerMs,
  hybridTimeToMs,
  nextHybridTime,
  type HybridTime,
} from "../../model/time.ts";

/**
 * The maximum tolerated clock skew between nodes. Beyond it, a clock counts as wrong rather than
 * just imprecise.
 */
export const clockSkewMsMax = 5_000;
/**
 * The rate at which the cluster clock is gradually corrected, in milliseconds per millisecond of
 * real time.
 */
export const slewMsPerMs = 0.001;
/**
 * Clock readings with a longer round trip are ignored: a reading may be off by half its round trip.
 */
const roundTripMsMax = 2_000;
/**
 * The minimum number of members for a wrong clock to jump to the members' median time. Two members
 * cannot tell which of their clocks is wrong.
 */
const membersToAdopt = 3;
/**
 * How fast the possible error of a clock sample grows with its age, as both clocks slew and drift.
 */
const agingMsPerMs = 0.002;

/** A reading of another node's clock, taken from a ping and its answer. */
export interface ClockReading {
  /** Milliseconds since the epoch, by the clock of the other node. */
  readonly readMs: number;
  /** Whether the other node's clock shows a cluster's time, rather than just its own wall clock. */
  readonly isSynchronized: boolean;
  /** When the ping was sent, on this process's monotonic clock. */
  readonly askedAt: number;
  readonly answeredAt: number;
}

export class ClusterClock {
  readonly #samples = new ClockSamples();
  /**
   * Cluster time minus monotonic time, as of `#setAt`. The offset is slewed towards `#targetMs`.
   */
  #offsetMs: number;
  #targetMs: number;
  #setAt: number;
  #isSynchronized = false;
  #last: HybridTime = 0;

  /** @param now the current time of the monotonic clock, in milliseconds */
  constructor(now: number, wallNow: number) {
    this.#offsetMs = wallNow - now;
    this.#targetMs = this.#offsetMs;
    this.#setAt = now;
  }

  /** Whether this clock shows a cluster's time, rather than just this node's wall clock. */
  get isSynchronized(): boolean {
    return this.#isSynchronized;
  }

  /**
   * Marks the clock as synchronized, because this process created the cluster and defines its time.
   */
  markSynchronized(): void {
    this.#isSynchronized = true;
  }

  /** The cluster time in milliseconds since the epoch, including fractions. */
  read(now: number): number {
    return now + this.#offsetAt(now);
  }

  /** The time to report in the answer to a ping. It is never 0, which means "no reading". */
  reading(now: number): HybridTime {
    return Math.max(1, Math.round(this.read(now) * hybridTicksPerMs));
  }

  /** The latest timestamp that this clock has made or observed. */
  get latest(): HybridTime {
    return this.#last;
  }

  /** Makes the timestamp of a new local event, later than all earlier timestamps of this clock. */
  stamp(now: number): HybridTime {
    this.#isSynchronized = true;
    this.#last = nextHybridTime(this.#last, this.read(now));
    return this.#last;
  }

  /**
   * Observes another node's timestamp, so that later local timestamps come after it. A timestamp
   * that is too far in the future is ignored.
   * @returns 0, or how many milliseconds an ignored timestamp is ahead of this clock
   */
  observe(time: HybridTime, now: number): number {
    if (time <= this.#last) return 0;
    const aheadMs = hybridTimeToMs(time) - this.read(now);
    if (aheadMs > clockSkewMsMax) return aheadMs;
    this.#last = time;
    return 0;
  }

  /**
   * Corrects this clock with a reading of a member's clock.
   * @returns by how many milliseconds this clock was set back (negative: forward), if that was more
   *   than `clockSkewMsMax`; otherwise 0
   */
  sample(node: NodeId, reading: ClockReading): number {
    const { isSynchronized, askedAt, answeredAt: now } = reading;
    if (now - askedAt > roundTripMsMax || (this.#isSynchronized && !isSynchronized)) return 0;
    const isTakenOver = isSynchronized && !this.#isSynchronized;
    // Samples of unsynchronized clocks are worthless now.
    if (isTakenOver) this.#samples.clear();
    const theirsMs = this.#samples.add(node, reading);
    this.#isSynchronized = isSynchronized;
    const ownMs = this.#offsetAt(now);
    this.#targetMs = isTakenOver ? theirsMs : this.#samples.medianWith(ownMs);
    const aheadMs = ownMs - this.#targetMs;
    const isWrong = Math.abs(aheadMs) > clockSkewMsMax;
    const isSet = isTakenOver || (isWrong && this.#samples.count + 1 >= membersToAdopt);
    this.#offsetMs = isSet ? this.#targetMs : ownMs;
    this.#setAt = now;
    return isSet && isWrong ? aheadMs : 0;
  }

  /** Drops the clock samples of nodes that are no longer members. */
  keep(isMember: (node: NodeId) => boolean): void {
    this.#samples.keep(isMember);
  }

  #offsetAt(now: number): number {
    const leftMs = this.#targetMs - this.#offsetMs;
    if (leftMs === 0) return this.#offsetMs;
    const mostMs = Math.max(0, now - this.#setAt) * slewMsPerMs;
    return this.#offsetMs + Math.max(-mostMs, Math.min(mostMs, leftMs));
  }
}

interface Sample {
  /** The other member's clock minus this process's monotonic clock. */
  readonly offsetMs: number;
  readonly errorMs: number;
  readonly at: number;
}

/**
 * Tracks the offsets of other members' clocks from this process's monotonic clock, and their
 * median. A remote clock is read at some point between ping and reply, so half the round trip is
 * both the correction and the error bound (Cristian 1989).
 */
class ClockSamples {
  /** The most accurate clock sample of each other member. */
  readonly #samples = new Map<NodeId, Sample>();

  get count(): number {
    return this.#samples.size;
  }

  /** Records a reading, and returns the node's clock minus this process's monotonic clock. */
  add(node: NodeId, { readMs, askedAt, answeredAt }: ClockReading): number {
    const roundTripMs = answeredAt - askedAt;
    const sample: Sample = {
      offsetMs: readMs - (askedAt + answeredAt) / 2,
      errorMs: roundTripMs / 2,
      at: answeredAt,
    };
    const known = this.#samples.get(node);
    if (known === undefined || isBetter(sample, known)) this.#samples.set(node, sample);
    return sample.offsetMs;
  }

  /** Drops the samples of all nodes that `isWanted` rejects. */
  keep(isWanted: (node: NodeId) => boolean): void {
    for (const node of this.#samples.keys()) if (!isWanted(node)) this.#samples.delete(node);
  }

  clear(): void {
    this.#samples.clear();
  }

  /** The median of the samples and `ownMs`; the mean of the middle two if their number is even. */
  medianWith(ownMs: number): number {
    const offsets = [ownMs];
    for (const { offsetMs } of this.#samples.values()) offsets.push(offsetMs);
    offsets.sort((a, b) => a - b);
    const middle = (offsets.length - 1) / 2;
    return (offsets[Math.floor(middle)]! + offsets[Math.ceil(middle)]!) / 2;
  }
}

/**
 * Whether a new clock sample should replace the known one: either it is at least as accurate, or
 * the two contradict each other, which means that a clock was set.
 */
function isBetter(sample: Sample, known: Sample): boolean {
  const knownErrorMs = known.errorMs + (sample.at - known.at) * agingMsPerMs;
  const apartMs = Math.abs(sample.offsetMs - known.offsetMs);
  return sample.errorMs <= knownErrorMs || apartMs > sample.errorMs + knownErrorMs;
}
