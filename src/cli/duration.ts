/** Reads durations as people type them, and as commands print them. */
import { UsageError } from "./usage-error.ts";

/** The units, largest first. Months and years are missing because their length varies. */
const units = [
  ["w|wks?|weeks?", 604_800_000],
  ["d|days?", 86_400_000],
  ["h|hrs?|hours?", 3_600_000],
  ["m|mins?|minutes?", 60_000],
  ["s|secs?|seconds?", 1_000],
  ["ms|msecs?|milliseconds?", 1],
] as const;

/** A comma may separate thousands of milliseconds. Before other units it could be a decimal comma. */
const count = String.raw`\d+(?:\.\d+)?|\.\d+|[1-9]\d{0,2}(?:,\d{3})+(?= ?ms)`;
const parts = units.map(([names]) => `(?:(${count}) ?(?:${names})(?:,? (?:and )?)?)?`);
const pattern = new RegExp(`^${parts.join("")}$`, "i");

/** Parses a duration such as `30s`, `1h30m` or `2 hours` into milliseconds, if it is one. */
export function parseDuration(given: string): number | undefined {
  const text = given.trim().replace(/\s+/g, " ");
  if (text === "0") return 0;
  const counts = pattern.exec(text)?.slice(1);
  // Many programs read `6M` as six months.
  if (counts === undefined || text === "" || /^[\d. ]+M$/.test(text)) return undefined;
  let ms = 0;
  for (const [index, [, unitMs]] of units.entries())
    ms += Number(counts[index]?.replaceAll(",", "") ?? 0) * unitMs;
  return ms <= Number.MAX_SAFE_INTEGER ? Math.round(ms) : undefined;
}

/**
 * Reads the duration that a flag was given, in milliseconds.
 * @throws UsageError for anything else, including a number without a unit
 */
export function durationOf(flag: string, text: string, msMin = 0): number {
  const ms = parseDuration(text);
  if (ms === undefined) {
    const forms = 'its unit (ms, s, m, h, d or w), such as 30s, 1h30m or "2 hours"';
    throw new UsageError(`${flag} takes a time with ${forms}; got '${text}'`);
  }
  if (ms < msMin) throw new UsageError(`${flag} must be at least ${msMin} ms; got '${text}'`);
  return ms;
}
