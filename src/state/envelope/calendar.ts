/**
 * Finds the times of a calendar timer. Croner says which reading of the clock matches next, and
 * this file says when a zone's clock shows that reading. Croner's own time zones are not used,
 * because on the days when the clocks change they skip some times and fire others twice.
 */
import { Cron } from "croner";
import type { Calendar, CalendarTime } from "../../definition/timers.ts";
import { DataError } from "../../model/data-error.ts";
import { shown } from "../../model/shown.ts";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
/** The steps by which new rules usually move a zone's clock. */
const ruleChangesMs = [30 * minuteMs, 60 * minuteMs];
const expressionsMax = 256;
/**
 * The names of three letters that mean what they seem to. `Intl` knows more, but takes BST for
 * Bangladesh, and EST for a zone without daylight saving time.
 */
const plainAbbreviations = /^(UTC|UCT|GMT|WET|CET|MET|EET|HST|PRC|ROC|ROK)$/i;

const expressions = new Map<string, Cron | null>();
/** All zones that have been used, by their names in lowercase. There are about 600. */
const zones = new Map<string, Intl.DateTimeFormat>();

/**
 * Returns the first time of a new timer after `after`, which is in milliseconds since the epoch.
 * @throws LatticeError `invalid_argument` as `nextTimeOf` does, and if the calendar is ambiguous
 */
export function firstTimeOf(calendar: Calendar, after: number): CalendarTime {
  const time = nextTimeOf(calendar, after);
  checkMeaning(calendar);
  return time;
}

/**
 * Returns a calendar's first time after `after`. An ambiguous calendar is accepted, because a stored
 * timer may have one, and must go on.
 * @param afterLocal a local time that must also be over
 * @throws LatticeError `invalid_argument` if the expression is invalid or never matches, or if the
 *   zone is unknown
 */
export function nextTimeOf(
  { cron, timeZone }: Calendar,
  after: number,
  afterLocal = -Infinity,
): CalendarTime {
  const expression = expressionOf(cron);
  const zone = zones.getOrInsertComputed(timeZone.toLowerCase(), () => zoneNamed(timeZone));
  let localAt = Math.max(after + offsetAt(zone, after), afterLocal);
  // Once the clocks have gone back, this passes over the readings that they have shown before.
  for (;;) {
    const match = expression?.nextRun(new Date(localAt));
    if (!match) throw refusal(cron, "cron never matches: choose a day that its month has");
    localAt = match.getTime();
    const at = firstReaching(zone, localAt);
    if (at > after) return { at, localAt };
  }
}

/**
 * Returns the local time for which a timer is due at `at`, if that was not stored with it. If the
 * calendar has no time at `at`, but one soon after, the zone's rules have changed since it was set.
 */
export function guessLocalAt(calendar: Calendar, at: number): number | undefined {
  const next = nextTimeOf(calendar, at - 1);
  return ruleChangesMs.includes(next.at - at) ? next.localAt : undefined;
}

/**
 * Returns the first time at which a zone's clock shows `reading` or has jumped past it.
 * @param reading a local date and time in whole minutes, encoded as if it were in UTC
 */
function firstReaching(zone: Intl.DateTimeFormat, reading: number): number {
  let at = reading - Math.max(offsetAt(zone, reading - dayMs), offsetAt(zone, reading + dayMs));
  while (at + offsetAt(zone, at) < reading) at += minuteMs;
  return at;
}

/** Returns how many milliseconds a zone's clock is ahead of UTC at a given time. */
function offsetAt(zone: Intl.DateTimeFormat, at: number): number {
  // The text ends with an offset such as "GMT+05:30", or with just "GMT".
  const [, sign, hours = 0, minutes = 0] = /([+-])(\d\d):(\d\d)/.exec(zone.format(at)) ?? [];
  return (sign === "-" ? -1 : 1) * (Number(hours) * 60 + Number(minutes)) * minuteMs;
}

/** Refuses a valid calendar that its author may well mean in another way than it would be read. */
function checkMeaning({ cron, timeZone }: Calendar): void {
  if (/^[a-z]{3}$/i.test(timeZone) && !plainAbbreviations.test(timeZone)) {
    const why = "an abbreviation in timeZone is ambiguous, or ignores daylight saving time";
    throw refusal(timeZone, `${why}: name a place, such as "Europe/London" or "America/New_York"`);
  }
  // Vixie cron requires both day fields to match if one begins with a star, and Croner only one.
  const [, , day = "*", , weekday = "*"] = cron.trim().split(/\s+/);
  const days = [day, weekday];
  const isEither = !weekday.startsWith("+") && days.every((field) => !/^[*?]$/.test(field));
  if (isEither && days.some((field) => /^[*?]\//.test(field))) {
    const why = "programs disagree whether both day fields must match if one is a step such as */2";
    const both = 'put + before the weekday to require both, as in "0 9 */2 * +MON"';
    throw refusal(cron, `cron is ambiguous, because ${why}: ${both}, or write 1-31/2 for either`);
  }
}

/** Parses an expression, or takes it from a cache that drops its oldest entry when it is full. */
function expressionOf(cron: string): Cron | null {
  const expression = expressions.getOrInsertComputed(cron, parse);
  if (expressions.size > expressionsMax) expressions.delete(expressions.keys().next().value!);
  return expression;
}

/** Returns `null` if the expression never matches, which takes milliseconds to find out. */
function parse(cron: string): Cron | null {
  const fields =
    "five fields: minute (0-59), hour (0-23), day (1-31), month (1-12) and weekday (0-7 or SUN-SAT)";
  // Croner would take a text with a colon for a single date.
  if (cron.includes(":") || !/^\s*(@\w+|\S+(\s+\S+){4})\s*$/.test(cron))
    throw refusal(cron, `cron must have ${fields}, such as "0 9 * * MON-FRI" or "*/15 * * * *"`);
  try {
    // Sloppy ranges are steps that begin at a number, such as 20/15.
    const expression = new Cron(cron, { mode: "5-part", utcOffset: 0, sloppyRanges: true });
    return expression.nextRun(new Date(0)) === null ? null : expression;
  } catch (error) {
    const form = `it has ${fields}, and ranges ascend, so write 22-6 as 22-23,0-6`;
    throw refusal(cron, `cron is invalid (${(error as Error).message}): ${form}`);
  }
}

function zoneNamed(timeZone: string): Intl.DateTimeFormat {
  const wanted = 'timeZone must be the IANA name of a time zone, such as "Europe/Berlin"';
  // An offset such as "+01:00" would ignore daylight saving time.
  if (!/^[a-z]/i.test(timeZone)) throw refusal(timeZone, wanted);
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  } catch {
    throw refusal(timeZone, wanted);
  }
}

function refusal(given: string, problem: string): DataError {
  return new DataError("invalid_argument", `a timer (got ${shown(given)})`, problem);
}
