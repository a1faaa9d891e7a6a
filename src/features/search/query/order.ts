/** The order of keys and of indexed values, and lookups in lists that have it. */
import type { IndexValue } from "../../../definition/search.ts";

export type Compare<T> = (a: T, b: T) => number;

/** By UTF-8 bytes, which is by code points: `<` would put emoji before U+E000 … U+FFFF. */
export function compareTexts(a: string, b: string): number {
  const length = Math.min(a.length, b.length);
  for (let at = 0; at < length; at++) {
    if (a.charCodeAt(at) !== b.charCodeAt(at)) return a.codePointAt(at)! - b.codePointAt(at)!;
  }
  return a.length - b.length;
}

const surrogate = /[\ud800-\udfff]/;

/** In place. The built-in order is faster, and the same unless there are surrogates. */
export function sortTexts(texts: string[]): string[] {
  return texts.sort(texts.some((text) => surrogate.test(text)) ? compareTexts : undefined);
}

/** `null`, then booleans, numbers and texts. */
export function compareValues(a: IndexValue, b: IndexValue): number {
  if (typeof a === "number" && typeof b === "number") return a - b;
  if (typeof a === "string" && typeof b === "string") return compareTexts(a, b);
  return compareTypes(a, b) || Number(a) - Number(b);
}

const types = ["object", "boolean", "number", "string"];

export function compareTypes(a: IndexValue, b: IndexValue): number {
  return typeof a === typeof b ? 0 : types.indexOf(typeof a) - types.indexOf(typeof b);
}

/** Whether a text is before those with this beginning (< 0), one of them (0) or behind them. */
export function compareToPrefix(text: string, prefix: string): number {
  return text.startsWith(prefix) ? 0 : compareTexts(text, prefix);
}

/** The first place in a list from which on `holds` is true; `to` if there is none. */
export function bisect<T>(
  list: readonly T[],
  holds: (item: T, place: number) => boolean,
  from = 0,
  to = list.length,
): number {
  let low = from;
  let high = to;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(list[middle]!, middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
