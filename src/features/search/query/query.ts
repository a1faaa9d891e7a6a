/** Parses a caller's search request and validates it against the function's index. */
import { didYouMean, quote } from "../../../definition/checks/known-names.ts";
import {
  boolean,
  checkOptions,
  integer,
  invalid,
  isRecord,
} from "../../../definition/checks/options.ts";
import { shown } from "../../../model/shown.ts";
import { conditionsOf, isIndexValue, isMet, text, type Condition } from "./conditions.ts";
import { compareTexts, compareValues, type Compare } from "./order.ts";
import { isCut, sortValue, type Row } from "./row.ts";

interface Filter {
  /** The conditions as they were given. */
  readonly where: unknown;
  /** Only keys that start with this prefix match. */
  readonly prefix: string;
  readonly conditions: readonly Condition[];
  /** The names of the values that are compared, grouped by or added up. A match must have them. */
  readonly needs: readonly string[];
  /** Those of `needs` for which the start of a long text is not enough. */
  readonly needsWhole: readonly string[];
  /** Whether the search may leave out keys and partitions, instead of failing. */
  readonly partial: boolean;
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
  /** How many matches to skip behind `after`. */
  readonly offset: number;
  /** Whether to count all matches, whatever `after`, `offset` and `limit` are. */
  readonly count: boolean;
  /** Whether a match needs only the value that it is sorted by. */
  readonly brief: boolean;
  readonly limit: number;
}

export interface TotalQuery extends Filter {
  readonly type: "total";
  readonly by: string | undefined;
  readonly sum: string | undefined;
}

export type Query = KeysQuery | FindQuery | TotalQuery;

const flag = { ...boolean, default: false };
const shared = {
  prefix: { ...text, default: "" },
  partial: flag,
  timeoutMs: undefined,
  signal: undefined,
};
const limit = { ...integer(1), default: Number.MAX_SAFE_INTEGER };
const keysRules = { ...shared, after: { ...text, default: "" }, limit };
const findRules = {
  ...shared,
  order: text,
  descending: flag,
  after: undefined,
  limit,
  offset: { ...integer(0), default: 0 },
  count: flag,
  brief: flag,
};
const totalRules = { ...shared, where: undefined, by: text, sum: text };

/**
 * Validates and parses a search.
 * @param input an untrusted `SearchInput`
 * @param names the names of the function's indexed values
 * @param wordNames those of the names whose values hold words
 * @throws LatticeError `invalid_argument`
 */
export function parseQuery(
  input: unknown,
  functionName: string,
  names: readonly string[],
  wordNames: readonly string[] = [],
): Query {
  const { type, where, options } = isRecord(input) ? input : { type: undefined };
  if (type === "keys") {
    return {
      type,
      where: {},
      conditions: [],
      needs: [],
      needsWhole: [],
      ...checkOptions(type, options, keysRules, "name, { prefix }"),
    };
  }
  if (type !== "find" && type !== "total") throw invalid("search", `there is no ${shown(type)}`);
  if (names.length === 0) throw invalid(type, `${functionName} has no index: declare one`);
  const index = { functionName, names };
  if (isRecord(where)) checkNames(type, Object.keys(where), index);
  const conditions = conditionsOf(type, where, wordNames);
  const query = (type === "find" ? findOf : totalOf)(where, conditions, options);
  const used = query.type === "find" ? [query.order] : [query.by, query.sum];
  checkNames(type, used, index);
  const misused = wordNames.find((name) => used.includes(name));
  if (misused === undefined) return query;
  throw invalid(type, `${misused} holds words, which cannot be sorted, grouped or added up`);
}

function checkNames(
  type: string,
  used: readonly (string | undefined)[],
  { functionName, names }: { readonly functionName: string; readonly names: readonly string[] },
): void {
  const unknown = used.find((name) => name !== undefined && !names.includes(name));
  if (unknown === undefined) return;
  const what = `the index of ${functionName} has no ${quote(unknown)}${didYouMean(unknown, names)}`;
  throw invalid(type, `${what}; it has ${names.join(", ")}`);
}

/** Whether a row is known to match. One with a long text may match too (`left-out.ts`). */
export function matches({ prefix, conditions, needs, needsWhole }: Filter, row: Row): boolean {
  const { key, unindexed } = row;
  if (unindexed?.some((name) => (isCut(row, name) ? needsWhole : needs).includes(name)))
    return false;
  for (const condition of conditions) if (!isMet(condition, row)) return false;
  return key.startsWith(prefix);
}

/** Returns a comparator that sorts rows by the named value, if any, and then by key. */
function rowOrder(name: string | undefined): Compare<Row> {
  if (name === undefined) return (a, b) => compareTexts(a.key, b.key);
  return (a, b) =>
    compareValues(sortValue(a, name), sortValue(b, name)) || compareTexts(a.key, b.key);
}

function findOf(where: unknown, conditions: readonly Condition[], options: unknown): FindQuery {
  const checked = checkOptions("find", options, findRules, "name, where, { limit }");
  const { after } = options as { readonly after?: unknown };
  if (after !== undefined && !isRow(after, checked.order)) {
    throw invalid("find", `after must be a match of the same search, got ${shown(after)}`);
  }
  const rising = rowOrder(checked.order);
  const compare: Compare<Row> = checked.descending ? (a, b) => rising(b, a) : rising;
  const needs = [...new Set(conditions.map(({ name }) => name))];
  const needsWhole = wholeTextsOf(conditions);
  return { type: "find", where, conditions, needs, needsWhole, ...checked, compare, after };
}

function wholeTextsOf(conditions: readonly Condition[]): string[] {
  return conditions.filter(({ needsWholeText }) => needsWholeText).map(({ name }) => name);
}

function isRow(value: unknown, order: string | undefined): value is Row {
  if (!isRecord(value) || typeof value["key"] !== "string") return false;
  return (
    order === undefined ||
    (isRecord(value["values"]) && [value["values"][order]].flat().every(isIndexValue))
  );
}

function totalOf(where: unknown, conditions: readonly Condition[], options: unknown): TotalQuery {
  const checked = checkOptions("total", options, totalRules, "name, { by, sum }");
  const used = [checked.by, checked.sum, ...conditions.map(({ name }) => name)];
  const needs = [...new Set(used)].filter((name) => name !== undefined);
  const needsWhole = [...wholeTextsOf(conditions), ...(checked.by ? [checked.by] : [])];
  return { type: "total", where, conditions, needs, needsWhole, ...checked };
}
