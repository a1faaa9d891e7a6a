/**
 * Limits how long one source of work keeps the event loop. A slice opens with the first piece of
 * work and closes when the loop has polled for I/O, however many callbacks and promise jobs lie in
 * between. Work that finds the slice spent waits for the next one.
 *
 * Asynchronous code runs in promise jobs, after its starter has looked at the clock. So the starter
 * reserves the time that such code took before.
 */
import type { Clock, Timers } from "../../platform/platform.ts";

export const sliceMs = 5;
/** The longest that a slice grows to match the rest of the event loop. */
const matchingMsMax = 25;
/** The most that a slice grows at a time, so that a garbage collection is not followed by a long one. */
const growthMs = 2;
/** A slice that has grown takes one break after this time, in which its first answers are sent. */
const breakAfterMs = 2;

/** The expected time of the promise jobs of one kind of code. It is high until it is measured. */
export class JobCost {
  ms = sliceMs / 8;
}

interface SliceOptions {
  readonly onOpened?: () => void;
  /**
   * Gives waiting work a slice as long as all else has taken since its last one. Otherwise its share
   * of the time shrinks with everything else that a node has to do, as after a crash.
   */
  readonly matchesOthers?: boolean;
}

export class TimeSlice {
  readonly #clock: Clock;
  readonly #timers: Timers;
  readonly #onRenewed: () => void;
  readonly #options: SliceOptions;
  /** When the slice opened, or `Infinity` while it is closed. */
  #openedAt = Infinity;
  #lengthMs = sliceMs;
  /** When the open slice was first found spent, or `Infinity`. */
  #spentAt = Infinity;
  #reservedMs = 0;
  /** Whether some work waits for the next slice. */
  #isAwaited = false;
  #break: "none" | "due" | "now" = "none";
  #pollsUntilAt = Infinity;
  /** How many connections the process had accepted at the last poll. */
  #acceptedCount = 0;
  /** The reservations whose promise jobs have not all run yet, and when the first was made. */
  readonly #unmeasured = new Set<JobCost>();
  #unmeasuredCount = 0;
  #unmeasuredAt = -Infinity;

  /** @param onRenewed is called when work that found a slice spent may go on */
  constructor(clock: Clock, timers: Timers, onRenewed: () => void, options: SliceOptions = {}) {
    this.#clock = clock;
    this.#timers = timers;
    this.#onRenewed = onRenewed;
    this.#options = options;
  }

  /** The time that this slice has reserved for promise jobs. */
  get reservedMs(): number {
    return this.#reservedMs;
  }

  /** Opens the slice unless it is open, and returns when it opened. */
  open(now: number): number {
    if (this.#openedAt === Infinity) {
      this.#openedAt = now;
      this.#timers.afterPoll(this.#polled);
      this.#options.onOpened?.();
    }
    return this.#openedAt;
  }

  /** Whether work must wait for `onRenewed`. Ask before each piece of work. */
  isSpent(now: number): boolean {
    if (now - this.open(now) >= this.#lengthMs || this.#reservedMs >= this.#lengthMs) {
      this.#spentAt = Math.min(this.#spentAt, now);
      this.end();
    } else if (this.#break === "due" && now - this.#openedAt >= breakAfterMs) this.#takeBreak();
    return this.#isAwaited || this.#break === "now";
  }

  /** Quiet functions are served first, but their answers are only sent when the work stops. */
  #takeBreak(): void {
    this.#break = "now";
    this.#afterJobs(() => {
      this.#break = "none";
      this.#onRenewed();
    });
  }

  /** What a promise job defers runs after all other promise jobs, and after what is deferred now. */
  #afterJobs(run: () => void): void {
    void Promise.resolve().then(() => this.#timers.defer(run));
  }

  /** Gives up the rest of the open slice. */
  end(): void {
    this.#isAwaited = true;
  }

  /** Reserves time for the promise jobs of code that was just started or resumed. */
  reserve(cost: JobCost, now: number): void {
    this.#reservedMs += cost.ms;
    this.#unmeasured.add(cost);
    if (++this.#unmeasuredCount > 1) return;
    this.#unmeasuredAt = now;
    this.#afterJobs(this.#measure);
  }

  readonly #measure = (): void => {
    const ms = (this.#clock.now() - this.#unmeasuredAt) / this.#unmeasuredCount;
    for (const cost of this.#unmeasured) cost.ms = Math.min(sliceMs, Math.max(ms, cost.ms / 2));
    this.#unmeasured.clear();
    this.#unmeasuredCount = 0;
  };

  readonly #polled = (): void => {
    const isAwaited = this.#isAwaited;
    if (isAwaited && this.#mayAcceptMore()) {
      this.#timers.afterPoll(this.#polled);
      return;
    }
    // The promise jobs of the slice have run since it was spent, and are not the work of others.
    const mayGrow = isAwaited && this.#options.matchesOthers === true;
    const othersMs = mayGrow ? this.#clock.now() - this.#spentAt - this.#reservedMs : 0;
    const lengthMsMax = Math.min(matchingMsMax, this.#lengthMs + growthMs);
    this.#lengthMs = Math.min(lengthMsMax, Math.max(sliceMs, othersMs));
    if (this.#break !== "now") this.#break = this.#lengthMs > 2 * sliceMs ? "due" : "none";
    this.#openedAt = this.#pollsUntilAt = this.#spentAt = Infinity;
    this.#reservedMs = 0;
    this.#isAwaited = false;
    if (isAwaited) this.#onRenewed();
  };

  /**
   * Whether to poll again. Node.js accepts only one connection per poll, so with one poll per slice
   * a health check would wait behind all other new connections. Polling lasts at most one slice.
   */
  #mayAcceptMore(): boolean {
    const before = this.#acceptedCount;
    this.#acceptedCount = this.#clock.acceptedCount?.() ?? 0;
    if (this.#acceptedCount === before) return false;
    const now = this.#clock.now();
    this.#pollsUntilAt = Math.min(this.#pollsUntilAt, now + sliceMs);
    return now < this.#pollsUntilAt;
  }
}
