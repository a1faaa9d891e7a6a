/**
 * Drives the ticks of all replicas from a single timer. After every event, a replica says when it
 * needs its next tick.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";

export interface ReplicaTicksOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly partitionCount: number;
  /**
   * Called when a replica's timer expires. It must set the replica's next due time with
   * `ReplicaTicks.note`.
   */
  tick(partition: PartitionId): void;
}

export class ReplicaTicks {
  readonly #options: ReplicaTicksOptions;
  /** The monotonic time of each partition's next tick, or `Infinity` for none. */
  readonly #dueAt: Float64Array;
  #timer: Timer | undefined;
  #timerAt = Infinity;
  #isStopped = false;

  constructor(options: ReplicaTicksOptions) {
    this.#options = options;
    this.#dueAt = new Float64Array(options.partitionCount).fill(Infinity);
  }

  /** Sets the monotonic time of a partition's next tick, or `Infinity` for none. */
  note(partition: PartitionId, at: number): void {
    this.#dueAt[partition] = at;
    if (at < this.#timerAt) this.#arm(at);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #arm(at: number): void {
    this.#timer?.cancel();
    this.#timerAt = at;
    if (at === Infinity || this.#isStopped) return;
    const { clock, timers } = this.#options;
    this.#timer = timers.after(Math.max(0, at - clock.now()), () => {
      this.#timerAt = Infinity;
      this.#tickDue();
    });
  }

  #tickDue(): void {
    const now = this.#options.clock.now();
    let next = Infinity;
    for (let partition = 0; partition < this.#dueAt.length; partition++) {
      if (this.#dueAt[partition]! <= now) this.#options.tick(partition);
      next = Math.min(next, this.#dueAt[partition]!);
    }
    if (next < this.#timerAt) this.#arm(next);
  }
}
