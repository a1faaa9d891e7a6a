/**
 * Refuses bounds that have another type than the row keys. Numbers sort before strings, and strings
 * before arrays, so such a bound selects all rows or none, whatever its value is.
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
 * A table may mix types on purpose, so this refuses only the bounds whose result would be decided by types.
 * @param conditions the argument of `range` or `count`, which was parsed into `selected`
 * @throws DataError `invalid_argument`
 */
export function checkBoundTypes(
  table: TableNode,
  conditions: RowConditions | undefined,
  selected: Bounds,
  place: string,
): void {
  if (conditions === undefined || table.size === 0) return;
  for (const name of conditionNames) {
    const bound = conditions[name];
    if (bound == null || isInfinite(bound)) continue;
    const { from, to } = typeOfKey(bound);
    if (typeof bound !== "object" && countIn(table, `[${from}`, `[${to}`) === table.size) {
      const advice = `write { ${name}: [value] }`;
      throw tableRefusal(place, `the row keys are arrays, so ${name} must be one too; ${advice}`);
    }
    const problem = mismatchOf(table, name, bound, selected);
    if (problem !== undefined) throw tableRefusal(place, problem);
  }
}

/**
 * Describes a bound, or an item of it, that selects more rows of other types than there are rows of
 * its own. Counting keeps an odd row, such as one keyed "meta", from hiding the mistake.
 */
function mismatchOf(
  table: TableNode,
  name: (typeof conditionNames)[number],
  bound: RowKey,
  selected: Bounds,
): string | undefined {
  const items = typeof bound === "object" ? bound : [];
  for (const [index, part] of [bound, ...items].entries()) {
    if (isInfinite(part)) break;
    const prefix = index === 0 ? "" : encodeRowKey(items.slice(0, index - 1), name);
    const type = typeOfKey(part);
    const what = (): string => `${index === 0 ? name : `item ${index} of ${name}`} is ${type.name}`;
    if (isUnconverted(table, prefix, part))
      return `${what()}, but no row key has that type there; convert it to the type of the row keys`;
    if (name === "prefix") continue;
    const [from, to] = name.startsWith("lt")
      ? [prefix + types.number.from, prefix + type.from]
      : [prefix + type.to, prefix + highest];
    const otherCount = countIn(table, ...overlap({ from, to }, selected));
    if (otherCount === 0 || otherCount <= countIn(table, prefix + type.from, prefix + type.to))
      continue;
    // The key of a row is a cursor, with which pages pass from one type to the next.
    if (!items.some(isInfinite) && table.has(encodeRowKey(bound, name))) break;
    const advice = "give it the type of the row keys, or if those have several, give both bounds";
    return `${what()}, so it matches rows of another type whatever its value is; ${advice}`;
  }
  return undefined;
}

/** The encodings of the strings that begin with a digit, as numbers and dates in text do. */
const numerals = { from: "S0", to: "S:" };

/**
 * Whether a bound is a number where the row keys are only numerals, or the reverse.
 * @param prefix the encoded items before the bound's `part`
 */
function isUnconverted(table: TableNode, prefix: string, part: RowKey): boolean {
  const has = ({ from, to }: Bounds): boolean => countIn(table, prefix + from, prefix + to) > 0;
  if (typeof part === "number") return has(numerals) && !has(types.number);
  return typeof part === "string" && /^-?\d/.test(part) && has(types.number) && !has(types.string);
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
