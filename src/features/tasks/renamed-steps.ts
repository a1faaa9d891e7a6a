/**
 * Finds out whether new code has left the path that a task has recorded. A renamed step would run
 * again, so no new step begins until the replay has reached every older record.
 *
 * Only the records that began alone count (`OpenSteps`). A replay rightly passes over the steps
 * inside a finished step, and they cannot be told from those of a parallel branch.
 */
import type { Scheduler } from "../../runtime/scheduler/scheduler.ts";
import { isOutcome, type Excused, type Start, type StepRecord } from "./stored-task.ts";

/** A replay that reaches no record for this long has come to rest. */
const restMs = 1_000;

export class UnreachedRecords {
  readonly #unreached = new Map<string, StepRecord>();
  /** The time by which all steps that the replay has reached had ended. After a timeout, waits count too. */
  #stepsEndedAt: number;
  /** Whether the replay has reached a wait or call that began when those steps had ended. */
  #hasGoneOn = false;
  /** Whether it has reached a step that timed out, whose body may have begun steps at any later time. */
  #hasTimedOut = false;
  #onAllReached: (() => void) | undefined;

  constructor(start: Start, records: ReadonlyMap<string, StepRecord>, excused: Excused = []) {
    const names = new Set(excused === "all" ? [] : excused);
    for (const [name, record] of records)
      if (record.isAlone !== false && !names.has(name)) this.#unreached.set(name, record);
    // A retry removes the record of a failed step, and leaves those of the steps inside it.
    this.#stepsEndedAt = start.retryCount === undefined ? -Infinity : Infinity;
  }

  get isEmpty(): boolean {
    return this.#unreached.size === 0;
  }

  get names(): string[] {
    return [...this.#unreached.keys()];
  }

  noteReached(name: string, record: StepRecord): void {
    this.#noteTimes(record);
    if (this.#unreached.delete(name) && this.isEmpty) this.#onAllReached?.();
  }

  #noteTimes(record: StepRecord): void {
    const { kind, startedAt = -Infinity, endedAt = Infinity } = record;
    if (kind === "step" && record.state === "failed")
      this.#hasTimedOut ||= record.error.code === "deadline_exceeded";
    if (kind !== "step" && startedAt >= this.#stepsEndedAt) this.#hasGoneOn = true;
    if ((kind === "step" || this.#hasTimedOut) && endedAt >= this.#stepsEndedAt) {
      this.#stepsEndedAt = endedAt;
      this.#hasGoneOn = false;
    }
  }

  /**
   * Waits until the replay has reached all records or has come to rest, and names the oldest one
   * that it has skipped, if any.
   * @param isReplaying whether recorded outcomes are still on their way to the code
   */
  async findSkipped(scheduler: Scheduler, isReplaying: () => boolean): Promise<string | undefined> {
    for (let count = Infinity; this.#oldest() !== undefined;) {
      if (count === this.#unreached.size && !isReplaying()) return this.#oldest();
      count = this.#unreached.size;
      await new Promise<void>((resolve) => {
        const timer = scheduler.after(restMs, resolve);
        this.#onAllReached = () => {
          timer.cancel();
          resolve();
        };
      });
    }
    this.#unreached.clear();
    return undefined;
  }

  #oldest(): string | undefined {
    let oldest: { readonly name: string; readonly place: number } | undefined;
    for (const [name, record] of this.#unreached) {
      if (!(record.isAlone ?? this.#seemsAlone(record))) continue;
      const place = ("order" in record ? record.order : undefined) ?? Infinity;
      if (oldest === undefined || place < oldest.place) oldest = { name, place };
    }
    return oldest?.name;
  }

  /**
   * Up to version 0.8.0, records do not say whether they began alone, so their times must tell.
   * A step begins in the commit that ends the one before it. So an open record of that millisecond
   * is the successor, unless the replay has found another.
   */
  #seemsAlone(record: StepRecord): boolean {
    const { startedAt } = record;
    if (startedAt === this.#stepsEndedAt) return !isOutcome(record) && !this.#hasGoneOn;
    return startedAt !== undefined && startedAt > this.#stepsEndedAt;
  }
}
