/**
 * Reads days and times in ISO 8601, and as PostgreSQL extends it: with seconds in the offset, years
 * before 1 and after 9999, and `infinity` (the manual of PostgreSQL, "Date/Time Output").
 */
import { quote } from "../../../definition/checks/known-names.ts";
import { parseIsoTime } from "../../../platform/iso-time.ts";
import { UsageError } from "../../usage-error.ts";
import { CellError, type CellRemark } from "./cell-remarks.ts";

/** Returns how many milliseconds a zone's clocks are ahead of UTC at a moment. */
export type Zone = (time: number) => number;

interface TimeOptions {
  readonly zone?: Zone | undefined;
  readonly warn?: ((remark: CellRemark) => void) | undefined;
}

const dayMs = 86_400_000;
/** The latest time that a `Date` holds. It stands for `infinity`, because stored numbers are finite. */
const timeMax = 8.64e15;

/**
 * Returns milliseconds since 1970. A day begins at midnight, which is that of UTC unless a zone is stated.
 * @throws CellError
 */
export function timeOf(text: string, { zone, warn }: TimeOptions): number {
  const written = writtenTimeIn(text);
  if (written === undefined)
    throw new CellError(
      text,
      "is not a time, such as 2026-12-24 18:40+01:00, or a day, such as 2026-12-24",
    );
  const { ms, type } = written;
  if (type === "moment") return ms;
  if (zone === undefined) {
    if (type === "day") return ms;
    const advice =
      "name it with --column NAME=time@UTC, or another, as in =time@Europe/Berlin or =time[]@Asia/Tokyo";
    throw new CellError(text, "has no zone", advice);
  }
  const offsets = [...new Set([zone(ms - dayMs), zone(ms + dayMs)])];
  const fitting = offsets.length === 1 ? offsets : offsets.filter((by) => zone(ms - by) === by);
  if (fitting.length === 1) return ms - fitting[0]!;
  const finding =
    "is skipped or repeated when the clocks change, and is read as the later moment, as in PostgreSQL";
  warn?.({ text, finding });
  return ms - Math.min(...offsets);
}

export function isTime(text: string): boolean {
  return writtenTimeIn(text) !== undefined;
}

/** @throws UsageError unless the name is `UTC` or that of a place */
export function zoneNamed(name: string): Zone {
  if (name.toUpperCase() === "UTC") return () => 0;
  const format = formatFor(name);
  if (format === undefined)
    throw new UsageError(`--column: ${quote(name)} is not a zone, such as UTC or Europe/Berlin`);
  return (time) => offsetMsOf(format.format(time).split("GMT")[1]!);
}

function formatFor(timeZone: string): Intl.DateTimeFormat | undefined {
  // Abbreviations are ambiguous: Intl takes BST for Bangladesh.
  if (!timeZone.includes("/")) return undefined;
  try {
    return new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" });
  } catch {
    return undefined;
  }
}

interface WrittenTime {
  /** Only a `moment` has a zone. The others are a day, and a day with the time on a clock. */
  readonly type: "moment" | "day" | "clock";
  /** Milliseconds since 1970, as if a missing zone were UTC. */
  readonly ms: number;
}

const pattern =
  /^(\d{4,6})(-\d\d-\d\d)(?:[T ](\d\d:\d\d(?::\d\d(?:[.,]\d+)?)?)(Z|[+-](?:[01]\d|2[0-3])(?::[0-5]\d){0,2})?)?( BC)?$/i;
/** The Gregorian calendar repeats after 400 years. */
const cycle = { years: 400, ms: 146_097 * dayMs };

function writtenTimeIn(text: string): WrittenTime | undefined {
  if (/^-?infinity$/i.test(text))
    return { type: "moment", ms: text.startsWith("-") ? -timeMax : timeMax };
  const parts = pattern.exec(text);
  if (parts === null) {
    const ms = parseIsoTime(text);
    return ms === undefined ? undefined : { type: "moment", ms };
  }
  const [, digits, day, clock, offset, era] = parts;
  const year = era === undefined ? Number(digits) : 1 - Number(digits);
  // `parseIsoTime` knows only years of four digits, so it gets one with the same calendar.
  const cycleCount = Math.floor((year - 2000) / cycle.years);
  const shifted = parseIsoTime(`${year - cycleCount * cycle.years}${day!}T${clock ?? "00:00"}Z`);
  if (shifted === undefined) return undefined;
  const ms = shifted + cycleCount * cycle.ms - offsetMsOf(offset ?? "");
  // A zone is asked about the days before and after.
  if (Math.abs(ms) > timeMax - dayMs) return undefined;
  if (offset !== undefined) return { type: "moment", ms };
  return { type: clock === undefined ? "day" : "clock", ms };
}

/** Reads an offset such as `+05:45` or `-03:30:52`. An empty one and `Z` are 0. */
function offsetMsOf(offset: string): number {
  const [hours = 0, minutes = 0, seconds = 0] = offset.slice(1).split(":").map(Number);
  return (offset.startsWith("-") ? -1_000 : 1_000) * ((hours * 60 + minutes) * 60 + seconds);
}
