/** Validates the arguments of a table's `range` and `count`, and turns them into encoded bounds. */
import { didYouMean } from "../../definition/checks/known-names.ts";
import { DataError } from "../../model/data-error.ts";
import { typeOf } from "../../model/shown.ts";
import { encodeRowKey } from "./row-key.ts";

const rangeRowsDefault = 100;
export const rangeRowsMax = 10_000;

/** The encoded row keys with `from <= key < to`. `from` is never greater than `to`. */
export interface Bounds {
  readonly from: string;
  readonly to: string;
}

export interface Range extends Bounds {
  readonly descending: boolean;
  readonly limit: number;
}

type Options = Readonly<Record<string, unknown>>;

export const conditionNames = ["gt", "gte", "lt", "lte", "prefix"] as const;
const rangeNames = [...conditionNames, "descending", "limit"];

/** Sorts after every encoded key, and after everything that can follow a prefix of one. */
const highest = "\uffff";

/**
 * Parses the argument of `count`.
 * @param place names the table in errors
 * @throws DataError `invalid_argument`
 */
export function parseConditions(conditions: unknown, place: string): Bounds {
  return boundsOf(checkOptions(conditions, conditionNames, place), place);
}

/** Parses the argument of `range`, and fails like `parseConditions`. */
export function parseRange(range: unknown, place: string): Range {
  const options = checkOptions(range, rangeNames, place);
  const { descending = false, limit = rangeRowsDefault } = options;
  if (typeof descending !== "boolean") throw refusal(place, "descending must be true or false");
  if (typeof limit !== "number" || !Number.isInteger(limit) || limit < 0 || limit > rangeRowsMax) {
    const rule = `limit must be a whole number from 0 to ${rangeRowsMax.toLocaleString("en-US")}`;
    throw refusal(place, `${rule}; to read on, pass the last row's key as gt or lt`);
  }
  const { from, to } = boundsOf(options, place);
  return { from, to, descending, limit };
}

function checkOptions(options: unknown, known: readonly string[], place: string): Options {
  if (options === undefined) return {};
  if (Object.prototype.toString.call(options) !== "[object Object]")
    throw refusal(place, `conditions are an object such as { gte: key }, not ${typeOf(options)}`);
  const unknown = Object.keys(options as Options).find((name) => !known.includes(name));
  if (unknown === undefined) return options as Options;
  const problem = `unknown option${didYouMean(unknown, known)}; known: ${known.join(", ")}`;
  throw refusal(`${place}: ${unknown.slice(0, 64)}`, problem);
}

function boundsOf(options: Options, place: string): Bounds {
  if (typeof options["prefix"] === "number")
    throw refusal(place, "prefix must be a string, or an array such as [number]");
  let from = "";
  let to = highest;
  for (const name of conditionNames) {
    if (options[name] === undefined) continue;
    const bounds = boundsOfOne(name, encodeRowKey(options[name], `${place}: ${name}`));
    if (bounds.from > from) from = bounds.from;
    if (bounds.to < to) to = bounds.to;
  }
  return { from, to: to < from ? from : to };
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

function refusal(place: string, problem: string): DataError {
  return new DataError("invalid_argument", place, problem);
}
