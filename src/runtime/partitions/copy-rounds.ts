/**
 * Anti-entropy: at intervals every primary compares digests with its followers, which replaces
 * copies that differ, and copies that hear from no primary ask who leads. A round over all
 * partitions is cut into slices, because a digest costs a pass over the entities and must not block
 * the event loop.
 */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Random } from "../../model/random.ts";
import type { Timer, Timers } from "../../platform/platform.ts";

/**
 * Length of a round, plus or minus a random quarter, so that nodes started together do not compare
 * at the same time.
 */
export const roundMs = 15_000;
/** Length of a quick round, after a reconnection or a takeover. */
const quickRoundMs = 1_500;
const slicesMin = 15;
/** The same share of the keys in a slice, however large the partitions are. */
const slicesMax = 128;

export interface CopyRoundsOptions {
  readonly timers: Timers;
  readonly random: Random;
  readonly partitionCount: number;
  /**
   * @param round number of the slow round; `undefined` in a quick one, which only looks for
   *   messages that were just missed
   */
  compare(partition: PartitionId, round: number | undefined): void;
}

export class CopyRounds {
  readonly #options: CopyRoundsOptions;
  readonly #sliceCount: number;
  #timer: Timer | undefined;
  #slice = 0;
  #round = 0;
  /** Slices left of the quick round. */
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

  /** Copies may have missed something: compares all within about `quickRoundMs`. */
  hurry(): void {
    const wasQuick = this.#quickSlices > 0;
    this.#quickSlices = this.#sliceCount;
    if (!wasQuick) this.#arm();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #arm(): void {
    if (this.#isClosed) return;
    const { timers, random } = this.#options;
    this.#timer?.cancel();
    const sliceMs = (this.#quickSlices > 0 ? quickRoundMs : roundMs) / this.#sliceCount;
    this.#timer = timers.after(sliceMs * (0.75 + random() / 2), () => {
      this.#compareSlice();
      this.#arm();
    });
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
