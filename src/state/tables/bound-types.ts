/**
 * Finds bounds that have another type than the row keys. Numbers sort before strings, and strings
 * before arrays, so such a bound matches rows whatever its value is.
 */
import type { RowConditions, RowKey } from "../../definition/table.ts";
import { encodeRowKey, highest, isInfinite, tableRefusal } from "./row-key.ts";
import { conditionNames, type Bounds } from "./row-range.ts";
import type { TableNode } from "./table-node.ts";

/** The encodings of each type of key, or of an item in an array key. */
const types = {
  number: { name: "a number", from: "-", to: "S" },
  string: { name: "a string", from: "S", to: "[" },
  object: { name: "an array", from: "[", to: highest },
} as const;

/**
 * Refuses `{ gte: time }` on a table whose keys are all like `[time, id]`. Other mismatches only get
 * a warning, because a table may mix types on purpose.
 * @param conditions the argument of `range` or `count`, which was parsed into `selected`
 * @returns the warning, if any
 * @throws DataError `invalid_argument`
 */
export function checkBoundTypes(
  table: TableNode,
  conditions: RowConditions | undefined,
  selected: Bounds,
  place: string,
): string | undefined {
  if (conditions === undefined || table.size === 0) return undefined;
  let warning: string | undefined;
  for (const name of conditionNames) {
    const bound = conditions[name];
    if (bound == null || isInfinite(bound)) continue;
    const { from, to } = typeOfKey(bound);
    if (typeof bound !== "object" && countIn(table, `[${from}`, `[${to}`) === table.size) {
      const advice = `write { ${name}: [value] }`;
      throw tableRefusal(place, `the row keys are arrays, so ${name} must be one too; ${advice}`);
    }
    const mismatch = name === "prefix" ? undefined : mismatchOf(table, name, bound, selected);
    if (mismatch !== undefined)
      warning = `${place}: ${mismatch}, so it matches rows of another type whatever its value is; give it the type of the row keys`;
  }
  return warning;
}

/**
 * Describes a bound, or an item of it, that selects more rows of other types than there are rows of
 * its own. Counting keeps an odd row, such as one keyed "meta", from hiding the mistake.
 */
function mismatchOf(
  table: TableNode,
  name: "gt" | "gte" | "lt" | "lte",
  bound: RowKey,
  selected: Bounds,
): string | undefined {
  const items = typeof bound === "object" ? bound : [];
  for (const [index, part] of [bound, ...items].entries()) {
    if (isInfinite(part)) break;
    const prefix = index === 0 ? "" : encodeRowKey(items.slice(0, index - 1), name);
    const type = typeOfKey(part);
    const [from, to] = name.startsWith("lt")
      ? [prefix + types.number.from, prefix + type.from]
      : [prefix + type.to, prefix + highest];
    const otherCount = countIn(table, ...overlap({ from, to }, selected));
    if (otherCount === 0 || otherCount <= countIn(table, prefix + type.from, prefix + type.to))
      continue;
    // The key of a row is a cursor, with which pages pass from one type to the next.
    if (!items.some(isInfinite) && table.has(encodeRowKey(bound, name))) break;
    return `${index === 0 ? name : `item ${index} of ${name}`} is ${type.name}`;
  }
  return undefined;
}

function typeOfKey(key: RowKey): Bounds & { readonly name: string } {
  return types[typeof key as keyof typeof types];
}

function countIn(table: TableNode, from: string, to: string): number {
  return from < to ? table.rank(to) - table.rank(from) : 0;
}

function overlap(a: Bounds, b: Bounds): [from: string, to: string] {
  return [a.from > b.from ? a.from : b.from, a.to < b.to ? a.to : b.to];
}
