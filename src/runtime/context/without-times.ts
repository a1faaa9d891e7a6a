/** Takes the times out of a call's input before the call is named by it, because each run reads another time. */
import type { Value } from "../../model/value.ts";

/** The times from 2017 to 2099, in seconds since the epoch. */
const seconds = { min: 1_500_000_000, max: 4_100_000_000 };
/** A date with a time in the form of ISO 8601, or such a number of seconds or of milliseconds. */
const timeInText =
  /\d{4}-\d\d-\d\dT\d\d:\d\d[\d:.]*|(?<!\d)(?:1[5-9]|[23]\d|40)\d{8}(?:\d{3})?(?!\d)/g;
const mark = "(time)";

function isTime(number: number): boolean {
  const isBetween = (one: number): boolean => one >= seconds.min && one < seconds.max;
  return isBetween(number) || isBetween(number / 1_000);
}

/** Returns the value with a mark for each time in it. A value without times is returned as it is. */
export function withoutTimes(value: Value): Value {
  if (typeof value === "number") return isTime(value) ? mark : value;
  if (typeof value === "string") return value.replace(timeInText, mark);
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) return value;
  const parts: readonly Value[] = Object.values(value);
  const timeless = parts.map(withoutTimes);
  if (timeless.every((part, at) => Object.is(part, parts[at]))) return value;
  if (Array.isArray(value)) return timeless;
  return Object.fromEntries(Object.keys(value).map((key, at) => [key, timeless[at]!]));
}
