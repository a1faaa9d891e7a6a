/**
 * The time of the cluster, as this process has it, and the stamps made of it: a hybrid logical
 * clock (Kulkarni et al. 2014) over the monotonic clock and an offset. The wall clock is read once,
 * at the start; setting it later affects no stamp. Pure: the time is an argument.
 *
 *     wall clock at start ── the first reading of a settled clock is taken over ──▶ settled
 *       └──────────────── cluster created here, or a stamp made ─────────────────▶ settled
 *
 * It is slewed towards the median of all members, and set to it when it is too far away. A settled
 * clock follows settled ones only, so that a newcomer with a wrong wall clock has no effect on
 * others.
 *
 * Time never goes back: slewing only makes it slower or faster, and a stamp is always later than
 * the one before, even if the clock itself was set back.
 */
import type { NodeId } from "../../model/ids.ts";
import {
  hybridTicksPerMs,
  hybridTimeToMs,
  nextHybridTime,
  type HybridTime,
} from "../../model/time.ts";

/** Clocks further apart than this are wrong, not merely inexact. */
export const clockSkewMsMax = 5_000;
/** How much faster or slower than real time the clock runs while it is corrected. */
export const slewMsPerMs = 0.001;
/** Slower answers are ignored: their reading may be off by half of this. */
const roundTripMsMax = 2_000;
/** With two members nobody can say which of them is wrong. */
const membersToAdopt = 3;
/** Samples lose accuracy with age: both clocks are slewed, and neither runs exactly true. */
const agingMsPerMs = 0.002;

/** One question and its answer. */
export interface ClockReading {
  /** Milliseconds since the epoch, by the clock of the other node. */
  readonly readMs: number;
  /** It is the time of a cluster, not just that of the wall clock when a node started. */
  readonly isSynchronized: boolean;
  /** Of our monotonic clock. */
  readonly askedAt: number;
  readonly answeredAt: number;
}

export class ClusterClock {
  readonly #samples = new ClockSamples();
  /** This clock minus the monotonic one: at `#setAt`, and where it is slewed to. */
  #offsetMs: number;
  #targetMs: number;
  #setAt: number;
  #isSynchronized = false;
  #last: HybridTime = 0;

  /** @param now of the monotonic clock */
  constructor(now: number, wallNow: number) {
    this.#offsetMs = wallNow - now;
    this.#targetMs = this.#offsetMs;
    this.#setAt = now;
  }

  /** Whether it is the time of a cluster, not just that of a wall clock. */
  get isSynchronized(): boolean {
    return this.#isSynchronized;
  }

  /** This process created the cluster: its time is the cluster's. */
  settle(): void {
    this.#isSynchronized = true;
  }

  /** Milliseconds since the epoch, fractions included. */
  read(now: number): number {
    return now + this.#offsetAt(now);
  }

  /** What others are told when they ask; never 0. */
  reading(now: number): HybridTime {
    return Math.max(1, Math.round(this.read(now) * hybridTicksPerMs));
  }

  /** The stamp of a new event here. */
  stamp(now: number): HybridTime {
    this.#isSynchronized = true;
    this.#last = nextHybridTime(this.#last, this.read(now));
    return this.#last;
  }

  /**
   * Takes note of a stamp from elsewhere: later stamps of this process come after it. One too far
   * in the future is rejected: returns by how many milliseconds it is ahead; otherwise 0.
   */
  observe(time: HybridTime, now: number): number {
    if (time <= this.#last) return 0;
    const aheadMs = hybridTimeToMs(time) - this.read(now);
    if (aheadMs > clockSkewMsMax) return aheadMs;
    this.#last = time;
    return 0;
  }

  /**
   * A member's clock was read.
   * @returns by how many milliseconds this clock was ahead and was set back (negative: forward), if
   *   that was more than `clockSkewMsMax`; otherwise 0
   */
  sample(node: NodeId, reading: ClockReading): number {
    const { isSynchronized, askedAt, answeredAt: now } = reading;
    if (now - askedAt > roundTripMsMax || (this.#isSynchronized && !isSynchronized)) return 0;
    const isTakenOver = isSynchronized && !this.#isSynchronized;
    // Samples of unsettled clocks are worthless now.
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

  /** Drops the samples of everybody else. */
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
  /** Their clock minus our monotonic one. */
  readonly offsetMs: number;
  readonly errorMs: number;
  readonly at: number;
}

/**
 * The offsets of other members' clocks from the monotonic clock of this process, and their median. A
 * reading was taken somewhere between question and answer, so half the round trip is both the
 * correction and the possible error (Cristian 1989).
 */
class ClockSamples {
  /** One for each other member; `keep` drops the rest. */
  readonly #samples = new Map<NodeId, Sample>();

  get count(): number {
    return this.#samples.size;
  }

  /** @returns their clock minus our monotonic one, as this reading has it */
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

  /** Forgets all others. */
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
 * Keeps the more accurate one. If they contradict each other, a clock was set, and the new one
 * counts.
 */
function isBetter(sample: Sample, known: Sample): boolean {
  const knownErrorMs = known.errorMs + (sample.at - known.at) * agingMsPerMs;
  const apartMs = Math.abs(sample.offsetMs - known.offsetMs);
  return sample.errorMs <= knownErrorMs || apartMs > sample.errorMs + knownErrorMs;
}
