/** A logger that writes nothing: for tests, benchmarks and the level `silent`. */
import { noop } from "../model/empty.ts";
import type { Logger } from "./platform.ts";

export const silentLogger: Logger = Object.freeze({
  level: "silent" as const,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
  child: () => silentLogger,
});
