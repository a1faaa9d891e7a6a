/** Tells where in a table the rows of a search can be, and how many each place holds. */
import type { IndexValue } from "../../../definition/search.ts";
import type { Column } from "./column.ts";
import { everything, only, startingWith, type Condition, type Interval } from "./conditions.ts";
import type { IndexTable } from "./index-table.ts";
import { compareValues } from "./order.ts";
import type { FindQuery, TotalQuery } from "./query.ts";
import { lengthOf, spanOf } from "./spans.ts";
import type { ValueType } from "./value-types.ts";
import type { Candidates } from "./view.ts";

/** The most intervals that are looked up without a pause. A longer list is scanned in steps. */
export const intervalsMax = 1_024;

/** The rows that may meet one condition, or the key prefix if `name` is `undefined`. */
export interface Source extends Candidates {
  readonly name: string | undefined;
  /** The value or prefix that each interval stands for, unless they are ranges or too many. */
  readonly values: readonly IndexValue[] | undefined;
  readonly size: number;
  /** Whether `size` is no guess, and each row meets the condition with its true value. */
  readonly isExact: boolean;
  /** Whether a row may be here several times, under different elements of an array. */
  readonly mayRepeat: boolean;
  /** The rows that a search may have to leave out because of this condition. */
  readonly suspects: readonly Candidates[];
  /** Whether some rows that may meet the condition are missing here: suspects, or those with long texts. */
  readonly hasGaps: boolean;
}

/** Returns at least one source, the smallest first. Each contains all matches. */
export function sourcesOf(table: IndexTable, query: FindQuery | TotalQuery): readonly Source[] {
  const order = query.type === "find" ? query.order : undefined;
  const sources = query.conditions.map((condition) => sourceOf(table, condition, order));
  if (query.prefix !== "" || sources.length === 0) sources.push(keysOf(table, query.prefix));
  return sources.sort((a, b) => a.size - b.size);
}

export function keysOf({ byKey: list }: IndexTable, prefix: string): Source {
  const intervals = [startingWith(prefix)];
  const size = lengthOf([spanOf(list, intervals[0])]);
  return {
    name: undefined,
    list,
    intervals,
    values: [prefix],
    size,
    isExact: true,
    mayRepeat: false,
    suspects: [],
    hasGaps: false,
  };
}

function sourceOf(table: IndexTable, condition: Condition, order: string | undefined): Source {
  const { name, values, intervals, needsWholeText } = condition;
  const column = table.columns.get(name)!;
  const { list, hasArrays } = column;
  const mayRepeat = hasArrays && values?.length !== 1;
  const suspects = suspectsIn(column, condition);
  const hasGaps = suspects.length > 0 || (needsWholeText === true && column.cut.size > 0);
  if (intervals.length > intervalsMax)
    return {
      name,
      list,
      intervals,
      values: undefined,
      size: values?.length ?? list.size,
      isExact: false,
      mayRepeat,
      suspects,
      hasGaps,
    };
  const orders = values && order !== undefined ? table.views.family(name, order).views : undefined;
  const size = intervals.reduce((sum, interval, at) => {
    const kept = orders?.get(values![at] ?? null);
    return sum + (kept?.isBuilt ? kept.content.list.size : lengthOf([spanOf(list, interval)]));
  }, 0);
  const isExact = !hasGaps && fitsIntervals(column, condition);
  return { name, list, intervals, values, size, isExact, mayRepeat, suspects, hasGaps };
}

/** Whether each row in a condition's intervals meets it. An array is listed under one element, even if another is excluded. */
function fitsIntervals({ hasArrays }: Column, { isLoose, excluded }: Condition): boolean {
  return isLoose !== true && !(hasArrays && excluded !== undefined);
}

const all = [everything];
const notNumbers = [between(false, -Infinity), between("")];
const lookalikeTypes: readonly ValueType[] = ["boolean", "number", "string"];

/** Returns the rows whose value is missing, or has another type than a condition that would fit it. */
function suspectsIn(column: Column, condition: Condition): readonly Candidates[] {
  const { list, failed } = column;
  const { lookalikes, excludedLookalikes, lookalikeRange } = condition;
  const suspects: Candidates[] = failed.size === 0 ? [] : [{ list: failed, intervals: all }];
  if (lookalikeRange && !isEmpty({ list, intervals: [lookalikeRange.interval] }))
    suspects.push({ list, intervals: [lookalikeRange.interval] });
  if (lookalikes === undefined && excludedLookalikes === undefined) return suspects;
  const listed = [...(lookalikes ?? []), ...(excludedLookalikes ?? [])];
  for (const type of lookalikeTypes) {
    const some = listed.filter((value) => typeof value === type);
    if (some.length === 0 || !column.holds(type)) continue;
    const candidates = { list, intervals: some.map(only) };
    if (!isEmpty(candidates)) suspects.push(candidates);
  }
  return suspects;
}

/** Returns the rows that `unusableValue` may object to, without visiting the others. */
export function suspectsOf(
  { columns }: IndexTable,
  query: FindQuery | TotalQuery,
  sources: readonly Source[],
): readonly Candidates[] {
  const suspects = sources.flatMap((source) => source.suspects);
  for (const name of query.type === "find" ? [query.order] : [query.by, query.sum]) {
    const list = name === undefined ? undefined : columns.get(name)!.failed;
    if (list !== undefined && list.size > 0) suspects.push({ list, intervals: all });
  }
  if (query.type === "total" && query.sum !== undefined) {
    const { list, hasArrays } = columns.get(query.sum)!;
    const candidates = { list, intervals: hasArrays ? all : notNumbers };
    if (!isEmpty(candidates)) suspects.push(candidates);
  }
  return narrowed(suspects, sources);
}

/** Returns the rows for which `isUndecided` may hold, without visiting the others. */
export function longTextsOf(
  { columns }: IndexTable,
  { needsWhole }: FindQuery | TotalQuery,
  sources: readonly Source[],
): readonly Candidates[] {
  const lists = needsWhole.map((name) => columns.get(name)!.cut).filter(({ size }) => size > 0);
  return narrowed(
    lists.map((list) => ({ list, intervals: all })),
    sources,
  );
}

/** Prefers the rows of a narrow condition, so that one customer's search does not visit the odd rows of all. */
function narrowed(odd: readonly Candidates[], sources: readonly Source[]): readonly Candidates[] {
  if (odd.length === 0) return odd;
  const narrowest = sources.find(({ hasGaps }) => !hasGaps);
  const size = odd.reduce((sum, each) => sum + sizeOf(each), 0);
  return narrowest !== undefined && narrowest.size < size ? [narrowest] : odd;
}

function sizeOf({ list, intervals }: Candidates): number {
  if (intervals.length > intervalsMax) return list.size;
  return lengthOf(intervals.map((interval) => spanOf(list, interval)));
}

function isEmpty(candidates: Candidates): boolean {
  return sizeOf(candidates) === 0;
}

/** The values that are at least `from`, and less than `to` if that is given. */
function between(from: IndexValue, to?: IndexValue): Interval {
  return (value) =>
    compareValues(value, from) < 0 ? -1 : Number(to !== undefined && compareValues(value, to) >= 0);
}
