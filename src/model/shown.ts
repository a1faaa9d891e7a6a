/**
 * Formats a refused value for an error message: shortened, and with strings distinct from numbers.
 */
import { isThenable } from "./any-realm.ts";

const lengthMax = 64;

/** Formats a value for an error message: `7400`, `the string "7400"`, `undefined`, `object` … */
export function shown(value: unknown): string {
  if (typeof value === "string") return `the string ${JSON.stringify(value.slice(0, lengthMax))}`;
  const isPlain = typeof value === "number" || typeof value === "boolean" || value === null;
  return isPlain ? String(value) : typeof value;
}

/**
 * Formats a value for an error message about a required number. For a numeric string, as from an
 * environment variable or a command line, it adds how to convert it.
 */
export function shownForNumber(value: unknown): string {
  const isNumeric =
    typeof value === "string" && value.trim() !== "" && Number.isFinite(Number(value));
  return isNumeric ? `${shown(value)}: make it a number with Number(…)` : shown(value);
}

/**
 * Describes a value's type for an error message, without revealing the value: `a string`, `an
 * object`, `undefined` …
 */
export function typeOf(value: unknown): string {
  if (value === undefined || value === null) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  if (isThenable(value)) return "a promise (is an await missing?)";
  return Array.isArray(value) ? "an array" : "an object";
}

/** Cuts a text that is longer than `max`, but never between the halves of a character. */
export function shortened(text: string, max: number): string {
  return text.length > max ? `${text.slice(0, max).replace(/\p{Cs}$/u, "")}…` : text;
}
