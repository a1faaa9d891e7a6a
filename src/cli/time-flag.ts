/** Reads times as people type them, and as commands, logs and the console print them. */
import { isoTime, parseIsoTime } from "../platform/iso-time.ts";
import { parseDuration } from "./duration.ts";
import { timeText } from "./time-text.ts";
import { UsageError } from "./usage-error.ts";

const dayMs = 86_400_000;
const usualExamples = '"10m ago", "2026-12-28 11:15" (local) or 2026-12-28T10:15Z';

/**
 * Reads the time that a flag was given, in milliseconds since the epoch. Without a zone, it is local.
 * @param examples what the error suggests if the text is no time
 * @throws UsageError if the text is no time, or could mean several
 */
export function timeOfFlag(flag: string, given: string, examples = usualExamples): number {
  const text = given.trim().replace(/\s+/g, " ").toLowerCase();
  const time = relativeTime(text) ?? epochTime(text) ?? calendarTime(flag, text);
  if (time !== undefined) return time;
  throw new UsageError(
    `${flag} takes a time: write ${completed(text) ?? examples}; got '${given}'`,
  );
}

/** Suggests a time for a day or a duration, neither of which names a moment. */
function completed(text: string): string | undefined {
  if (/^(\d{4}-\d\d-\d\d|today|yesterday)$/.test(text)) return `"${text} 00:00" for its start`;
  return parseDuration(text) === undefined ? undefined : `"${text} ago"`;
}

function relativeTime(text: string): number | undefined {
  if (text === "now") return Date.now();
  const ms = parseDuration(/^(.+) ago$/.exec(text)?.[1] ?? "");
  return ms === undefined || ms > Date.now() ? undefined : Date.now() - ms;
}

/** Reads milliseconds, or seconds that are past: `2026122810` is more likely a date with an hour. */
function epochTime(text: string): number | undefined {
  if (/^\d{13}(\.\d+)?$/.test(text)) return Math.floor(Number(text));
  const ms = Math.round(Number(text) * 1_000);
  return /^\d{10}(\.\d+)?$/.test(text) && ms <= Date.now() ? ms : undefined;
}

function calendarTime(flag: string, text: string): number | undefined {
  const padded = text.replace(/(?<=^| )\d:/, "0$&");
  const [, day, clock] = /^(?:(today|yesterday) )?(\d\d:[\d:.]+)$/.exec(padded) ?? [];
  if (clock === undefined) return parseIsoTime(padded) ?? localTime(flag, padded);
  const today = Date.parse(timeText(Date.now()).slice(0, 10));
  const date = isoTime(day === "yesterday" ? today - dayMs : today).slice(0, 10);
  const time = localTime(flag, `${date} ${clock}`);
  if (time === undefined || day !== undefined || time <= Date.now()) return time;
  const choices = `"yesterday ${clock}" or "today ${clock}"`;
  throw new UsageError(`${flag}: it is not yet ${clock} on this machine; write ${choices}`);
}

/** Reads a date and time in this machine's zone, whose clocks may skip or repeat an hour. */
function localTime(flag: string, text: string): number | undefined {
  const asUtc = parseIsoTime(`${text}Z`);
  if (asUtc === undefined) return undefined;
  const offsets = [...new Set([offsetMsAt(asUtc - dayMs), offsetMsAt(asUtc + dayMs)])];
  const fitting = offsets.filter((offsetMs) => offsetMsAt(asUtc - offsetMs) === offsetMs);
  if (fitting.length === 1) return asUtc - fitting[0]!;
  const local = isoTime(asUtc).replace(/(\.000)?Z/, "");
  const [before, after] = offsets.map((offsetMs) => local + offsetText(offsetMs));
  throw new UsageError(
    `${flag}: the clocks ${fitting.length === 0 ? "skip" : "repeat"} ${local} in this time zone; ` +
      `write ${before!} (before they change) or ${after!} (after)`,
  );
}

/** How far local clocks are ahead of UTC at a moment. */
function offsetMsAt(time: number): number {
  return -new Date(time).getTimezoneOffset() * 60_000;
}

function offsetText(offsetMs: number): string {
  return (offsetMs < 0 ? "-" : "+") + isoTime(Math.abs(offsetMs)).slice(11, 16);
}
