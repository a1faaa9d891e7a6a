import { UsageError } from "./usage-error.ts";

const unitsMs: Readonly<Record<string, number>> = {
  ms: 1,
  s: 1_000,
  m: 60_000,
  min: 60_000,
  h: 3_600_000,
  d: 86_400_000,
};

/**
 * Parses a duration such as `30s`, `5m` or `1.5h` into milliseconds.
 * @throws UsageError for anything else, including a number without a unit
 */
export function durationOf(flag: string, text: string): number {
  const [, count, unit = ""] = /^(\d+(?:\.\d+)?) ?(ms|s|min|m|h|d)$/.exec(text.trim()) ?? [];
  const ms = Math.round(Number(count) * (unitsMs[unit] ?? NaN));
  if (ms >= 1) return ms;
  throw new UsageError(`${flag} takes a time with its unit, such as 30s, 5m or 1h; got '${text}'`);
}
