/**
 * Finds the times of a calendar timer. Croner says which reading of the clock matches next, and
 * this file says when a zone's clock shows that reading. Croner's own time zones are not used,
 * because on the days when the clocks change they skip some times and fire others twice.
 */
import { Cron } from "croner";
import type { Calendar } from "../../definition/timers.ts";
import { DataError } from "../../model/data-error.ts";
import { shown } from "../../model/shown.ts";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;
/** How many parsed expressions are cached, and how many time zones. */
const cachedMax = 256;

const expressions = new Map<string, Cron | null>();
const zones = new Map<string, Intl.DateTimeFormat>();

/**
 * Returns the calendar's first time after `after`. Both are milliseconds since the epoch.
 * @throws LatticeError `invalid_argument` if the expression is invalid or never matches, or if the
 *   zone is unknown
 */
export function nextTimeOf({ cron, timeZone }: Calendar, after: number): number {
  const expression = cached(expressions, cron, parse);
  const zone = cached(zones, timeZone, zoneNamed);
  let reading = after + offsetAt(zone, after);
  // Once the clocks have gone back, this passes over the readings that they have shown before.
  for (;;) {
    const match = expression?.nextRun(new Date(reading));
    if (!match) throw refusal(cron, "cron never matches: choose a day that its month has");
    reading = match.getTime();
    const at = firstReaching(zone, reading);
    if (at > after) return at;
  }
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

/** Parses an expression. Returns `null` if it never matches, which takes milliseconds to find out. */
function parse(cron: string): Cron | null {
  const wanted =
    "cron must have five fields: minute (0-59), hour (0-23), day (1-31), month (1-12) and " +
    'weekday (0-7 or SUN-SAT), such as "0 9 * * MON-FRI" or "*/15 * * * *"';
  // Croner would take a text with a colon for a single date.
  if (cron.includes(":")) throw refusal(cron, wanted);
  try {
    const expression = new Cron(cron, { mode: "5-part", utcOffset: 0 });
    return expression.nextRun(new Date(0)) === null ? null : expression;
  } catch {
    throw refusal(cron, wanted);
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

/** Returns what `create` makes of a text. A full cache drops its oldest entry. */
function cached<T>(cache: Map<string, T>, text: string, create: (text: string) => T): T {
  const known = cache.get(text);
  if (known !== undefined) return known;
  const created = create(text);
  if (cache.size >= cachedMax) cache.delete(cache.keys().next().value!);
  cache.set(text, created);
  return created;
}

function refusal(given: string, problem: string): DataError {
  return new DataError("invalid_argument", `a timer (got ${shown(given)})`, problem);
}
