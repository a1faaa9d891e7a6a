/** Parses the conditions of a search. */
import {
  checkOptions,
  invalid,
  isRecord,
  type Checked,
} from "../../../definition/checks/options.ts";
import type { IndexValue, Range } from "../../../definition/search.ts";
import { limits } from "../../../model/limits.ts";
import { shown } from "../../../model/shown.ts";
import { bisect } from "../../../model/bisect.ts";
import { withoutCase } from "./folding.ts";
import { compareToPrefix, compareTypes, compareValues } from "./order.ts";
import { isWordList, someElement, type Cell, type Row } from "./row.ts";
import { isNumeral, lookalikeOf, type BoundType } from "./value-types.ts";
import { termsOf, wordLimits, type Term } from "./words.ts";

/** An interval of values: returns 0 within it, a negative number before it, a positive one after. */
export type Interval = (value: IndexValue) => number;

/**
 * A demand on a value: one of its elements must meet it, and none may be excluded. `all` and `words` make
 * several for the same name.
 */
export interface Condition {
  readonly name: string;
  readonly meets: (value: IndexValue) => boolean;
  /** What `ne` and `notIn` list. */
  readonly excluded?: ReadonlySet<IndexValue> | undefined;
  /** The distinct values that meet the condition, if it lists them. */
  readonly values: readonly IndexValue[] | undefined;
  /** The values that may meet the condition, as intervals that do not overlap. */
  readonly intervals: readonly Interval[];
  /** Whether the intervals also hold values that do not meet the condition, so each must be tested. */
  readonly isLoose?: boolean;
  /** Whether the start of a long text, which is all that an index holds of it, cannot decide the condition. */
  readonly needsWholeText?: boolean;
  /** The type of the bounds, if the condition is a range. */
  readonly boundType?: BoundType | undefined;
  /** The values of another type that the condition would list, or exclude, if searches converted types. */
  readonly lookalikes?: ReadonlySet<IndexValue> | undefined;
  readonly excludedLookalikes?: ReadonlySet<IndexValue> | undefined;
  /** The same for a range, if its bounds have lookalikes. The interval holds all that meet it. */
  readonly lookalikeRange?: { readonly meets: Condition["meets"]; readonly interval: Interval };
  /** The typed word that the condition stands for, if the value holds words. */
  readonly term?: Term;
}

type Ends = Omit<Range<string | number>, "prefix"> & { readonly prefix?: string | undefined };

const { searchTermsMax, searchTextLengthMax } = wordLimits;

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
const rules = {
  gt: end,
  gte: end,
  lt: end,
  lte: end,
  prefix: text,
  in: list,
  ne: scalar,
  notIn: list,
  contains: text,
  all: list,
};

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

export function isMet(condition: Condition, { values }: Row): boolean {
  const { name, meets, intervals, term, excluded, excludedLookalikes } = condition;
  const cell = values[name];
  if (term === undefined)
    return someElement(cell, meets) && !hasAny(cell, excluded) && !hasAny(cell, excludedLookalikes);
  const words = isWordList(cell) ? cell.words : [];
  return intervals.some((interval) =>
    meets(words[bisect(words, (word) => interval(word) >= 0)] ?? null),
  );
}

/** Whether a row meets a condition, or would if one of them had the other's type. */
export function mayBeMet(condition: Condition, row: Row): boolean {
  const { name, meets, term, excluded, lookalikes, lookalikeRange } = condition;
  if (term !== undefined) return isMet(condition, row);
  const cell = row.values[name];
  if (hasAny(cell, excluded)) return false;
  if (someElement(cell, meets) || hasAny(cell, lookalikes)) return true;
  return lookalikeRange !== undefined && someElement(cell, lookalikeRange.meets);
}

function hasAny(cell: Cell | undefined, values: ReadonlySet<IndexValue> | undefined): boolean {
  return values !== undefined && someElement(cell, (value) => values.has(value));
}

/** @param wordNames the names of the indexed values that hold words */
export function conditionsOf(
  verb: string,
  where: unknown,
  wordNames: readonly string[],
): readonly Condition[] {
  if (!isRecord(where)) throw invalid(verb, `conditions must be an object, got ${shown(where)}`);
  return Object.entries(where).flatMap(([name, wanted]) => {
    if (wordNames.includes(name)) return wordConditions(verb, name, wanted);
    if (isIndexValue(wanted)) return oneOf(name, [wanted]);
    if (isRecord(wanted)) return partsOf(`${verb}: ${name}`, name, wanted);
    const forms =
      "a value or a range like { gte: 1 }, or a list like { in: [1, 2] } or { all: [1, 2] }";
    throw invalid(verb, `${name} must be ${forms}, got ${shown(wanted)}`);
  });
}

function wordConditions(verb: string, name: string, wanted: unknown): readonly Condition[] {
  const { words, ...others } = isRecord(wanted) ? wanted : { words: undefined };
  if (typeof words !== "string" || Object.keys(others).length > 0)
    throw invalid(verb, `${name} holds words, so its condition must be { words: "some text" }`);
  const terms = words.length > searchTextLengthMax ? undefined : termsOf(words);
  if (terms === undefined || terms.length > searchTermsMax) {
    const most = `${searchTermsMax} different words and ${searchTextLengthMax} characters`;
    throw invalid(verb, `${name} can be searched for at most ${most}: shorten the text`);
  }
  return terms.map((term) => {
    const intervals = term.map(({ text, isPrefix }) =>
      isPrefix ? rangeOf(verb, { prefix: text }) : only(text),
    );
    const meets = (value: IndexValue): boolean => intervals.some((each) => each(value) === 0);
    // Listed values would make the table keep a sorted view for each word that anyone types.
    return { name, meets, values: undefined, intervals, term };
  });
}

function partsOf(where: string, name: string, wanted: object): readonly Condition[] {
  if ("words" in wanted)
    throw invalid(where, `to search by words, index it as ${name}: words((state) => …)`);
  const { all, ...others } = checkOptions(where, wanted, rules, "{ gte }");
  if (all === undefined) return [conditionOf(where, name, others)];
  if (all.length > searchTermsMax)
    throw invalid(where, `all takes at most ${searchTermsMax} values, got ${all.length}`);
  const each = [...new Set(all)].map((value) => oneOf(name, [value]));
  return Object.keys(wanted).length === 1 ? each : [...each, conditionOf(where, name, others)];
}

function oneOf(name: string, listed: readonly IndexValue[]): Condition {
  const set = new Set(listed);
  const values = [...set];
  return {
    name,
    meets: (value) => set.has(value),
    values,
    intervals: values.map(only),
    needsWholeText: values.some(reachesCut),
    lookalikes: lookalikesOf(set),
  };
}

function lookalikesOf(values: ReadonlySet<IndexValue>): ReadonlySet<IndexValue> | undefined {
  let lookalikes: Set<IndexValue> | undefined;
  for (const value of values) {
    const other = lookalikeOf(value);
    if (other !== undefined && !values.has(other)) (lookalikes ??= new Set()).add(other);
  }
  return lookalikes;
}

/** Whether an operand is as long as the start of a long text, which may lack half of a surrogate pair. */
function reachesCut(operand: IndexValue | undefined): boolean {
  return typeof operand === "string" && operand.length >= limits.indexTextLengthMax - 1;
}

function conditionOf(
  where: string,
  name: string,
  { in: listed, ne, notIn = [], contains, ...given }: Omit<Checked<typeof rules>, "all">,
): Condition {
  const isLoose = contains !== undefined;
  // The empty prefix confines the range to strings.
  const ends = isLoose ? { ...given, prefix: given.prefix ?? "" } : given;
  const range = rangeOf(where, ends);
  const excluded = new Set(ne === undefined ? notIn : [ne, ...notIn]);
  const part = withoutCase(contains ?? "");
  const meets = (value: IndexValue): boolean =>
    !excluded.has(value) &&
    range(value) === 0 &&
    (!isLoose || withoutCase(value as string).includes(part));
  const exclusion = excluded.size > 0 && { excluded, excludedLookalikes: lookalikesOf(excluded) };
  const gaps = [...excluded].sort(compareValues);
  const bounds = Object.values(ends).filter((one) => one !== undefined);
  if (listed !== undefined) {
    const some = oneOf(name, listed.filter(meets));
    return { ...some, ...exclusion, needsWholeText: some.needsWholeText! || gaps.some(reachesCut) };
  }
  return {
    name,
    meets,
    ...exclusion,
    values: undefined,
    intervals: without(range, gaps),
    isLoose,
    needsWholeText: isLoose || gaps.some(reachesCut) || bounds.some(reachesCut),
    boundType: bounds.length === 0 ? undefined : (typeof bounds[0] as BoundType),
    ...lookalikeRangeOf(where, ends, meets),
  };
}

/** Strings that begin with a minus or a digit sort between these two. */
const numerals = rangeOf("", { gte: "-", lt: ":" });

function lookalikeRangeOf(
  where: string,
  ends: Ends,
  meets: Condition["meets"],
): Pick<Condition, "lookalikeRange"> {
  const bounds = Object.entries(ends).filter(([, bound]) => bound !== undefined);
  if (bounds.length === 0 || ends.prefix !== undefined) return {};
  if (typeof bounds[0]![1] === "number") {
    const asNumber = (value: IndexValue): boolean => isNumeral(value) && meets(Number(value));
    return { lookalikeRange: { meets: asNumber, interval: numerals } };
  }
  if (!bounds.every(([, bound]) => isNumeral(bound))) return {};
  const numbers = bounds.map(([end, bound]) => [end, Number(bound)] as const);
  const interval = rangeOf(where, Object.fromEntries(numbers));
  return { lookalikeRange: { meets: (value) => interval(value) === 0, interval } };
}

/** Cuts a range into the intervals before, between and behind some sorted values. */
function without(range: Interval, gaps: readonly IndexValue[]): readonly Interval[] {
  if (gaps.length === 0) return [range];
  return [undefined, ...gaps].map((low, at) => (value) => {
    if (low !== undefined && compareValues(value, low) <= 0) return -1;
    return at < gaps.length && compareValues(value, gaps[at]!) >= 0 ? 1 : range(value);
  });
}

/** A range holds only values of the same type as its bounds. */
function rangeOf(where: string, { gt, gte, lt, lte, prefix }: Ends): Interval {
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
