/**
 * Lets handlers finish before their partition is handed over, because they would otherwise run
 * again on the next primary.
 *
 * A handover waits for a moment in which no handler runs. If slow handlers overlap, that moment may
 * never come, so the partition _closes_: a new call that would outlast the running ones is asked to
 * retry, and then finds the next primary. All other calls run as usual.
 *
 * A handler on another partition would run again too, if it has locked a key of this one. Its calls
 * cannot be refused, so such locks delay a handover only for a while.
 */
import type { Moves } from "../turns/ports.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";

/**
 * How long a handover waits for running handlers before the partition starts refusing slow calls. A
 * leaving node does not wait.
 */
const patienceMs = 10_000;
/** How long a handover waits for a moment in which no key is locked. A hot key may never have one. */
const lockPatienceMs = 5_000;
/** The longest retry delay for a call that is refused because of a pending handover. */
const retryMsMax = 250;
/**
 * Before a handover, a slow call is asked to retry on the next primary only if it can afford to.
 * Its remaining time must exceed its handler's estimated duration by this margin.
 */
const marginMs = 2_000;
/** The factor by which the estimate of a handler's longest run shrinks with each shorter run. */
const decay = 0.9;

export interface RunningHandlersOptions {
  readonly clock: Pick<Clock, "now">;
  readonly timers: Pick<Timers, "defer">;
  readonly partitionCount: number;
  /** Prompts the partition's replica to retry a postponed handover. */
  readonly look: (partition: PartitionId) => void;
}

interface Run {
  readonly handler: object;
  readonly beganAt: number;
}

export class RunningHandlers implements Moves {
  readonly #options: RunningHandlersOptions;
  readonly #running: (Map<object, Run> | undefined)[];
  /** The estimated duration of each handler that has ever awaited something. */
  readonly #takesMs = new WeakMap<object, number>();
  readonly #lockCounts: Int32Array;
  /** Since when each pending handover has waited. */
  readonly #askedAt = new Map<PartitionId, number>();
  /**
   * The time at which a leaving node stops waiting for handlers, or `Infinity` if it is not
   * leaving.
   */
  #leavesAt = Infinity;

  constructor(options: RunningHandlersOptions) {
    this.#options = options;
    this.#running = new Array<undefined>(options.partitionCount).fill(undefined);
    this.#lockCounts = new Int32Array(options.partitionCount);
  }

  /**
   * Marks this node as leaving. Pending handovers refuse slow calls immediately, and proceed at
   * time `at` even if handlers are still running.
   */
  leaveBy(at: number): void {
    this.#leavesAt = at;
  }

  /** Whether a handover may begin. If not, `look` is called when that may have changed. */
  mayHandOver(partition: PartitionId): boolean {
    const now = this.#options.clock.now();
    if (this.#isFree(partition) || now >= this.#leavesAt) return true;
    if (!this.#askedAt.has(partition)) this.#askedAt.set(partition, now);
    return false;
  }

  #isFree(partition: PartitionId): boolean {
    if ((this.#running[partition]?.size ?? 0) > 0) return false;
    if (this.#lockCounts[partition] === 0) return true;
    return this.#options.clock.now() >= (this.#askedAt.get(partition) ?? Infinity) + lockPatienceMs;
  }

  /**
   * Forgets the running handlers of a partition that this node no longer leads. They can no longer
   * commit.
   */
  partitionEnded(partition: PartitionId): void {
    this.#running[partition] = undefined;
    this.#askedAt.delete(partition);
  }

  began(partition: PartitionId, call: object, handler: object): void {
    const run = { handler, beganAt: this.#options.clock.now() };
    (this.#running[partition] ??= new Map()).set(call, run);
  }

  ended(partition: PartitionId, call: object): void {
    const running = this.#running[partition];
    const run = running?.get(call);
    if (running === undefined || run === undefined) return;
    running.delete(call);
    const tookMs = this.#options.clock.now() - run.beganAt;
    this.#takesMs.set(run.handler, Math.max(tookMs, decay * (this.#takesMs.get(run.handler) ?? 0)));
    this.#lookIfFree(partition);
  }

  countLocks(partition: PartitionId, change: 1 | -1): void {
    this.#lockCounts[partition]! += change;
    if (change < 0) this.#lookIfFree(partition);
  }

  isAwaited(partition: PartitionId): boolean {
    return this.#askedAt.has(partition);
  }

  #lookIfFree(partition: PartitionId): void {
    if (this.#askedAt.has(partition) && this.#isFree(partition))
      this.#options.timers.defer(() => this.#lookAgain(partition));
  }

  retryAfterMs(partition: PartitionId, handler: object, deadlineAt: number): number {
    if (this.#askedAt.size === 0) return 0;
    const askedAt = this.#askedAt.get(partition);
    const takesMs = this.#takesMs.get(handler);
    if (askedAt === undefined || takesMs === undefined) return 0;
    const now = this.#options.clock.now();
    if (now < askedAt + patienceMs && this.#leavesAt === Infinity) return 0;
    // It is better that the move waits than that a call fails.
    if (deadlineAt - now < takesMs + marginMs) return 0;
    const leftMs = this.#leftMs(partition, now);
    return takesMs < leftMs ? 0 : Math.min(retryMsMax, Math.ceil(leftMs) + 1);
  }

  /**
   * Estimates the time until the partition's last running handler ends. An overdue handler is
   * assumed to need as much more time as it is overdue.
   */
  #leftMs(partition: PartitionId, now: number): number {
    let leftMs = 0;
    for (const { handler, beganAt } of this.#running[partition]?.values() ?? []) {
      leftMs = Math.max(leftMs, Math.abs(beganAt + (this.#takesMs.get(handler) ?? 0) - now));
    }
    return leftMs;
  }

  /**
   * Retries a partition's handover. Slow calls are accepted again, unless the handover still has to
   * wait.
   */
  #lookAgain(partition: PartitionId): void {
    if (!this.#askedAt.has(partition) || !this.#isFree(partition)) return;
    this.#options.look(partition);
    if (this.#isFree(partition)) this.#askedAt.delete(partition);
  }
}
