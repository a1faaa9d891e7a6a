/**
 * Keys as lines of JSON, which people read and change:
 *
 *     {"function":"cart","key":"alice","state":{"items":{"tea":2}},"changedAt":"2026-12-24T17:40:48.123Z"}
 */
import { checkJsonNumbers } from "../../../codec/json-numbers.ts";
import { valueFromJson, valueToJson } from "../../../codec/value-json.ts";
import { isRecord } from "../../../definition/checks/options.ts";
import { LatticeError } from "../../../model/error.ts";
import { shown } from "../../../model/shown.ts";
import { containerBounds } from "../../../model/value-check.ts";
import type { Value } from "../../../model/value.ts";
import type { AnyEntry, ImageEntry, LazyEntry, StateEntry } from "../state-entry.ts";
import { isoTime, parseIsoTime } from "../../../platform/iso-time.ts";

/** The `expiresAt` of a key that never expires, regardless of its function's `ttlMs`. */
const never = "never";

export function lineOf(entry: AnyEntry): string {
  if ("image" in entry) return JSON.stringify(valueToJson(entry as unknown as Value));
  const { state, rows, timers, expiresAt, changedAt = 0 } = entry;
  return JSON.stringify({
    function: entry.function,
    key: entry.key,
    version: entry.version,
    state: valueToJson(state),
    claims: entry.claims,
    timers: timers?.map(({ input, ...timer }) => ({
      ...timer,
      at: isoTime(timer.at),
      ...(input === undefined ? {} : { input: valueToJson(input) }),
    })),
    ...(expiresAt === undefined
      ? {}
      : { expiresAt: expiresAt === Infinity ? never : isoTime(expiresAt) }),
    changedAt: isoTime(changedAt),
    rows: rows && rowsToJson(rows),
  });
}

function rowsToJson(rows: NonNullable<LazyEntry["rows"]>): object {
  return Object.fromEntries(
    Object.entries(rows).map(([name, table]) => [name, valueToJson([...table])]),
  );
}

/**
 * Parses one line of an export or a backup.
 * @throws LatticeError `invalid_argument` that says what is wrong
 */
export function entryOf(line: string): AnyEntry {
  const json = parsedJson(line);
  if (Array.isArray(json)) throw invalid("it is a list: write each key on a line of its own");
  if (!isRecord(json)) throw invalid(`it must be an object, got ${shown(json)}`);
  if (json["image"] !== undefined) return imageFrom(json);
  checkJsonNumbers(line);
  const { rows = null, ...rest } = json;
  if (rows === null) return stateFrom(rest);
  return { ...stateFrom({ state: {}, ...rest }), rows: rowsFromJson(rows) };
}

/** Converts each table by itself, as `rowsToJson` does, because one may be named `$bytes`. */
function rowsFromJson(rows: unknown): NonNullable<StateEntry["rows"]> {
  if (!isRecord(rows)) throw invalid("rows: it must be an object with the rows of each table");
  const tables = Object.entries(rows).map(
    ([name, table]) => [name, valueFromJson(table, `rows.${name}`, containerBounds)] as const,
  );
  return Object.fromEntries(tables) as NonNullable<StateEntry["rows"]>;
}

/** @throws LatticeError `invalid_argument` if the text is not JSON */
export function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch (cause) {
    throw invalid(`it is not valid JSON: ${(cause as Error).message}`, cause);
  }
}

function stateFrom(json: Readonly<Record<string, unknown>>): StateEntry {
  const { state } = json;
  if (!isRecord(state)) throw invalid(`state must be an object, got ${shown(state)}`);
  // Some programs write null for a missing field.
  const { version = null, timers = null, expiresAt = null, changedAt = null, ...entry } = json;
  return {
    ...(entry as unknown as StateEntry),
    state: valueFromJson(state, "state", containerBounds) as StateEntry["state"],
    ...(version === null ? {} : { version: version as number }),
    ...(timers === null ? {} : { timers: timersOf(timers) }),
    ...(expiresAt === null ? {} : { expiresAt: expiryOf(expiresAt) }),
    ...(changedAt === null ? {} : { changedAt: timeOf("changedAt", changedAt) }),
  };
}

function expiryOf(value: unknown): number {
  return value === never ? Infinity : timeOf("expiresAt", value);
}

function imageFrom(json: object): ImageEntry {
  const entry = valueFromJson(json, "it") as unknown as ImageEntry;
  if (entry.image instanceof Uint8Array) return entry;
  throw invalid(`image must be bytes in base64, got ${shown(entry.image)}`);
}

function timersOf(timers: unknown): NonNullable<StateEntry["timers"]> {
  if (!Array.isArray(timers) || !timers.every(isRecord))
    throw invalid("timers must be a list of objects");
  return timers.map(({ at, input, ...timer }) => ({
    ...(timer as unknown as NonNullable<StateEntry["timers"]>[number]),
    at: timeOf("at of a timer", at),
    ...(input === undefined
      ? {}
      : { input: valueFromJson(input, "input of a timer", containerBounds) }),
  }));
}

function timeOf(name: string, value: unknown): number {
  const time = typeof value === "string" ? parseIsoTime(value) : undefined;
  if (time !== undefined) return time;
  const example = "such as 2026-12-24T17:40:48.123Z or 2026-12-24 18:40 +01:00";
  throw invalid(`${name} must be a time with its time zone, ${example}, got ${shown(value)}`);
}

function invalid(what: string, cause?: unknown): LatticeError {
  return new LatticeError("invalid_argument", what, cause === undefined ? {} : { cause });
}
