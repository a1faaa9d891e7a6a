/** Validates the options of `task.step`, and decides from them when a step is tried again. */
import {
  checkOptions,
  integer,
  isRecord,
  milliseconds,
  type Checked,
} from "../../definition/checks/options.ts";
import type { StepGroup } from "../../definition/task-port.ts";
import { timerDelayMsMax } from "../../definition/timers.ts";
import { equalJitterMs } from "../../model/back-off.ts";
import type { Platform } from "../../platform/platform.ts";

const doublingsMax = 5;
const stepRules = {
  attempts: { ...integer(1, 1_000), default: 5 },
  backoffMs: { ...milliseconds(24 * 3_600_000), default: 1_000 },
  timeoutMs: milliseconds(24 * 3_600_000),
  retry: {
    wanted: "a function that takes the error",
    accepts: (value: unknown): value is (error: unknown, attempt: number) => unknown =>
      typeof value === "function",
  },
  concurrency: {
    wanted: 'a name and a limit from 1, as in { group: "mail", limit: 10 }',
    accepts: (value: unknown): value is StepGroup =>
      isRecord(value) && typeof value["group"] === "string" && integer(1).accepts(value["limit"]),
  },
};

export type StepRules = Checked<typeof stepRules>;

const defaultRules = checkStepOptions({});

export function checkStepOptions(options: unknown): StepRules {
  if (options === undefined) return defaultRules;
  return checkOptions("task.step", options, stepRules, "name, run, { attempts }");
}

/**
 * Returns the wait after a failed attempt, or `undefined` if no other attempt follows. Rejects if
 * the user's `retry` throws.
 */
export async function nextAttemptInMs(
  { attempts, backoffMs, retry }: StepRules,
  thrown: unknown,
  attempt: number,
  random: Platform["random"],
): Promise<number | undefined> {
  if (attempt >= attempts) return undefined;
  const answer = await retry?.(thrown, attempt);
  if (answer === false) return undefined;
  // A missing `Retry-After` header converts to 0 or NaN, which get the usual back-off.
  if (typeof answer === "number" && answer > 0) return Math.min(answer, timerDelayMsMax);
  const backOff = { baseMs: backoffMs, maxMs: backoffMs * 2 ** doublingsMax };
  return equalJitterMs(backOff, attempt - 1, random);
}
