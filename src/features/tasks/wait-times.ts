/**
 * Works out when a task's sleeps and waits are due, in cluster time. A time in the past is due at
 * once. All functions throw `invalid_argument` for anything that is not a time within ten years.
 */
import { checkOptions, milliseconds } from "../../definition/checks/options.ts";
import { timerDelayMsMax } from "../../definition/timers.ts";
import { LatticeError } from "../../model/error.ts";

/** As seconds, these times span the years 2001 to 2286. As milliseconds, they are in early 1970. */
const likelySeconds = { min: 1e9, max: 1e10 };

const waitRules = {
  timeoutMs: {
    ...milliseconds(timerDelayMsMax),
    wanted: "a number of milliseconds, up to ten years",
    accepts: isDelay,
  },
};

export function endOfSleep(now: number, ms: unknown): number {
  if (isDelay(ms)) return after(now, ms);
  const message = "task.sleep takes a name and milliseconds, up to ten years";
  throw new LatticeError("invalid_argument", `${message}; for a date, use task.sleepUntil`);
}

export function endOfSleepUntil(now: number, time: unknown): number {
  // eslint-disable-next-line no-restricted-globals -- a check of the type, which reads no clock
  const at = time instanceof Date ? time.getTime() : time;
  if (Number.isNaN(at)) {
    const given = typeof time === "number" ? "NaN" : "an Invalid Date";
    throw new LatticeError("invalid_argument", `task.sleepUntil was given ${given}`);
  }
  if (typeof at === "number" && at >= likelySeconds.min && at < likelySeconds.max) {
    const message = `task.sleepUntil counts in milliseconds, so ${at} is a time in 1970`;
    throw new LatticeError("invalid_argument", `${message}; if it is seconds, multiply it by 1000`);
  }
  if (typeof at === "number" && isDelay(at - now)) return after(now, at - now);
  const message = "task.sleepUntil takes a name and a Date or milliseconds since 1970";
  throw new LatticeError("invalid_argument", `${message}, at most ten years ahead`);
}

/** Returns `Infinity` for a wait without a timeout. */
export function endOfWait(now: number, options: unknown): number {
  const { timeoutMs } = checkOptions("task.waitFor", options, waitRules, "name, { timeoutMs }");
  return after(now, timeoutMs ?? Infinity);
}

function isDelay(ms: unknown): ms is number {
  return typeof ms === "number" && ms <= timerDelayMsMax;
}

function after(now: number, ms: number): number {
  return ms > 0 ? Math.ceil(now + ms) : Math.max(0, Math.floor(now + ms));
}
