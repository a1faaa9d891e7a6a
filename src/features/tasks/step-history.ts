/** Adds to the records of steps their times and attempts, which a task's timeline shows. */
import { isOutcome, type History, type StepRecord } from "./stored-task.ts";

const kinds = { running: "step", retrying: "step", sleeping: "sleep", waiting: "wait" } as const;

/**
 * Returns a step's new record with its history, which is carried over from the record it replaces.
 * @param now the cluster's time
 */
export function withHistory(
  record: StepRecord,
  before: StepRecord | undefined,
  now: number,
): StepRecord {
  const at = Math.floor(now);
  const startedAt = before?.startedAt ?? at;
  if (!isOutcome(record)) return { kind: kinds[record.state], startedAt, ...record };
  if (before === undefined || isOutcome(before)) return record;
  const { kind = kinds[before.state], attempt, error, isAlone } = before;
  const history: History = {
    kind,
    startedAt,
    endedAt: at,
    ...(attempt !== undefined && { attempt }),
    ...(isAlone !== undefined && { isAlone }),
    ...(record.state === "done" &&
      error && { lastError: { code: error.code, message: error.message } }),
  };
  return Object.assign(history, record);
}
