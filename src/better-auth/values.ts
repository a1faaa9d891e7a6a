/** Turns the values that Better Auth passes into those that rows hold. */
import { LatticeError } from "latticework";
import type { Condition, Field, Row } from "./rows.ts";
import type { Schema } from "./schema.ts";

export function rowOf(fields: unknown = {}): Row {
  const entries = Object.entries(fields as object);
  return Object.fromEntries(entries.map(([field, value]) => [field, fieldOf(value)]));
}

/** @throws LatticeError `invalid_argument` for a value that is missing, which must not match anything */
export function conditionsOf(
  schema: Schema,
  model: string,
  where: readonly unknown[] = [],
): readonly Condition[] {
  return (where as readonly Condition[]).map((condition) => {
    const items: readonly unknown[] = [condition.value].flat();
    if (items.includes(undefined))
      throw new LatticeError("invalid_argument", `the value of ${condition.field} is undefined`);
    const isDate = schema.isDate(model, condition.field);
    const values = items.map((item) => fieldOf(isDate ? dateOf(item) : item));
    return { ...condition, value: Array.isArray(condition.value) ? values : values[0]! };
  });
}

/** Dates are compared as text, so one that comes as text needs the same form and time zone. */
function dateOf(value: unknown): unknown {
  return typeof value === "string" && !Number.isNaN(Date.parse(value)) ? new Date(value) : value;
}

/** Half of a surrogate pair becomes U+FFFD, as it does in SQL databases. */
function fieldOf(value: unknown): Field {
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return JSON.stringify(value);
  return typeof value === "string" ? value.replaceAll(/\p{Cs}/gu, "\uFFFD") : (value as Field);
}
