/**
 * The public types of timers, and validation of the arguments of `ctx.schedule`. A timer belongs to
 * an entity and runs one of its handlers.
 */
import { DataError } from "../model/data-error.ts";
import { shown } from "../model/shown.ts";
import type { Value } from "../model/value.ts";
import { checkKnownNames } from "./checks/known-names.ts";
import { tooManyArguments } from "./calling/one-input.ts";
import { isRecord } from "./checks/options.ts";

/** When a timer is due: exactly one of `inMs`, `at` and `every`, by the cluster's clock. */
export type ScheduleOptions = (
  | {
      /** The delay from now in milliseconds, 0 … ten years. */
      readonly inMs: number;
      readonly at?: undefined;
      readonly every?: undefined;
    }
  | {
      /**
       * When the timer fires, as a date or in milliseconds since the epoch. If that is in the past,
       * it fires immediately.
       */
      readonly at: number | Date;
      readonly inMs?: undefined;
      readonly every?: undefined;
    }
  | {
      /** The period in milliseconds, 1,000 … ten years; the timer is first due after one period. */
      readonly every: number;
      readonly inMs?: undefined;
      readonly at?: undefined;
    }
) & {
  /**
   * The timer's id, 1 … 128 characters. Replaces a pending timer with the same id.
   * @default a unique id
   */
  readonly id?: string | undefined;
};

/** When a timer that repeats by the calendar is due. */
export interface CalendarOptions extends Pick<ScheduleOptions, "id"> {
  /**
   * The times at which the timer fires, as `minute hour day month weekday`: `"0 9 * * MON-FRI"` is
   * nine o'clock on weekdays. At most 256 characters. A time that daylight saving skips or repeats
   * fires once.
   */
  readonly cron: string;
  /**
   * The IANA name of the time zone of `cron`, such as `"Europe/Berlin"`. Ambiguous abbreviations,
   * such as `"BST"` and `"EST"`, are refused.
   * @default "UTC"
   */
  readonly timeZone?: string | undefined;
  readonly inMs?: undefined;
  readonly at?: undefined;
  readonly every?: undefined;
}

/** The options of `ctx.whileConnected`. */
export interface PresenceOptions {
  /**
   * How many milliseconds a client may stay disconnected before the handler given to
   * `ctx.whileConnected` runs, 0 … an hour. Detecting the disconnect takes up to 3 s more.
   * @default 5,000
   */
  readonly graceMs?: number | undefined;
}

/** A pending timer. */
export interface TimerView {
  readonly id: string;
  /** The name of the handler that the timer runs. */
  readonly handler: string;
  /** When the timer is due, in milliseconds since the epoch. */
  readonly at: number;
  /** The timer's period in milliseconds; absent unless it was set with `every`. */
  readonly every?: number;
  /** The timer's cron expression; absent unless it was set with `cron`. */
  readonly cron?: string;
  /** The time zone of `cron`. */
  readonly timeZone?: string;
  readonly input: Value | undefined;
}

/** The maximum length of a timer's id, in UTF-16 units. */
export const timerIdLengthMax = 128;
/** The maximum delay or period of a timer, in milliseconds: ten years. */
export const timerDelayMsMax = 10 * 365 * 24 * 3_600_000;
export const timerPeriodMsMin = 1_000;
/** The maximum length of a cron expression, and of the name of a time zone. */
const calendarLengthMax = 256;
const graceMsDefault = 5_000;
const graceMsMax = 3_600_000;

/**
 * Matches the characters allowed in a timer id. It excludes control characters, which break logs,
 * and lone surrogates, which UTF-8 cannot encode, so that different ids could collide.
 */
const printable = /^[^\p{Cc}\p{Cs}]+$/u;
const optionNames = ["inMs", "at", "every", "cron", "timeZone", "id"];

/** The times that match a cron expression in a time zone. */
export type Calendar = { readonly cron: string; readonly timeZone: string };

/** One of the times of a calendar. */
export interface CalendarTime {
  /** In milliseconds since the epoch. */
  readonly at: number;
  /** The local date and time that matches the expression, encoded as if it were in UTC. */
  readonly localAt: number;
}

/** How a timer repeats: after a period in milliseconds, or by a calendar. */
export type Repetition = number | Calendar;

/** A timer's first due time, in whole milliseconds, and how it repeats. */
export interface Due {
  /** When the timer is first due, in milliseconds since the epoch. */
  readonly at: number;
  readonly localAt?: number;
  readonly every: Repetition | undefined;
}

/**
 * Validates the timing options of `ctx.schedule`, and returns when the timer is first due.
 * @param now the current time on the cluster's clock
 * @param firstTimeOf finds a calendar's first time. It is passed in so that browsers, which load this
 *   layer, do not load the cron parser.
 * @throws LatticeError `invalid_argument`
 */
export function dueOf(
  when: ScheduleOptions | CalendarOptions,
  now: number,
  firstTimeOf: (calendar: Calendar, after: number) => CalendarTime,
): Due {
  if (typeof when !== "object" || (when as unknown) === null) {
    throw invalid(
      "it needs to know when the timer is due: { inMs }, { at }, { every } or { cron }",
    );
  }
  checkKnownNames("ctx.schedule", "option", Object.keys(when), optionNames);
  const { inMs, at, every } = when;
  const calendar = calendarOf(when as Partial<CalendarOptions>);
  const given = [inMs, at, every, calendar].filter((option) => option !== undefined);
  if (given.length !== 1) {
    throw invalid(`it takes exactly one of inMs, at, every and cron, not ${given.length}`);
  }
  if (calendar !== undefined) return { ...firstTimeOf(calendar, now), every: calendar };
  if (inMs !== undefined) {
    demand(inMs, 0, timerDelayMsMax, "inMs must be milliseconds from 0 to ten years");
    return { at: Math.ceil(now + inMs), every: undefined };
  }
  if (every !== undefined) {
    demand(every, timerPeriodMsMin, timerDelayMsMax, "every must be from 1,000 ms to ten years");
    const period = Math.ceil(every);
    return { at: now + period, every: period };
  }
  const time: unknown = isDate(at) ? at.getTime() : at;
  const most = now + timerDelayMsMax;
  demand(time, 0, most, "at must be a date, or milliseconds since 1970, at most ten years ahead");
  return { at: Math.ceil(time), every: undefined };
}

/**
 * Returns the calendar that a timer's options name, if any. Its texts are not parsed yet.
 * @throws LatticeError `invalid_argument`
 */
export function calendarOf({
  cron,
  timeZone,
}: {
  readonly cron?: unknown;
  readonly timeZone?: unknown;
}): Calendar | undefined {
  if (cron === undefined) {
    if (timeZone === undefined) return undefined;
    throw invalid("timeZone applies only to cron: add cron, or leave timeZone out");
  }
  return {
    cron: calendarText("cron", cron),
    timeZone: timeZone === undefined ? "UTC" : calendarText("timeZone", timeZone),
  };
}

/** Returns the options with which a timer repeats in this way, as lists and exports show them. */
export function repetitionOptions(
  every: Repetition | undefined,
): Pick<TimerView, "every" | "cron" | "timeZone"> {
  return typeof every === "number" ? { every } : { ...every };
}

/**
 * Validates the options of `ctx.whileConnected`, and returns the grace period in milliseconds.
 * @throws LatticeError `invalid_argument`
 */
export function graceOf(options: PresenceOptions = {}): number {
  if (!isRecord(options)) throw tooManyArguments("ctx.whileConnected");
  checkKnownNames("ctx.whileConnected", "option", Object.keys(options), ["graceMs"]);
  const { graceMs = graceMsDefault } = options;
  demand(graceMs, 0, graceMsMax, "graceMs must be milliseconds from 0 to an hour");
  return graceMs;
}

/** @throws LatticeError `invalid_argument` unless the id has 1 … 128 printable characters */
export function checkTimerId(id: unknown): asserts id is string {
  const isUsable = typeof id === "string" && id.length <= timerIdLengthMax && printable.test(id);
  if (isUsable) return;
  const most = String(timerIdLengthMax);
  throw invalid(`the id of a timer needs 1 … ${most} printable characters`);
}

function calendarText(name: string, value: unknown): string {
  if (typeof value === "string" && value.length <= calendarLengthMax) return value;
  const wanted = `${name} must be a string of at most ${calendarLengthMax} characters`;
  throw new DataError("invalid_argument", `a timer (got ${shown(value)})`, wanted);
}

/** Recognizes a `Date` by its shape, because it may come from another realm. */
function isDate(value: unknown): value is Date {
  return (
    typeof (value as { readonly getTime?: unknown } | null | undefined)?.getTime === "function"
  );
}

function demand(
  value: unknown,
  least: number,
  most: number,
  wanted: string,
): asserts value is number {
  if (typeof value === "number" && value >= least && value <= most) return;
  throw new DataError("invalid_argument", `a timer (got ${shown(value)})`, wanted);
}

function invalid(problem: string): DataError {
  return new DataError("invalid_argument", "a timer", problem);
}
