/**
 * Detects searches that use the wrong type. An index declares no types, and a search converts none, so
 * `{ room: "12" }` would miss the room 12, and `{ at: { gte: "2026-01-01" } }` every time that is a number.
 */
import type { IndexValue } from "../../../definition/search.ts";

export type ValueType = "boolean" | "number" | "string";
export type BoundType = Exclude<ValueType, "boolean">;

export const otherBoundType = { number: "string", string: "number" } as const;

export function isNumeral(value: unknown): value is string {
  return typeof value === "string" && /^-?\d+(?:\.\d+)?$/.test(value);
}

/** Whether a value is a string that begins like no number or date. */
export function isWord(value: unknown): value is string {
  return typeof value === "string" && !/^-?\d/.test(value);
}

/**
 * Returns the value of another type that is spelled the same, as in a URL: 12 for "12", and "12" for 12.
 * A word such as "none" has no lookalike, so it may be indexed beside numbers.
 */
export function lookalikeOf(value: IndexValue): IndexValue | undefined {
  if (typeof value !== "string") return value === null ? undefined : String(value);
  if (value === "true" || value === "false") return value === "true";
  return isNumeral(value) ? Number(value) : undefined;
}
