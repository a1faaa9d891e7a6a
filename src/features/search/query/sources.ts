/** Tells where in a table the rows of a search can be, and how many each place holds. */
import type { IndexValue } from "../../../definition/search.ts";
import { everything, startingWith, type Condition, type Interval } from "./conditions.ts";
import type { IndexTable } from "./index-table.ts";
import { compareValues } from "./order.ts";
import type { FindQuery, TotalQuery } from "./query.ts";
import { lengthOf, spanOf } from "./spans.ts";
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
  };
}

function sourceOf(
  table: IndexTable,
  { name, values, intervals, isLoose = false }: Condition,
  order: string | undefined,
): Source {
  const { list, unindexed, hasArrays } = table.columns.get(name)!;
  const mayRepeat = hasArrays && values?.length !== 1;
  if (intervals.length > intervalsMax)
    return {
      name,
      list,
      intervals,
      values: undefined,
      size: values?.length ?? list.size,
      isExact: false,
      mayRepeat,
    };
  const orders = values && order !== undefined ? table.views.family(name, order).views : undefined;
  const size = intervals.reduce((sum, interval, at) => {
    const kept = orders?.get(values![at] ?? null);
    return sum + (kept?.isBuilt ? kept.content.list.size : lengthOf([spanOf(list, interval)]));
  }, 0);
  const isExact = !isLoose && (unindexed.size === 0 || isEmpty({ list: unindexed, intervals }));
  return { name, list, intervals, values, size, isExact, mayRepeat };
}

/** Strings that begin with a minus or a digit sort between these two. */
const numerals = [between("-", ":")];
const notNumbers = [between(false, -Infinity), between("")];

/** Returns the rows that `unusableValue` may object to, without visiting the others. */
export function suspectsOf(
  { columns }: IndexTable,
  query: FindQuery | TotalQuery,
): readonly Candidates[] {
  const all = [everything];
  const suspects = query.needs.map((name) => ({
    list: columns.get(name)!.unindexed,
    intervals: all,
  }));
  for (const { name, values, expected } of query.conditions) {
    if (values === undefined && expected[0]?.type === "number")
      suspects.push({ list: columns.get(name)!.list, intervals: numerals });
  }
  if (query.type === "total" && query.sum !== undefined) {
    const { list, hasArrays } = columns.get(query.sum)!;
    suspects.push({ list, intervals: hasArrays ? all : notNumbers });
  }
  return suspects.filter((candidates) => !isEmpty(candidates));
}

function isEmpty({ list, intervals }: Candidates): boolean {
  return lengthOf(intervals.map((interval) => spanOf(list, interval))) === 0;
}

/** The values that are at least `from`, and less than `to` if that is given. */
function between(from: IndexValue, to?: IndexValue): Interval {
  return (value) =>
    compareValues(value, from) < 0 ? -1 : Number(to !== undefined && compareValues(value, to) >= 0);
}
