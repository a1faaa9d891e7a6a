/**
 * Lets handlers finish before their partition is handed over: on the next primary they would run again.
 *
 * A handover waits for a moment in which none runs. Where slow handlers overlap, that moment may never
 * come, so the partition _closes_: a call that would outlast those that are running is told to try again,
 * and then finds the next primary. All other calls go on.
 */
import type { Moves } from "../turns/ports.ts";
import type { PartitionId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";

/** A node that stays waits so long for a quiet moment before it closes a partition. */
const patienceMs = 10_000;
/** Calls that were turned away come back after this at the latest. */
const retryMsMax = 250;
/** What a call needs besides the time of its handler: to come back, and to be answered. */
const marginMs = 2_000;
/** The longest run of a handler is forgotten by this factor with each shorter one. */
const decay = 0.9;

export interface RunningHandlersOptions {
  readonly clock: Pick<Clock, "now">;
  readonly timers: Pick<Timers, "defer">;
  readonly partitionCount: number;
  /** Lets the partition's replica ask `mayHandOver` again. */
  readonly look: (partition: PartitionId) => void;
}

interface Run {
  readonly handler: object;
  readonly beganAt: number;
}

export class RunningHandlers implements Moves {
  readonly #options: RunningHandlersOptions;
  readonly #running: (Map<object, Run> | undefined)[];
  /** How long each handler takes that has ever awaited something. */
  readonly #takesMs = new WeakMap<object, number>();
  /** When the partitions whose handover waits are closed. */
  readonly #closesAt = new Map<PartitionId, number>();
  /** Until when a node that leaves can wait. */
  #leavesAt = Infinity;

  constructor(options: RunningHandlersOptions) {
    this.#options = options;
    this.#running = new Array<undefined>(options.partitionCount).fill(undefined);
  }

  /** This node leaves: partitions close at once, and are handed over at `at` whatever runs. */
  leaveBy(at: number): void {
    this.#leavesAt = at;
  }

  /** Whether no handler runs on the partition; if one does, `look` is called when none does. */
  mayHandOver(partition: PartitionId): boolean {
    const now = this.#options.clock.now();
    if ((this.#running[partition]?.size ?? 0) === 0 || now >= this.#leavesAt) return true;
    if (!this.#closesAt.has(partition)) this.#closesAt.set(partition, now + patienceMs);
    return false;
  }

  /** This node no longer leads it, so what still runs on it takes no effect. */
  partitionEnded(partition: PartitionId): void {
    this.#running[partition] = undefined;
    this.#closesAt.delete(partition);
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
    if (running.size > 0 || !this.#closesAt.has(partition)) return;
    this.#options.timers.defer(() => {
      this.#lookAgain(partition);
    });
  }

  retryAfterMs(partition: PartitionId, handler: object, deadlineAt: number): number {
    if (this.#closesAt.size === 0) return 0;
    const closesAt = this.#closesAt.get(partition);
    const takesMs = this.#takesMs.get(handler);
    if (closesAt === undefined || takesMs === undefined) return 0;
    const now = this.#options.clock.now();
    if (now < closesAt && this.#leavesAt === Infinity) return 0;
    // It is better that the move waits than that a call fails.
    if (deadlineAt - now < takesMs + marginMs) return 0;
    const leftMs = this.#leftMs(partition, now);
    return takesMs < leftMs ? 0 : Math.min(retryMsMax, Math.ceil(leftMs) + 1);
  }

  /** A guess of when the last one ends. One that is overdue is taken to need as long again. */
  #leftMs(partition: PartitionId, now: number): number {
    let leftMs = 0;
    for (const { handler, beganAt } of this.#running[partition]?.values() ?? []) {
      leftMs = Math.max(leftMs, Math.abs(beganAt + (this.#takesMs.get(handler) ?? 0) - now));
    }
    return leftMs;
  }

  /** The partition opens again, unless a handover is still due and has to wait. */
  #lookAgain(partition: PartitionId): void {
    const closesAt = this.#closesAt.get(partition);
    if (closesAt === undefined) return;
    this.#closesAt.delete(partition);
    this.#options.look(partition);
    if (this.#closesAt.has(partition)) this.#closesAt.set(partition, closesAt);
  }
}
