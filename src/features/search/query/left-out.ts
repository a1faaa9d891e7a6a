/** Tells which keys a search has to leave out although they may belong in its result. */
import type { LeftOut, LeftOutKey } from "../../../definition/search.ts";
import { compareTexts } from "./order.ts";
import { isMet, type Condition } from "./conditions.ts";
import type { Query } from "./query.ts";
import { someElement, type Row } from "./row.ts";

export const examplesMax = 5;

/** Adds up two counts of different keys. The first keys are kept, so that examples stay the same. */
export function addLeftOut(a: LeftOut | undefined, b: LeftOut | undefined): LeftOut | undefined {
  if (a === undefined || b === undefined) return a ?? b;
  const examples = [...a.examples, ...b.examples].sort((x, y) => compareTexts(x.key, y.key));
  return { count: a.count + b.count, examples: examples.slice(0, examplesMax) };
}

/** Keys that a function's index lacks for one cause, which each of the examples names. */
export interface IndexGap extends LeftOut {
  readonly functionName: string;
}

/** Adds up the gaps that have the same function and cause. */
export function mergeGaps(gaps: readonly IndexGap[]): readonly IndexGap[] {
  const merged = new Map<string, IndexGap>();
  for (const gap of gaps) {
    const { reason, name } = gap.examples[0]!;
    const id = [gap.functionName, reason, name].join("/");
    merged.set(id, { ...gap, ...addLeftOut(merged.get(id), gap) });
  }
  return [...merged.values()];
}

/**
 * Says which of a row's values a search cannot use. Returns `undefined` if there is none, or if the
 * row's other values rule it out anyway.
 */
export function unusableValue(query: Query, row: Row): LeftOutKey | undefined {
  const { key, values, unindexed = [] } = row;
  if (!key.startsWith(query.prefix)) return undefined;
  const unmet = query.conditions.filter(
    (condition) => !unindexed.includes(condition.name) && !isMet(condition, row),
  );
  if (!unmet.every((condition) => isMetAsNumber(condition, row))) return undefined;
  const name = unindexed.find((each) => query.needs.includes(each));
  if (name !== undefined) return { key, reason: "value", name };
  const sum = query.type === "total" ? query.sum : undefined;
  if (sum !== undefined && typeof (values[sum] ?? 0) !== "number")
    return { key, reason: "type", name: sum };
  return unmet[0] && { key, reason: "type", name: unmet[0].name };
}

/** A word such as "none" is outside a range of numbers, but "7" is probably meant to be inside. */
function isMetAsNumber({ name, values, meets, expected }: Condition, row: Row): boolean {
  if (values !== undefined || expected[0]?.type !== "number") return false;
  return someElement(row.values[name], (value) => isNumeral(value) && meets(Number(value)));
}

export function isNumeral(value: unknown): boolean {
  return typeof value === "string" && /^-?\d+(?:\.\d+)?$/.test(value);
}
