/**
 * Maps each value to a canonical string, which two values share if and only if they are equal. Sets
 * use it to identify elements, so `{ a: 1, b: 2 }` and `{ b: 2, a: 1 }` are one element. The first
 * character encodes the type.
 */
import { decodeUtf8 } from "../../codec/utf8.ts";
import type { Value } from "../../model/value.ts";

export function canonicalKey(value: Value): string {
  switch (typeof value) {
    case "string":
      return `s${value}`;
    case "number":
      // Like JavaScript's own sets, 0 and -0 are one element.
      return `n${value === 0 ? 0 : value}`;
    case "boolean":
      return value ? "t" : "f";
    default:
      return nested(value);
  }
}

/** Compares entries by canonical key: numbers by value, everything else as strings. */
export function compareKeys(
  [a]: readonly [string, unknown],
  [b]: readonly [string, unknown],
): number {
  if (a.startsWith("n") && b.startsWith("n")) return Number(a.slice(1)) - Number(b.slice(1));
  return a < b ? -1 : a > b ? 1 : 0;
}

function nested(value: Value): string {
  if (value === null) return "0";
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value !== "object") return canonicalKey(value);
  if (value instanceof Uint8Array) return `b${hex(value)}`;
  if (Array.isArray(value)) return `[${(value as readonly Value[]).map(nested).join(",")}]`;
  const record = value as Readonly<Record<string, Value>>;
  const keys = Object.keys(record).sort();
  return `{${keys.map((key) => `${JSON.stringify(key)}:${nested(record[key]!)}`).join(",")}}`;
}

const hexDigits = "0123456789abcdef";

function hex(bytes: Uint8Array): string {
  const text = new Uint8Array(2 * bytes.length);
  for (let at = 0; at < bytes.length; at += 1) {
    text[2 * at] = hexDigits.charCodeAt(bytes[at]! >> 4);
    text[2 * at + 1] = hexDigits.charCodeAt(bytes[at]! & 15);
  }
  return decodeUtf8(text, 0, text.length);
}
