/** Tells which keys may belong in the result of a search, although their rows do not show that. */
import type { LeftOut, LeftOutKey } from "../../../definition/search.ts";
import { compareTexts } from "./order.ts";
import { isMet, mayBeMet, type Condition } from "./conditions.ts";
import type { Query } from "./query.ts";
import { hasFailed, isCut, type Row } from "./row.ts";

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
 * row's key or its other values rule it out anyway.
 */
export function unusableValue(query: Query, row: Row): LeftOutKey | undefined {
  if (!mayMatch(query, row)) return undefined;
  const { key, values, unindexed = [] } = row;
  const order = query.type === "find" ? query.order : undefined;
  const name = unindexed.find(
    (each) => (each === order || query.needs.includes(each)) && hasFailed(row, each),
  );
  if (name !== undefined) return { key, reason: "index", name };
  const sum = query.type === "total" ? query.sum : undefined;
  if (sum !== undefined && typeof (values[sum] ?? 0) !== "number")
    return { key, reason: "type", name: sum };
  const unmet = query.conditions.find((one) => !isUnknown(one, row) && !isMet(one, row));
  return unmet && { key, reason: "type", name: unmet.name };
}

/** Whether a search has to read a long text from a key's state, to know what the key adds to its result. */
export function isUndecided(query: Query, row: Row): boolean {
  return (
    query.needsWhole.some((name) => isCut(row, name)) &&
    mayMatch(query, row) &&
    unusableValue(query, row) === undefined
  );
}

function mayMatch({ prefix, conditions }: Query, row: Row): boolean {
  return (
    row.key.startsWith(prefix) &&
    conditions.every((one) => isUnknown(one, row) || mayBeMet(one, row))
  );
}

function isUnknown({ name, needsWholeText }: Condition, row: Row): boolean {
  return hasFailed(row, name) || (needsWholeText === true && isCut(row, name));
}
