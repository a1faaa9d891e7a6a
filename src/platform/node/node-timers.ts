/**
 * Timers on Node's own event loop.
 *
 * `setTimeout` has two pitfalls that are handled here: it counts whole milliseconds of a different
 * clock, so that it may fire slightly too early, and above 2^31 − 1 ms it fires at once.
 */
import type { Clock, Timer, Timers } from "../platform.ts";

/** The longest single `setTimeout`, about 12 days. Longer delays are split into pieces. */
const longestSleepMs = 2 ** 20 * 1000;
/** A sleep of this length or longer gets a millisecond more, which saves waking early and sleeping again. */
const paddedSleepMs = 5;

export function nodeTimers(clock: Clock): Timers {
  return {
    after: (delayMs, run) => new NodeTimer(clock, delayMs, run),
    // `nextTick` runs when the present callback has returned, before promises and any I/O.
    defer: (run) => {
      process.nextTick(run);
    },
    afterPoll: (run) => {
      setImmediate(run);
    },
  };
}

class NodeTimer implements Timer {
  readonly #clock: Clock;
  readonly #dueAt: number;
  readonly #run: () => void;
  #timeout: NodeJS.Timeout;

  constructor(clock: Clock, delayMs: number, run: () => void) {
    this.#clock = clock;
    this.#dueAt = clock.now() + Math.max(0, delayMs);
    this.#run = run;
    this.#timeout = sleep(delayMs, this);
  }

  cancel(): void {
    clearTimeout(this.#timeout);
  }

  /** Runs the timer's callback if it is due, or sleeps again if the timeout fired early. */
  fire(): void {
    const leftMs = this.#dueAt - this.#clock.now();
    if (leftMs > 0) this.#timeout = sleep(leftMs, this);
    else this.#run();
  }
}

function sleep(delayMs: number, timer: NodeTimer): NodeJS.Timeout {
  const paddingMs = delayMs >= paddedSleepMs ? 1 : 0;
  return setTimeout(fire, Math.min(Math.ceil(delayMs) + paddingMs, longestSleepMs), timer);
}

/**
 * The `setTimeout` callback shared by all timers. Passing the timer as an argument is cheaper than
 * creating a closure for each one.
 */
function fire(timer: NodeTimer): void {
  timer.fire();
}
