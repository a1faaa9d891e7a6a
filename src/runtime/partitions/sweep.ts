/**
 * Tells every partition that something around it changed. A node that joins or dies affects
 * hundreds of partitions on all nodes at the same time, and calls would have to wait for all of
 * them. So partitions for which calls are waiting are told at once, and the others in small slices
 * with pauses, in which this node, and others on the same machine, can serve calls.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timer, Timers } from "../../platform/platform.ts";

/** Partitions per turn of the event loop, and the pause before each slice. */
const sliceCount = 16;
const pauseMs = 4;
/**
 * The same for partitions with waiting calls: fewer, so that the first calls need not wait for the
 * last.
 */
const awaitedSliceCount = 4;
const awaitedPauseMs = 1;

export interface SweepOptions {
  readonly timers: Timers;
  readonly partitionCount: number;
  /** Whether calls are waiting for the partition. */
  isAwaited(partition: PartitionId): boolean;
  /** False if there was nothing to do. */
  visit(partition: PartitionId): boolean;
}

export class Sweep {
  readonly #options: SweepOptions;
  readonly #awaited = new Set<PartitionId>();
  #isAwaitedDue = false;
  #awaitedPause: Timer | undefined;
  /** To be visited before the rest. */
  readonly #urgent = new Set<PartitionId>();
  #next = 0;
  #leftCount = 0;
  #pause: Timer | undefined;
  #isStopped = false;

  constructor(options: SweepOptions) {
    this.#options = options;
  }

  /**
   * Visits all partitions once, including those visited just now.
   * @param urgent go first, in this order, after those with waiting calls; they are visited again
   *   with the others
   */
  start(urgent: readonly PartitionId[] = []): void {
    for (const partition of urgent) {
      (this.#options.isAwaited(partition) ? this.#awaited : this.#urgent).add(partition);
    }
    this.#leftCount = this.#options.partitionCount;
    this.#hurryOn();
    this.#goOn();
  }

  /** A call is waiting for this partition: if a sweep is running, visits it before all others. */
  hurry(partition: PartitionId): void {
    if (this.#leftCount === 0) return;
    this.#awaited.add(partition);
    this.#hurryOn();
  }

  stop(): void {
    this.#isStopped = true;
    this.#pause?.cancel();
    this.#awaitedPause?.cancel();
  }

  /** Visits the first ones at the end of this turn. */
  #hurryOn(): void {
    if (this.#awaited.size === 0 || this.#isAwaitedDue || this.#isStopped) return;
    this.#isAwaitedDue = true;
    this.#options.timers.defer(this.#visitAwaited);
  }

  readonly #visitAwaited = (): void => {
    this.#isAwaitedDue = false;
    this.#visit(awaitedSliceCount, () => takeFirst(this.#awaited));
    if (this.#awaited.size === 0 || this.#isStopped) return;
    this.#isAwaitedDue = true;
    this.#awaitedPause = this.#options.timers.after(awaitedPauseMs, this.#visitAwaited);
  };

  #goOn(): void {
    if (this.#leftCount === 0 || this.#isStopped) return;
    this.#pause ??= this.#options.timers.after(pauseMs, () => {
      this.#pause = undefined;
      this.#visit(sliceCount, () => takeFirst(this.#urgent) ?? this.#takeNext());
      this.#goOn();
    });
  }

  #visit(most: number, take: () => PartitionId | undefined): void {
    let count = 0;
    while (count < most && !this.#isStopped) {
      const partition = take();
      if (partition === undefined) return;
      if (this.#options.visit(partition)) count += 1;
    }
  }

  #takeNext(): PartitionId | undefined {
    if (this.#leftCount === 0) return undefined;
    const partition = this.#next;
    this.#next = (partition + 1) % this.#options.partitionCount;
    this.#leftCount -= 1;
    return partition;
  }
}

function takeFirst(waiting: Set<PartitionId>): PartitionId | undefined {
  for (const partition of waiting) {
    waiting.delete(partition);
    return partition;
  }
  return undefined;
}
