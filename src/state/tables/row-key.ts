/**
 * Encodes row keys as strings that `<` sorts in the order of the keys, after FoundationDB's tuple
 * layer. The strings are well-formed, so they pass through UTF-8 like any other step of a path.
 *
 *     number   "-" or "0", then the other 63 bits as nine ASCII characters, inverted if negative
 *     string   "S", then the escaped text
 *     array    "[", then the items, with U+0000 after each string
 */
import { utf8Length } from "../../codec/utf8.ts";
import type { RowKey } from "../../definition/table.ts";
import { DataError } from "../../model/data-error.ts";
import { unpairedSurrogateAt } from "../../model/names.ts";
import { typeOf } from "../../model/shown.ts";
import { dateAdvice } from "../../model/value-check.ts";

/** The size limit of a row key. Strings count as UTF-8, and numbers as eight bytes. */
export const rowKeyBytesMax = 512;
export const rowKeyItemsMax = 8;

/** Sorts after every encoded key, and after everything that can follow a prefix of one. */
export const highest = "\uffff";

const numberLength = 10;
const bits = new DataView(new ArrayBuffer(8));

/**
 * Validates and encodes a row key.
 * @param place names the table in errors
 * @throws DataError `invalid_argument`
 */
export function encodeRowKey(key: unknown, place: string): string {
  if (Number.isFinite(key)) return encodeNumber(key as number);
  const items: readonly unknown[] = Array.isArray(key) ? key : [key];
  const problem = problemOfKey(items);
  if (problem !== undefined) throw tableRefusal(place, problem);
  if (typeof key === "string") return `S${escapeText(key)}`;
  const parts = ["["];
  for (const item of items as readonly (string | number)[])
    parts.push(typeof item === "number" ? encodeNumber(item) : `S${escapeText(item)}\0`);
  return parts.join("");
}

/** Like `encodeRowKey`, but allows `-Infinity` and `Infinity`, which sort around all types. */
export function encodeBound(bound: unknown, place: string): string {
  const items: readonly unknown[] = Array.isArray(bound) ? bound : [bound];
  const index = items.findIndex(isInfinite);
  if (index < 0) return encodeRowKey(bound, place);
  const prefix = Array.isArray(bound) ? encodeRowKey(items.slice(0, index), place) : "";
  return prefix + (items[index] === Infinity ? highest : encodeNumber(-Infinity));
}

export function isInfinite(item: unknown): boolean {
  return item === Infinity || item === -Infinity;
}

/** The inverse of `encodeRowKey`. */
export function decodeRowKey(encoded: string): RowKey {
  if (encoded.startsWith("S")) return unescapeText(encoded.slice(1));
  if (!encoded.startsWith("[")) return decodeNumber(encoded, 0);
  const items: (string | number)[] = [];
  for (let at = 1; at < encoded.length;) {
    const end = encoded[at] === "S" ? encoded.indexOf("\0", at) : -1;
    items.push(end < 0 ? decodeNumber(encoded, at) : unescapeText(encoded.slice(at + 1, end)));
    at = end < 0 ? at + numberLength : end + 1;
  }
  return items;
}

/** The error for a misuse of a table. A field's name is no stored data, so every caller sees it. */
export function tableRefusal(place: string, problem: string): DataError {
  return new DataError("invalid_argument", undefined, `${place}: ${problem}`);
}

function problemOfKey(items: readonly unknown[]): string | undefined {
  if (items.length > rowKeyItemsMax) return `a row key has at most ${rowKeyItemsMax} items`;
  let bytes = 0;
  for (const item of items) {
    if (typeof item !== "string" && !Number.isFinite(item))
      return `a row key is a string, a finite number, or an array of these; got ${described(item)}`;
    if (typeof item === "string" && unpairedSurrogateAt(item) >= 0)
      return "a row key has an unpaired surrogate";
    bytes += typeof item === "string" ? utf8Length(item) : 8;
  }
  if (bytes <= rowKeyBytesMax) return undefined;
  return `a row key must not be longer than ${rowKeyBytesMax} bytes; put long text in the row's value`;
}

function described(item: unknown): string {
  if (typeof item === "number") return String(item);
  if (Array.isArray(item)) return "an array inside an array";
  const isDate = Object.prototype.toString.call(item) === "[object Date]";
  return isDate ? `a Date: use ${dateAdvice}` : typeOf(item);
}

function encodeNumber(number: number): string {
  bits.setFloat64(0, Math.abs(number));
  const mask = number < 0 ? -1 : 0;
  const high = bits.getInt32(0) ^ mask;
  const low = bits.getInt32(4) ^ mask;
  return String.fromCharCode(
    number < 0 ? 0x2d : 0x30,
    (high >>> 24) & 0x7f,
    (high >>> 17) & 0x7f,
    (high >>> 10) & 0x7f,
    (high >>> 3) & 0x7f,
    ((high << 4) | (low >>> 28)) & 0x7f,
    (low >>> 21) & 0x7f,
    (low >>> 14) & 0x7f,
    (low >>> 7) & 0x7f,
    low & 0x7f,
  );
}

function decodeNumber(encoded: string, at: number): number {
  const isNegative = encoded[at] === "-";
  let high = 0;
  let low = 0;
  for (let index = 1; index < numberLength; index++) {
    high = (high << 7) | (low >>> 25);
    low = (low << 7) | (encoded.charCodeAt(at + index) ^ (isNegative ? 0x7f : 0));
  }
  bits.setInt32(0, high);
  bits.setInt32(4, low);
  return isNegative ? -bits.getFloat64(0) : bits.getFloat64(0);
}

/* eslint-disable no-control-regex -- U+0000 ends a string, and U+0001 escapes it. */

/**
 * Escapes U+0000, which ends a string in an array. Also puts U+D7FF before U+E000 to U+FFFF, which
 * UTF-8 sorts before surrogate pairs and `<` would sort after them.
 */
function escapeText(text: string): string {
  // A test is several times cheaper than a replacement that finds nothing.
  if (!/[^ -~]/.test(text)) return text;
  return text.replace(/[\0\x01\ud7ff\ue000-\uffff]/g, (unit) => {
    if (unit > "\x01") return `\ud7ff${unit}`;
    return unit === "\0" ? "\x01\x01" : "\x01\x02";
  });
}

function unescapeText(text: string): string {
  return text.replace(/[\x01\ud7ff](.)/g, (_, unit: string) => {
    if (unit > "\x02") return unit;
    return unit === "\x01" ? "\0" : "\x01";
  });
}
