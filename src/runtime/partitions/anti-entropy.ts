/**
 * Anti-entropy: every primary periodically compares digests with its followers, and replaces copies
 * that differ. Replicas that hear from no primary ask who leads. A round over all partitions is
 * split into slices, because a digest costs a pass over the entities and must not block the event
 * loop. Slices that find little to do run together. So a quiet node wakes about once in a round, and
 * all its digests and watermarks share their frames and a disk sync.
 */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";

/** The duration of one anti-entropy round. */
export const roundMs = 15_000;
/** The duration of the quick anti-entropy round that follows a reconnection or a takeover. */
const quickRoundMs = 1_500;
const slicesMin = 15;
/**
 * The maximum number of slices in an anti-entropy round. Beyond it, a slice covers several
 * partitions.
 */
const slicesMax = 128;
/** No further slice joins the others once they have taken this long. */
const togetherMs = 5;
/**
 * Nor once their partitions hold this many bytes of call records. A watermark frees those only when
 * it is committed, so that work does not show in the time of the slices.
 */
const togetherRetryBytes = 1024 * 1024;

export interface AntiEntropyOptions {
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
  /** The bytes that a partition keeps to answer retried calls. */
  retryBytesOf(partition: PartitionId): number;
}

export class AntiEntropy {
  readonly #options: AntiEntropyOptions;
  readonly #sliceCount: number;
  #timer: Timer | undefined;
  #slice = 0;
  #round = 0;
  /** The number of slices left in the quick round, or 0 if none is running. */
  #quickSlices = 0;
  #isClosed = false;

  constructor(options: AntiEntropyOptions) {
    if (options.partitionCount < 1) {
      throw new LatticeError("invalid_argument", "there must be at least one partition");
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
    // The jitter keeps nodes that were started together from comparing at the same time.
    this.#timer = timers.after((sliceCount - 0.25 + random() / 2) * sliceMs, () => {
      this.#arm(this.#compareSlices());
    });
  }

  /** Compares one slice or more, and returns how many. */
  #compareSlices(): number {
    const { clock } = this.#options;
    const endsAt = clock.now() + togetherMs;
    const countMax = this.#quickSlices > 0 ? 1 : this.#sliceCount;
    let count = 0;
    let retryBytes = 0;
    do retryBytes += this.#compareSlice();
    while (++count < countMax && retryBytes < togetherRetryBytes && clock.now() < endsAt);
    return count;
  }

  /** Compares the next slice, and returns the bytes of its call records. */
  #compareSlice(): number {
    const { partitionCount } = this.#options;
    const slice = this.#slice;
    this.#slice = (slice + 1) % this.#sliceCount;
    if (this.#slice === 0) this.#round += 1;
    const round = this.#quickSlices > 0 ? undefined : this.#round;
    if (this.#quickSlices > 0) this.#quickSlices -= 1;
    let retryBytes = 0;
    for (let partition = slice; partition < partitionCount; partition += this.#sliceCount) {
      retryBytes += this.#options.retryBytesOf(partition);
      this.#options.compare(partition, round);
    }
    return retryBytes;
  }
}
