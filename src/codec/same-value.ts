import type { Value } from "../model/value.ts";
import { sameBytes } from "./same-bytes.ts";

/** Tests deep equality. `other` may be anything, such as a value that a handler has modified. */
export function sameValue(value: Value, other: unknown): boolean {
  if (value === other) return true;
  if (typeof value !== "object" || value === null) return false;
  if (typeof other !== "object" || other === null) return false;
  if (Array.isArray(value)) return sameItems(value as readonly Value[], other);
  if (ArrayBuffer.isView(value)) return other instanceof Uint8Array && sameBytes(value, other);
  return sameProperties(value as Readonly<Record<string, Value>>, other);
}

function sameItems(items: readonly Value[], other: object): boolean {
  if (!Array.isArray(other) || other.length !== items.length) return false;
  for (let index = 0; index < items.length; index += 1) {
    if (items[index] !== other[index] && !sameValue(items[index]!, other[index])) return false;
  }
  return true;
}

function sameProperties(record: Readonly<Record<string, Value>>, other: object): boolean {
  if (Array.isArray(other) || ArrayBuffer.isView(other)) return false;
  const otherKeys = Object.keys(other);
  let count = 0;
  // V8 needs no lookups for `for…in` with this form of the check, unlike with `Object.hasOwn`.
  for (const key in record) {
    if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
    if (otherKeys[count] !== key && !Object.hasOwn(other, key)) return false;
    const item = (other as Readonly<Record<string, unknown>>)[key];
    if (record[key] !== item && !sameValue(record[key]!, item)) return false;
    count += 1;
  }
  return count === otherKeys.length;
}
