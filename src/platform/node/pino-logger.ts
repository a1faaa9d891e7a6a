/**
 * The logger of a real node, which uses pino to write JSON lines to stderr. Lines are written
 * synchronously, so that the last ones before a crash are not lost. This does not slow down
 * function calls, which log nothing above `debug`. Logging throws if a line cannot be written;
 * `../steady-logger.ts` handles that.
 */
import { pino, type DestinationStream, type Logger as Pino } from "pino";
import { noop } from "../../model/empty.ts";
import type { Logger, LogLevel } from "../platform.ts";
import { LineWriter } from "./line-writer.ts";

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
  const stream = options.stream ?? new LineWriter();
  return wrap(pino({ level: options.level ?? "info", base: null }, stream));
}

function wrap(root: Pino): Logger {
  const write = (level: LogLevel): Logger["info"] =>
    root.isLevelEnabled(level) ? (message, fields = {}) => root[level](fields, message) : noop;
  return {
    level: root.level as Logger["level"],
    debug: write("debug"),
    info: write("info"),
    warn: write("warn"),
    error: write("error"),
    child: (fields) => wrap(root.child(fields)),
  };
}
