/**
 * Anti-entropy: every primary periodically compares digests with its followers, and replaces copies
 * that differ. Replicas that hear from no primary ask who leads. A round over all partitions is
 * split into slices, because a digest costs a pass over the entities and must not block the event
 * loop.
 */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";

/**
 * The duration of one anti-entropy round. It varies by up to a quarter, so that nodes started
 * together do not compare at the same time.
 */
export const roundMs = 15_000;
/** The duration of the quick anti-entropy round that follows a reconnection or a takeover. */
const quickRoundMs = 1_500;
const slicesMin = 15;
/**
 * The maximum number of slices in an anti-entropy round. Beyond it, a slice covers several
 * partitions.
 */
const slicesMax = 128;
/**
 * Slices that find little to do run together, so that an idle node wakes about once a second. No
 * further one starts after this time.
 */
const togetherMs = 3;

export interface CopyRoundsOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly partitionCount: number;
  /**
   * Compares the copies of one partition.
   * @param round the number of the regular round, or `undefined` in a quick round, which only looks
   *   for recently missed messages
   */
  compare(partition: PartitionId, round: number | undefined): void;
}

export class CopyRounds {
  readonly #options: CopyRoundsOptions;
  readonly #sliceCount: number;
  #timer: Timer | undefined;
  #slice = 0;
  #round = 0;
  /** The number of slices left in the quick round, or 0 if none is running. */
  #quickSlices = 0;
  #isClosed = false;

  constructor(options: CopyRoundsOptions) {
    if (options.partitionCount < 1) {
      throw new LatticeError("invalid_argument", "there is at least one partition");
    }
    this.#options = options;
    this.#sliceCount = Math.max(slicesMin, Math.min(slicesMax, options.partitionCount));
  }

  start(): void {
    this.#arm();
  }

  /** Starts a quick comparison of all partitions, because copies may have missed messages. */
  hurry(): void {
    const wasQuick = this.#quickSlices > 0;
    this.#quickSlices = this.#sliceCount;
    if (!wasQuick) this.#arm();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #arm(sliceCount = 1): void {
    if (this.#isClosed) return;
    const { timers, random } = this.#options;
    this.#timer?.cancel();
    const sliceMs = (this.#quickSlices > 0 ? quickRoundMs : roundMs) / this.#sliceCount;
    this.#timer = timers.after(sliceCount * sliceMs * (0.75 + random() / 2), () => {
      this.#arm(this.#compareSlices());
    });
  }

  /** Compares one slice or more, and returns how many. */
  #compareSlices(): number {
    const { clock } = this.#options;
    const endsAt = clock.now() + togetherMs;
    const countMax = this.#quickSlices > 0 ? 1 : Math.floor(this.#sliceCount / slicesMin);
    let count = 0;
    do this.#compareSlice();
    while (++count < countMax && clock.now() < endsAt);
    return count;
  }

  #compareSlice(): void {
    const { partitionCount } = this.#options;
    const slice = this.#slice;
    this.#slice = (slice + 1) % this.#sliceCount;
    if (this.#slice === 0) this.#round += 1;
    const round = this.#quickSlices > 0 ? undefined : this.#round;
    if (this.#quickSlices > 0) this.#quickSlices -= 1;
    for (let partition = slice; partition < partitionCount; partition += this.#sliceCount) {
      this.#options.compare(partition, round);
    }
  }
}
