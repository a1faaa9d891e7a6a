/**
 * An index declares no types, so `{ cents: { gte: "100" } }` would find nothing and a sum of strings
 * would be 0. Such a search is refused if the index holds values of the other type and none of the
 * expected one. An index that is empty, or holds both types, answers as usual.
 */
import { invalid } from "../../../definition/checks/options.ts";

export type ValueType = "boolean" | "number" | "string";

/** What a search takes an indexed value to be. */
export interface ExpectedType {
  readonly name: string;
  readonly type: ValueType;
  /** What it is easily confused with. */
  readonly others: readonly ValueType[];
}

export function expectedOfSum(name: string): ExpectedType {
  return { name, type: "number", others: ["string", "boolean"] };
}

/** @param end any end of the range */
export function expectedOfRange(name: string, end: unknown): readonly ExpectedType[] {
  if (typeof end === "number") return [{ name, type: "number", others: ["string"] }];
  return typeof end === "string" ? [{ name, type: "string", others: ["number"] }] : [];
}

/** Only of strings that spell another type, as those from a URL do: `"none"` may stand beside numbers. */
export function expectedOfValue(name: string, value: unknown): readonly ExpectedType[] {
  if (value === "true" || value === "false") return [{ name, type: "string", others: ["boolean"] }];
  const isWord = typeof value === "string" && (value.trim() === "" || Number.isNaN(Number(value)));
  return isWord ? [] : expectedOfRange(name, value);
}

/** The expected type if it is held, else one of the others that is, else `null`. */
export function heldType(
  { name, type, others }: ExpectedType,
  holds: (name: string, type: ValueType) => boolean,
): ValueType | null {
  return [type, ...others].find((one) => holds(name, one)) ?? null;
}

/**
 * @param reports of all nodes: the `heldType` of each expectation
 * @throws LatticeError `invalid_argument`
 */
export function checkTypes(
  verb: string,
  expected: readonly ExpectedType[],
  reports: readonly (readonly (ValueType | null)[])[],
): void {
  for (const [index, expectation] of expected.entries()) {
    const { name, type } = expectation;
    const held = heldType(expectation, (_, one) => reports.some((types) => types[index] === one));
    if (held === null || held === type) continue;
    throw invalid(verb, `this search needs ${name} to be a ${type}, but the index holds ${held}s`);
  }
}
