/** Validates the arguments of a table's `range` and `count`, and turns them into encoded bounds. */
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import { typeOf } from "../../model/shown.ts";
import { encodeRowKey, tableRefusal } from "./row-key.ts";
import type { TableNode } from "./table-node.ts";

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

const conditionNames = ["gt", "gte", "lt", "lte", "prefix"] as const;
const rangeNames = [...conditionNames, "descending", "limit"];

/** Sorts after every encoded key, and after everything that can follow a prefix of one. */
const highest = "\uffff";

/** The encoded array keys whose first item has a given type. */
const arraysBeginningWith = {
  number: { from: "[-", to: "[S" },
  string: { from: "[S", to: highest },
} as const;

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
  if (typeof descending !== "boolean")
    throw tableRefusal(place, "descending must be true or false");
  if (typeof limit !== "number" || !Number.isInteger(limit) || limit < 0 || limit > rangeRowsMax) {
    const rule = `limit must be a whole number from 0 to ${rangeRowsMax.toLocaleString("en-US")}`;
    throw tableRefusal(place, `${rule}; to read on, pass the last row's key as gt or lt`);
  }
  const { from, to } = boundsOf(options, place);
  return { from, to, descending, limit };
}

/**
 * Refuses `{ gte: time }` on a table whose keys are all like `[time, id]`. Scalars sort before
 * arrays, so the condition would match every row or none.
 * @param conditions the argument of `range` or `count`, which has been parsed without error
 * @throws DataError `invalid_argument`
 */
export function checkBoundTypes(
  table: TableNode,
  conditions: object | undefined,
  place: string,
): void {
  if (conditions === undefined || table.size === 0) return;
  for (const name of conditionNames) {
    const type = typeof (conditions as Options)[name];
    if (type !== "number" && type !== "string") continue;
    const { from, to } = arraysBeginningWith[type];
    if (table.rank(from) > 0 || table.rank(to) < table.size) continue;
    const advice = `write { ${name}: [value] }`;
    throw tableRefusal(place, `the row keys are arrays, so ${name} must be one too; ${advice}`);
  }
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

function boundsOf(options: Options, place: string): Bounds {
  if (typeof options["prefix"] === "number")
    throw tableRefusal(place, "prefix must be a string, or an array such as [number]");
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
