/** Validates the arguments of a table's `range` and `count`, and turns them into encoded bounds. */
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import { typeOf } from "../../model/shown.ts";
import { encodeBound, encodeRowKey, highest, tableRefusal } from "./row-key.ts";

const pageRowsDefault = 100;
export const rangeRowsMax = 10_000;

/** The encoded row keys with `from <= key < to`. `from` is never greater than `to`. */
export interface Bounds {
  readonly from: string;
  readonly to: string;
}

export interface Range extends Bounds {
  readonly descending: boolean;
  /** It may be `Infinity`. */
  readonly limit: number;
}

export interface PageRange extends Range {
  /** `""` for the first page. */
  readonly cursor: string;
}

type Options = Readonly<Record<string, unknown>>;

export const conditionNames = ["gt", "gte", "lt", "lte", "prefix"] as const;
const rangeNames = [...conditionNames, "descending", "limit"];

/**
 * Parses the argument of `count`.
 * @param place names the table in errors
 * @throws DataError `invalid_argument`
 */
export function parseConditions(conditions: unknown, place: string): Bounds {
  return boundsOf(checkOptions(conditions, conditionNames, place), place);
}

/** Parses the argument of `range`, and fails like `parseConditions`. */
export function parseRange(range: unknown, place: string, limitDefault = Infinity): Range {
  const options = checkOptions(range, rangeNames, place);
  const { descending = false, limit = limitDefault } = options;
  if (typeof descending !== "boolean")
    throw tableRefusal(place, "descending must be true or false");
  if (!isLimit(limit)) {
    const rule = `limit must be Infinity or a whole number from 0 to ${rangeRowsMax.toLocaleString("en-US")}`;
    throw tableRefusal(place, `${rule}; to read on, pass the last row's key as gt or lt`);
  }
  const { from, to } = boundsOf(options, place, descending ? "lt" : "gt");
  return { from, to, descending, limit };
}

/** Parses the argument of `page`, and fails like `parseConditions`. */
export function parsePage(page: unknown, place: string): PageRange {
  const { cursor, ...range } = checkOptions(page, [...rangeNames, "cursor"], place);
  if (cursor != null && typeof cursor !== "string")
    throw tableRefusal(place, `cursor must be a string, not ${typeOf(cursor)}`);
  if (range["limit"] === 0) throw tableRefusal(place, "the limit of a page must be at least 1");
  return { ...parseRange(range, place, pageRowsDefault), cursor: cursor ?? "" };
}

function isLimit(limit: unknown): limit is number {
  if (typeof limit !== "number") return false;
  return limit === Infinity || (Number.isInteger(limit) && limit >= 0 && limit <= rangeRowsMax);
}

function checkOptions(options: unknown, known: readonly string[], place: string): Options {
  if (options === undefined) return {};
  if (Object.prototype.toString.call(options) !== "[object Object]")
    throw tableRefusal(
      place,
      `conditions are an object such as { gte: key }, not ${typeOf(options)}`,
    );
  const unknown = Object.keys(options as Options).find((name) => !known.includes(name));
  if (unknown === undefined) return options as Options;
  const problem = `unknown option ${quote(unknown)}${didYouMean(unknown, known)}`;
  throw tableRefusal(place, `${problem}; known: ${known.join(", ")}`);
}

/**
 * Intersects the conditions.
 * @param cursor the one that may be `null`, for a first page. Another `null` may be a missing cutoff.
 */
function boundsOf(options: Options, place: string, cursor?: "gt" | "lt"): Bounds {
  if ("prefix" in options) checkPrefix(options["prefix"], place);
  let from = "";
  let to = highest;
  for (const name of conditionNames) {
    const bound = options[name];
    if (bound === undefined || (bound === null && name === cursor)) continue;
    if (bound === null) throw tableRefusal(place, `${name} is null; for no bound, pass undefined`);
    const encode = name === "prefix" ? encodeRowKey : encodeBound;
    const bounds = boundsOfOne(name, encode(bound, `${place}: ${name}`));
    if (bounds.from > from) from = bounds.from;
    if (bounds.to < to) to = bounds.to;
  }
  return { from, to: to < from ? from : to };
}

function checkPrefix(prefix: unknown, place: string): void {
  if (typeof prefix === "number")
    throw tableRefusal(place, "prefix must be a string, or an array such as [number]");
  if (prefix === undefined)
    throw tableRefusal(place, "prefix is undefined; to select every row, leave it out");
}

/** The bounds of one condition. The least string above `key` is `key` followed by U+0000. */
function boundsOfOne(name: (typeof conditionNames)[number], key: string): Bounds {
  switch (name) {
    case "gt":
      return { from: `${key}\0`, to: highest };
    case "gte":
      return { from: key, to: highest };
    case "lt":
      return { from: "", to: key };
    case "lte":
      return { from: "", to: `${key}\0` };
    case "prefix":
      return { from: key, to: key + highest };
  }
}
