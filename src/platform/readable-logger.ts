/** Gives every logger, built in or not, the same cleaned lines (`readable-fields.ts`). */
import { noop } from "../model/empty.ts";
import type { Logger, LogLevel } from "./platform.ts";
import { readableFields, readableText } from "./readable-fields.ts";

/** Wraps a logger. A method that is `noop` stays so, and its lines cost nothing. */
export function readableLogger(inner: Logger): Logger {
  const writer = (level: LogLevel): Logger["info"] =>
    inner[level] === noop
      ? noop
      : (message, fields) => inner[level](readableText(message), fields && readableFields(fields));
  return {
    get level() {
      return inner.level;
    },
    debug: writer("debug"),
    info: writer("info"),
    warn: writer("warn"),
    error: writer("error"),
    child: (fields) => readableLogger(inner.child(readableFields(fields))),
  };
}
