/** Parses a caller's search request and validates it against the function's index. */
import { didYouMean, quote } from "../../../definition/checks/known-names.ts";
import {
  boolean,
  checkOptions,
  integer,
  invalid,
  isRecord,
} from "../../../definition/checks/options.ts";
import type { IndexValue, Match } from "../../../definition/search.ts";
import { shown } from "../../../model/shown.ts";
import {
  expectedOfRange,
  expectedOfSum,
  expectedOfValue,
  type ExpectedType,
} from "./expected-types.ts";
import {
  compareTexts,
  compareToPrefix,
  compareTypes,
  compareValues,
  type Compare,
} from "./order.ts";

/** A key with its indexed values. */
export type Row = Match<Readonly<Record<string, IndexValue>>>;

export interface Condition {
  readonly name: string;
  /** The value that the condition requires, or `undefined` for a range. */
  readonly equals: IndexValue | undefined;
  /**
   * Returns 0 if a value meets the condition, a negative number if it sorts before all matches, and
   * otherwise a positive one.
   */
  readonly place: (value: IndexValue) => number;
  readonly expected: readonly ExpectedType[];
}

export interface Filter {
  /** Only keys that start with this prefix match. */
  readonly prefix: string;
  readonly conditions: readonly Condition[];
  /** The names of the values that are compared, grouped by or added up. A match must have them. */
  readonly needs: readonly string[];
}

export interface KeysQuery extends Filter {
  readonly type: "keys";
  readonly after: string;
  readonly limit: number;
}

export interface FindQuery extends Filter {
  readonly type: "find";
  readonly order: string | undefined;
  readonly descending: boolean;
  readonly compare: Compare<Row>;
  readonly after: Row | undefined;
  readonly limit: number;
}

export interface TotalQuery extends Filter {
  readonly type: "total";
  /** The query's cache key, which is equal for equal queries. */
  readonly id: string;
  readonly by: string | undefined;
  readonly sum: string | undefined;
  readonly partial: boolean;
}

export type Query = KeysQuery | FindQuery | TotalQuery;

const text = {
  wanted: "a string",
  accepts: (value: unknown): value is string => typeof value === "string",
};
const shared = { prefix: { ...text, default: "" }, timeoutMs: undefined, signal: undefined };
const limit = { ...integer(1), default: Number.MAX_SAFE_INTEGER };
const flag = { ...boolean, default: false };
const keysRules = { ...shared, after: { ...text, default: "" }, limit };
const findRules = { ...shared, order: text, descending: flag, after: undefined, limit };
const totalRules = { ...shared, where: undefined, by: text, sum: text, partial: flag };

/**
 * Validates and parses a search.
 * @param input an untrusted `SearchInput`
 * @param names the names of the function's indexed values
 * @throws LatticeError `invalid_argument`
 */
export function parseQuery(input: unknown, functionName: string, names: readonly string[]): Query {
  const { type, where, options } = isRecord(input) ? input : { type: undefined };
  if (type === "keys") {
    return {
      type,
      conditions: [],
      needs: [],
      ...checkOptions(type, options, keysRules, "name, { prefix }"),
    };
  }
  if (type !== "find" && type !== "total") throw invalid("search", `there is no ${shown(type)}`);
  if (names.length === 0) throw invalid(type, `${functionName} has no index: declare one`);
  const query = type === "find" ? findOf(where, options) : totalOf(where, options);
  const used = query.type === "find" ? [query.order, ...query.needs] : query.needs;
  const unknown = used.find((name) => name !== undefined && !names.includes(name));
  if (unknown === undefined) return query;
  const what = `the index of ${functionName} has no ${quote(unknown)}${didYouMean(unknown, names)}`;
  throw invalid(type, `${what}; it has ${names.join(", ")}`);
}

/** Returns the types that a search expects its indexed values to have. */
export function expectedTypesOf(query: Query): readonly ExpectedType[] {
  const sum = query.type === "total" && query.sum !== undefined ? [expectedOfSum(query.sum)] : [];
  return [...query.conditions.flatMap(({ expected }) => expected), ...sum];
}

export function matches({ prefix, conditions, needs }: Filter, row: Row): boolean {
  const { key, values, unindexed } = row;
  if (unindexed?.some((name) => needs.includes(name))) return false;
  for (const { name, place } of conditions) if (place(valueIn(values, name)) !== 0) return false;
  return key.startsWith(prefix);
}

export function valueIn(values: Row["values"], name: string): IndexValue {
  return values[name] ?? null;
}

/** Returns a comparator that sorts rows by the named value, if any, and then by key. */
export function rowOrder(name: string | undefined): Compare<Row> {
  if (name === undefined) return (a, b) => compareTexts(a.key, b.key);
  return (a, b) =>
    compareValues(valueIn(a.values, name), valueIn(b.values, name)) || compareTexts(a.key, b.key);
}

function isIndexValue(value: unknown): value is IndexValue {
  const type = typeof value;
  return value === null || type === "string" || type === "boolean" || Number.isFinite(value);
}

function findOf(where: unknown, options: unknown): FindQuery {
  const checked = checkOptions("find", options, findRules, "name, where, { limit }");
  const { after } = options as { readonly after?: unknown };
  if (after !== undefined && !isRow(after, checked.order)) {
    throw invalid("find", `after must be a match of the same search, got ${shown(after)}`);
  }
  const rising = rowOrder(checked.order);
  const compare: Compare<Row> = checked.descending ? (a, b) => rising(b, a) : rising;
  const conditions = conditionsOf("find", where);
  const needs = conditions.map(({ name }) => name);
  return { type: "find", conditions, needs, ...checked, compare, after };
}

function isRow(value: unknown, order: string | undefined): value is Row {
  if (!isRecord(value) || typeof value["key"] !== "string") return false;
  return order === undefined || (isRecord(value["values"]) && isIndexValue(value["values"][order]));
}

function totalOf(where: unknown, options: unknown): TotalQuery {
  const checked = checkOptions("total", options, totalRules, "name, { by, sum }");
  const id = JSON.stringify([where, checked.prefix, checked.by, checked.sum]);
  const conditions = conditionsOf("total", where);
  const used = [checked.by, checked.sum, ...conditions.map(({ name }) => name)];
  const needs = used.filter((name) => name !== undefined);
  return { type: "total", id, conditions, needs, ...checked };
}

function conditionsOf(verb: string, where: unknown): readonly Condition[] {
  if (!isRecord(where)) throw invalid(verb, `conditions must be an object, got ${shown(where)}`);
  return Object.entries(where).map(([name, wanted]) => {
    if (isIndexValue(wanted)) {
      const expected = expectedOfValue(name, wanted);
      return { name, equals: wanted, place: (value) => compareValues(value, wanted), expected };
    }
    if (isRecord(wanted)) {
      const place = rangeOf(`${verb}: ${name}`, wanted);
      const expected = expectedOfRange(name, Object.values(wanted)[0]);
      return { name, equals: undefined, place, expected };
    }
    throw invalid(verb, `${name} must be a value or a range like { gte: 1 }, got ${shown(wanted)}`);
  });
}

const end = {
  wanted: "a number or a string",
  accepts: (value: unknown): value is number | string =>
    typeof value === "number" || typeof value === "string",
};
const rangeRules = { gt: end, gte: end, lt: end, lte: end, prefix: text };

/** Parses a range condition. A range matches only values of the same type as its bounds. */
function rangeOf(where: string, range: object): Condition["place"] {
  const { gt, gte, lt, lte, prefix } = checkOptions(where, range, rangeRules, "{ gte }");
  const [one, ...others] = [gt, gte, lt, lte, prefix].filter((given) => given !== undefined);
  if (one === undefined) return () => 0;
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
