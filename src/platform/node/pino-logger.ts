/**
 * The logger of a real node, which uses pino to write JSON lines to stderr. Lines are written
 * synchronously, so that the last ones before a crash are not lost. This does not slow down
 * function calls, which log nothing above `debug`. Logging throws if a line cannot be written;
 * `../steady-logger.ts` handles that.
 */
import { writeSync } from "node:fs";
import { pino, type DestinationStream, type Logger as Pino } from "pino";
import type { Logger, LogLevel } from "../platform.ts";
import { readableFields, readableText } from "../readable-fields.ts";

const stderrDescriptor = 2;

export interface PinoLoggerOptions {
  /** The lowest level that is logged. @default "info" */
  readonly level?: LogLevel | "silent";
  /**
   * The destination of log lines, which tests can override.
   * @default stderr, written synchronously
   */
  readonly stream?: DestinationStream;
}

export function pinoLogger(options: PinoLoggerOptions = {}): Logger {
  const stream = options.stream ?? new LineWriter(stderrDescriptor);
  return wrap(pino({ level: options.level ?? "info", base: null }, stream));
}

function wrap(root: Pino): Logger {
  const write = (level: LogLevel) => {
    return (message: string, fields: Readonly<Record<string, unknown>> = {}): void => {
      if (root.isLevelEnabled(level)) root[level](readableFields(fields), readableText(message));
    };
  };
  return {
    level: root.level as Logger["level"],
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (fields) => wrap(root.child(readableFields(fields))),
  };
}

/** How long to wait before retrying a log write to a full pipe. */
const pipeWaitMs = 10;
const pipeWaits = 5;

/**
 * A log destination that writes each line in full, or throws. It replaces pino's own stream, which
 * buffers unwritten output without limit.
 */
class LineWriter implements DestinationStream {
  readonly #descriptor: number;
  /** Whether the last log line was only partly written. */
  #isTorn = false;
  /**
   * Whether a log write timed out waiting for a full pipe to drain. While this is set, writes skip
   * the wait. A successful write clears it.
   */
  #isStuck = false;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
  }

  write(line: string): void {
    const bytes = Buffer.from(this.#isTorn ? `\n${line}` : line);
    let written = 0;
    let waits = this.#isStuck ? pipeWaits : 0;
    while (written < bytes.length) {
      try {
        written += writeSync(this.#descriptor, bytes, written);
        this.#isTorn = true;
        this.#isStuck = false;
      } catch (error) {
        const isFull = (error as NodeJS.ErrnoException).code === "EAGAIN";
        this.#isStuck = isFull && waits >= pipeWaits;
        if (!isFull || this.#isStuck) throw error;
        waits += 1;
        sleepSync(pipeWaitMs);
      }
    }
    this.#isTorn = false;
  }
}

function sleepSync(ms: number): void {
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
}
