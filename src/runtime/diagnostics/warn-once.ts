/** Warnings about a limit that the same code would reach on every call. */
import { limits } from "../../model/limits.ts";
import type { Logger } from "../../platform/platform.ts";

const logged = new WeakMap<Logger, Set<string>>();

/** Logs a warning the first time that a node has it for a function. */
export function warnOnce(logger: Logger, functionName: string, message: string): void {
  const known = logged.get(logger) ?? new Set<string>();
  const id = `${functionName} ${message}`;
  if (known.has(id)) return;
  logged.set(logger, known.add(id));
  logger.warn(message, { function: functionName });
}

export const sessionLimitWarning =
  `a call has used more partitions than one reply can add to a session (${limits.seenPositionsMax}, ` +
  "and half of that by searches), so the session may later see older state of the others: split the call";
