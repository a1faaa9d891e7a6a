/** Parses the conditions of a search. */
import { checkOptions, invalid, isRecord } from "../../../definition/checks/options.ts";
import type { IndexValue, Range } from "../../../definition/search.ts";
import { shown } from "../../../model/shown.ts";
import { expectedOfRange, expectedOfValue, type ExpectedType } from "./expected-types.ts";
import { compareToPrefix, compareTypes, compareValues } from "./order.ts";

/** An interval of values: returns 0 within it, a negative number before it, a positive one after. */
export type Interval = (value: IndexValue) => number;

export interface Condition {
  readonly name: string;
  readonly meets: (value: IndexValue) => boolean;
  /** The distinct values that meet the condition, if it lists them. */
  readonly values: readonly IndexValue[] | undefined;
  /** The values that meet the condition, as intervals that do not overlap. */
  readonly intervals: readonly Interval[];
  readonly expected: readonly ExpectedType[];
}

export const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
};
const end = {
  wanted: "a number or a string",
  accepts: (value: unknown): value is number | string =>
    typeof value === "number" || typeof value === "string",
};
const list = {
  wanted: "an array of strings, numbers, booleans or nulls",
  accepts: (value: unknown): value is IndexValue[] =>
    Array.isArray(value) && value.every(isIndexValue),
};
const scalar = { wanted: "a string, a number, a boolean or null", accepts: isIndexValue };
const rules = { gt: end, gte: end, lt: end, lte: end, prefix: text, in: list, ne: scalar };

export const everything: Interval = () => 0;

export function only(wanted: IndexValue): Interval {
  return (value) => compareValues(value, wanted);
}

export function startingWith(prefix: string): Interval {
  return prefix === "" ? everything : (key) => compareToPrefix(key as string, prefix);
}

export function isIndexValue(value: unknown): value is IndexValue {
  const type = typeof value;
  return value === null || type === "string" || type === "boolean" || Number.isFinite(value);
}

export function conditionsOf(verb: string, where: unknown): readonly Condition[] {
  if (!isRecord(where)) throw invalid(verb, `conditions must be an object, got ${shown(where)}`);
  return Object.entries(where).map(([name, wanted]) => {
    if (isIndexValue(wanted)) return oneOf(name, [wanted]);
    if (isRecord(wanted)) return conditionOf(`${verb}: ${name}`, name, wanted);
    const forms = "a value or a range like { gte: 1 }, or a list like { in: [1, 2] }";
    throw invalid(verb, `${name} must be ${forms}, got ${shown(wanted)}`);
  });
}

function oneOf(name: string, listed: readonly IndexValue[]): Condition {
  const set = new Set(listed);
  const values = [...set];
  const [first] = values;
  // A list is taken for a mistake only if each of its values would be.
  const isAlike = (value: IndexValue): boolean =>
    typeof value === typeof first && expectedOfValue(name, value).length > 0;
  const expected = values.every(isAlike) ? expectedOfValue(name, first) : [];
  return { name, meets: (value) => set.has(value), values, intervals: values.map(only), expected };
}

function conditionOf(where: string, name: string, wanted: object): Condition {
  const { in: listed, ne, ...ends } = checkOptions(where, wanted, rules, "{ gte }");
  const range = rangeOf(where, ends);
  const meets = (value: IndexValue): boolean => value !== ne && range(value) === 0;
  if (listed !== undefined) return oneOf(name, listed.filter(meets));
  const bound = Object.values(ends).find((given) => given !== undefined);
  const expected = bound === undefined ? expectedOfValue(name, ne) : expectedOfRange(name, bound);
  const intervals = ne === undefined ? [range] : without(range, ne);
  return { name, meets, values: undefined, intervals, expected };
}

function without(range: Interval, gap: IndexValue): readonly Interval[] {
  return [
    (value) => (compareValues(value, gap) < 0 ? range(value) : 1),
    (value) => (compareValues(value, gap) > 0 ? range(value) : -1),
  ];
}

/** A range holds only values of the same type as its bounds. */
function rangeOf(where: string, { gt, gte, lt, lte, prefix }: Range<string | number>): Interval {
  const [one, ...others] = [gt, gte, lt, lte, prefix].filter((given) => given !== undefined);
  if (one === undefined) return everything;
  if (others.some((other) => typeof other !== typeof one)) {
    throw invalid(where, "the ends of a range must be all numbers, or all strings");
  }
  const isBefore = (value: IndexValue): boolean =>
    (gt !== undefined && compareValues(value, gt) <= 0) ||
    (gte !== undefined && compareValues(value, gte) < 0) ||
    (prefix !== undefined && compareValues(value, prefix) < 0);
  const isBehind = (value: IndexValue): boolean =>
    (lt !== undefined && compareValues(value, lt) >= 0) ||
    (lte !== undefined && compareValues(value, lte) > 0) ||
    (prefix !== undefined && compareToPrefix(value as string, prefix) > 0);
  return (value) => compareTypes(value, one) || (isBefore(value) ? -1 : Number(isBehind(value)));
}
