import { parseIsoTime } from "../platform/iso-time.ts";
import { UsageError } from "./usage-error.ts";

/**
 * Parses an ISO time into milliseconds since the epoch.
 * @throws UsageError for anything else, including a time without a zone
 */
export function timeOfFlag(flag: string, text: string): number {
  const time = parseIsoTime(text);
  if (time !== undefined) return time;
  const examples = "2026-12-28T10:15Z (UTC) or 2026-12-28T11:15+01:00";
  throw new UsageError(`${flag} takes a time with its zone, such as ${examples}; got '${text}'`);
}
