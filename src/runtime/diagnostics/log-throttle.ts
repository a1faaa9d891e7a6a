/** Keeps a failure that repeats thousands of times from flooding the log. */
import type { Logger, Timers } from "../../platform/platform.ts";

const periodMs = 10_000;
/** The number of lines of one kind that are logged in a period. The rest are only counted. */
const linesMax = 20;

export class LogThrottle {
  readonly #timers: Pick<Timers, "after">;
  readonly #logger: Logger;
  readonly #counts = new Map<string, number>();

  constructor(timers: Pick<Timers, "after">, logger: Logger) {
    this.#timers = timers;
    this.#logger = logger;
  }

  /** Counts a line, and returns whether to log it. */
  admits(kind: string): boolean {
    if (this.#counts.size === 0) this.#timers.after(periodMs, () => this.#endPeriod());
    const count = (this.#counts.get(kind) ?? 0) + 1;
    this.#counts.set(kind, count);
    return count <= linesMax;
  }

  #endPeriod(): void {
    for (const [kind, count] of this.#counts) {
      const notLogged = count - linesMax;
      if (notLogged > 0) this.#logger.warn("left out repeated lines", { kind, notLogged });
    }
    this.#counts.clear();
  }
}
