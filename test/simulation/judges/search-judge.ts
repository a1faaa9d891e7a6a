/** I1 and I2: compares the answer of a search with what the index's code computes from the keys' state. */
import { isDeepStrictEqual } from "node:util";
import type { StockValues } from "../workload/stock-functions.ts";
import type { Violations } from "./invariants.ts";

type Row = { readonly key: string; readonly values: StockValues };
type Sum = { readonly count: number; readonly sum: number };

/** A list has all rows in the order of their keys. A page is ordered by amount, and a total sums it by bin. */
export type Search =
  | { readonly type: "list" }
  | { readonly type: "total"; readonly least: number }
  | {
      readonly type: "page";
      readonly bin?: number;
      readonly offset: number;
      readonly limit: number;
    };

export interface Answer extends Partial<Sum> {
  readonly items?: readonly Row[];
  readonly groups?: readonly (Sum & { readonly value: number })[];
}

/** The values that each key may have had during a search, in the order of the keys. `undefined` stands for no row. */
export type Possible = ReadonlyMap<string, readonly (StockValues | undefined)[]>;

export function judgeSearch(
  { search, answer, when }: { search: Search; answer: Answer | undefined; when: string },
  possible: Possible,
  violations: Violations,
): void {
  const shown = `${when}, ${JSON.stringify(search)} shows ${JSON.stringify(answer)}`;
  const right = rightAnswer(search, possible);
  if (right !== undefined) {
    const isRight = isDeepStrictEqual(answer, right);
    violations.check("I1", isRight, () => `${shown}, not ${JSON.stringify(right)}`);
  } else {
    const flaw = flawIn(search, answer ?? {}, possible);
    violations.check("I2", flaw === undefined, () => `${flaw}, but ${shown}`);
  }
}

/** Returns the only right answer, or `undefined` if a key that may match has changed. */
export function rightAnswer(search: Search, possible: Possible): Answer | undefined {
  const rows: Row[] = [];
  for (const [key, all] of possible) {
    const [values, ...others] = all.map((one) => (matches(search, one) ? one : undefined));
    if (others.some((other) => !isDeepStrictEqual(other, values))) return undefined;
    if (values !== undefined) rows.push({ key, values });
  }
  if (search.type === "list") return { items: rows };
  if (search.type === "page") {
    const sorted = rows.toSorted((a, b) => a.values.amount - b.values.amount);
    return { items: sorted.slice(search.offset).slice(0, search.limit), count: rows.length };
  }
  const bins = [...new Set(rows.map(({ values }) => values.bin))].sort((a, b) => a - b);
  const groups = bins.map((value) => ({
    value,
    ...sumOf(rows.filter(({ values }) => values.bin === value)),
  }));
  return { ...sumOf(rows), groups };
}

function flawIn(search: Search, { items, count }: Answer, possible: Possible): string | undefined {
  const keysWhere = (how: "some" | "every"): string[] =>
    [...possible.keys()].filter((key) => possible.get(key)![how]((one) => matches(search, one)));
  const [sure, most] = [keysWhere("every"), keysWhere("some").length];
  if (count !== undefined && (count < sure.length || count > most))
    return `${sure.length} to ${most} keys match`;
  for (const { key, values } of items ?? []) {
    const known = possible.get(key) ?? [];
    if (!matches(search, values) || !known.some((one) => isDeepStrictEqual(one, values)))
      return `${key} may have ${JSON.stringify(known)}`;
  }
  if (search.type !== "list") return undefined;
  const keys = (items ?? []).map(({ key }) => key);
  const odd = [...sure, ...keys].find((key) => keys.filter((one) => one === key).length !== 1);
  return odd && `${odd} is not there once`;
}

function matches(search: Search, values: StockValues | undefined): boolean {
  if (values === undefined || search.type === "list") return values !== undefined;
  if (search.type === "total") return values.amount >= search.least;
  return search.bin === undefined || values.bin === search.bin;
}

function sumOf(rows: readonly Row[]): Sum {
  return { count: rows.length, sum: rows.reduce((sum, { values }) => sum + values.amount, 0) };
}
