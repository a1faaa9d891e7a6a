/**
 * Notifies every partition of a change in the cluster. Partitions with waiting calls are notified
 * immediately, the others a few at a time.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import { PacedScan, type Pace } from "../scheduler/paced-scan.ts";

const pace: Pace = { sliceSize: 16, pauseMs: 4 };
/**
 * The pace at which partitions with waiting calls are updated after a cluster change. Only a few
 * are updated between pauses, so that their calls can run before the remaining partitions are done.
 */
const awaitedPace: Pace = { sliceSize: 4, pauseMs: 1, firstPauseMs: 0 };

export interface SweepOptions {
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly partitionCount: number;
  /** Whether calls are waiting for the partition. */
  isAwaited(partition: PartitionId): boolean;
  /** Updates one partition. Returns false if there was nothing to do. */
  visit(partition: PartitionId): boolean;
}

export class Sweep {
  readonly #options: SweepOptions;
  readonly #all: PacedScan<PartitionId>;
  readonly #awaited: PacedScan<PartitionId>;

  constructor(options: SweepOptions) {
    this.#options = options;
    const visit = (partition: PartitionId): number => (options.visit(partition) ? 1 : 0);
    this.#all = new PacedScan(options.timers, pace, visit);
    this.#awaited = new PacedScan(options.timers, awaitedPace, visit);
  }

  /**
   * Schedules a visit to every partition, even one that was just visited.
   * @param urgent partitions that get an extra visit first, starting with those that have waiting
   *   calls
   */
  start(urgent: readonly PartitionId[] = []): void {
    for (const partition of urgent) {
      if (this.#options.isAwaited(partition)) this.#awaited.add(partition);
      else this.#all.addUrgent(partition);
    }
    for (let partition = 0; partition < this.#options.partitionCount; partition += 1) {
      this.#all.add(partition);
    }
  }

  /**
   * Moves a partition to the front of the running sweep, if any, because a call is waiting for it.
   */
  hurry(partition: PartitionId): void {
    if (!this.#all.isIdle) this.#awaited.add(partition);
  }

  /** Cancels all pending visits, including the rest of the running slice. */
  stop(): void {
    this.#all.clear();
    this.#awaited.clear();
  }
}
