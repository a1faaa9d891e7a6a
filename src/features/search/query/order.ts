/** The sort order of keys and indexed values. */
import type { IndexValue } from "../../../definition/search.ts";

export type Compare<T> = (a: T, b: T) => number;

/**
 * Compares strings by code point, which is UTF-8 byte order. `<` would put emoji before U+E000 …
 * U+FFFF.
 */
export function compareTexts(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    if (a.charCodeAt(at) !== b.charCodeAt(at)) return a.codePointAt(at)! - b.codePointAt(at)!;
  }
  return a.length - b.length;
}

const surrogate = /[\ud800-\udfff]/;

/**
 * Sorts strings in place by code point. The faster built-in order is used unless there are
 * surrogates.
 */
export function sortTexts(texts: string[]): string[] {
  return texts.sort(texts.some((text) => surrogate.test(text)) ? compareTexts : undefined);
}

const highUnit = /[\ud800-\uffff]/;

/** Whether the much faster `<` orders `text` and any other string as `compareTexts` does. */
export function comparesNatively(text: string): boolean {
  return !highUnit.test(text);
}

/** Compares indexed values. `null` sorts first, then booleans, numbers and strings. */
export function compareValues(a: IndexValue, b: IndexValue): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  if (typeof a === "string" && typeof b === "string") return compareTexts(a, b);
  return compareTypes(a, b) || Number(a) - Number(b);
}

const types = ["object", "boolean", "number", "string"];

export function compareTypes(a: IndexValue, b: IndexValue): number {
  return typeof a === typeof b ? 0 : types.indexOf(typeof a) - types.indexOf(typeof b);
}

/**
 * Returns 0 if a text starts with the prefix, a negative number if it sorts before it, and
 * otherwise a positive one.
 */
export function compareToPrefix(text: string, prefix: string): number {
  return text.startsWith(prefix) ? 0 : compareTexts(text, prefix);
}
