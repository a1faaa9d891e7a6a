/**
 * Detects searches that may use the wrong value type. An index declares no types, so `{ cents: { gte:
 * "100" } }` finds nothing and a sum of strings is 0. Such a search is suspect if the index has values
 * of the other type and none of the expected one. It is still answered, because the next write may
 * add one.
 */

export type ValueType = "boolean" | "number" | "string";

/** The type that a search assumes an indexed value to have. */
export interface ExpectedType {
  readonly name: string;
  readonly type: ValueType;
  /** The types that are easily confused with the expected one. */
  readonly others: readonly ValueType[];
}

export function expectedOfSum(name: string): ExpectedType {
  return { name, type: "number", others: ["string", "boolean"] };
}

/** Returns the type that a range condition expects. @param end either bound of the range */
export function expectedOfRange(name: string, end: unknown): readonly ExpectedType[] {
  if (typeof end === "number") return [{ name, type: "number", others: ["string"] }];
  return typeof end === "string" ? [{ name, type: "string", others: ["number"] }] : [];
}

/** Returns the type that listed values expect. A list is suspect only if each of its values is. */
export function expectedOfList(name: string, values: readonly unknown[]): readonly ExpectedType[] {
  const [first] = values;
  const isAlike = (value: unknown): boolean =>
    typeof value === typeof first && expectedOfValue(name, value).length > 0;
  return values.every(isAlike) ? expectedOfValue(name, first) : [];
}

/**
 * Returns the type that an equality condition expects the index to hold. A string yields an
 * expectation only if it spells a number or boolean, as an unconverted URL parameter would. Other
 * strings yield none, because a word like `"none"` may be indexed beside numbers.
 */
function expectedOfValue(name: string, value: unknown): readonly ExpectedType[] {
  if (value === "true" || value === "false") return [{ name, type: "string", others: ["boolean"] }];
  const isWord = typeof value === "string" && (value.trim() === "" || Number.isNaN(Number(value)));
  return isWord ? [] : expectedOfRange(name, value);
}

/**
 * Returns the expected type if the index holds it, else a confusable type that the index holds,
 * else `null`.
 */
export function heldType(
  { name, type, others }: ExpectedType,
  holds: (name: string, type: ValueType) => boolean,
): ValueType | null {
  return [type, ...others].find((one) => holds(name, one)) ?? null;
}

/**
 * Describes the first value of which the index holds only another type than the expected one.
 * @param reports each node's `heldType` for each expectation
 */
export function typeMismatch(
  expected: readonly ExpectedType[],
  reports: readonly (readonly (ValueType | null)[])[],
): string | undefined {
  for (const [index, expectation] of expected.entries()) {
    const { name, type } = expectation;
    const held = heldType(expectation, (_, one) => reports.some((types) => types[index] === one));
    if (held === null || held === type) continue;
    return `takes ${name} for a ${type}, but the index holds only ${held}s now`;
  }
  return undefined;
}
