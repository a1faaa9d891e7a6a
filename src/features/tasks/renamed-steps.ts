/** Finds the signs that new code has renamed a step or wait of a task that is under way. */
import { isOutcome, type StepRecord } from "./stored-task.ts";

/**
 * Returns the recorded names that a replay has not asked for, if it has left the recorded path: it
 * has not reached an open record, or has asked for a new name before a recorded one. Unused outcomes
 * alone mean nothing, because a replay also skips the steps inside a finished step.
 * @param asked the names that the replay has asked for, in order
 */
export function abandonedNames(
  records: ReadonlyMap<string, StepRecord>,
  asked: readonly string[],
): string[] {
  const used = new Set(asked);
  const unused = [...records.keys()].filter((name) => !used.has(name));
  const replayed = asked.slice(0, records.size - unused.length);
  const hasDiverged =
    replayed.some((name) => !records.has(name)) ||
    unused.some((name) => !isOutcome(records.get(name)));
  return hasDiverged ? unused : [];
}
