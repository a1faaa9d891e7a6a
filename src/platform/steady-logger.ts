/**
 * Wraps any logger so that logging never fails: the disk may be full, a pipe broken, or a user's
 * logger may throw or return a rejected promise. Such a line is lost and counted, and the count is
 * logged as soon as lines can be written again.
 */
import type { Logger, LogLevel } from "./platform.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Counts the lines that a logger and all its children failed to write. */
interface Losses {
  total: number;
  untold: number;
}

/** The number of lines that a platform's logger has failed to write. */
export function lostLinesOf(logger: Logger): number {
  return logger instanceof SteadyLogger ? logger.lostCount : 0;
}

/** A logger that never throws. Its methods can be destructured: `const { info } = ctx.log`. */
export class SteadyLogger implements Logger {
  readonly debug = this.#writer("debug");
  readonly info = this.#writer("info");
  readonly warn = this.#writer("warn");
  readonly error = this.#writer("error");
  readonly child = (fields: Fields): Logger => {
    try {
      return new SteadyLogger(this.#inner.child(fields), this.#losses);
    } catch {
      return this;
    }
  };
  readonly #inner: Logger;
  readonly #losses: Losses;

  constructor(inner: Logger, losses: Losses = { total: 0, untold: 0 }) {
    this.#inner = inner;
    this.#losses = losses;
  }

  get level(): Logger["level"] {
    return this.#inner.level;
  }

  /** The number of log lines that could not be written. */
  get lostCount(): number {
    return this.#losses.total;
  }

  #writer(level: LogLevel) {
    return (message: string, fields?: Fields): void => {
      this.#write(level, message, fields);
    };
  }

  #write(level: LogLevel, message: string, fields: Fields | undefined): void {
    const losses = this.#losses;
    const isTaken = this.#take(level, message, fields, () => {
      losses.total += 1;
      losses.untold += 1;
    });
    // A line of this level may have been filtered out, so it does not prove that logging works
    // again.
    if (!isTaken || losses.untold === 0 || level === "debug") return;
    const lines = losses.untold;
    losses.untold = 0;
    this.#take("warn", "log lines were lost: they could not be written", { lines }, () => {
      losses.untold += lines;
    });
  }

  /**
   * Tries to write a log line. On failure, calls `lost` and returns false. With an asynchronous
   * logger, `lost` may also be called after true was returned.
   */
  #take(level: LogLevel, message: string, fields: Fields | undefined, lost: () => void): boolean {
    // By their type these methods return nothing, but async methods of a user's logger fit too.
    const inner = this.#inner as unknown as Record<LogLevel, (...line: unknown[]) => unknown>;
    try {
      const outcome = inner[level](message, fields);
      if (typeof outcome === "object" && outcome !== null) Promise.resolve(outcome).catch(lost);
      return true;
    } catch {
      lost();
      return false;
    }
  }
}
