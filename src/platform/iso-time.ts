/** Formats and parses ISO 8601 timestamps, such as `2026-12-24T17:40:48.123Z`. */

/** Matches a date and a time, separated by a space or `T`, followed by a UTC offset. */
const pattern =
  /^(\d{4})-(\d\d)-(\d\d)[T ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(?:Z|UTC|GMT|([+-])([01]\d|2[0-3])(?::?([0-5]\d))?)$/i;

/** The latest time that a `Date` can hold, in the year 275760. */
const timeMax = 8.64e15;

/** Formats milliseconds since the epoch as an ISO 8601 timestamp in UTC, at most that of `timeMax`. */
export function isoTime(time: number): string {
  return new Date(Math.min(time, timeMax)).toISOString();
}

/** Parses a timestamp to epoch milliseconds; `undefined` if it is invalid or has no time zone. */
export function parseIsoTime(text: string): number | undefined {
  const parts = pattern.exec(text.trim());
  if (parts === null) return parseDistantTime(text);
  const [, year, month, day, hour, minute, second = 0, fraction = "", ...zone] = parts;
  const local = Date.UTC(
    ...[Number(year), Number(month) - 1, Number(day)],
    ...[Number(hour), Number(minute), Number(second)],
  );
  // `Date.UTC` would roll February 31 over into March, and 24:30 into the next day.
  const isDay = new Date(local)
    .toISOString()
    .startsWith(`${String(year)}-${String(month)}-${String(day)}`);
  if (!isDay || Number(minute) > 59 || Number(second) > 60) return undefined;
  const [sign, hours = 0, minutes = 0] = zone;
  const aheadMs = (Number(hours) * 60 + Number(minutes)) * 60_000;
  const ms = Number(fraction.slice(0, 3).padEnd(3, "0"));
  return local + ms - (sign === "-" ? -aheadMs : aheadMs);
}

/** Parses what `isoTime` writes after the year 9999, such as `+010000-01-01T00:00:00.000Z`. */
function parseDistantTime(text: string): number | undefined {
  const time = Date.parse(text);
  return time > 0 && isoTime(time) === text ? time : undefined;
}

/** Parses the date in an HTTP header to epoch milliseconds; `undefined` if it is invalid. */
export function parseHttpDate(text: string): number | undefined {
  const time = Date.parse(text);
  return Number.isNaN(time) ? undefined : time;
}
