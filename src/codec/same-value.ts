import type { Value } from "../model/value.ts";
import { sameBytes } from "./same-bytes.ts";

/** Tests deep equality. `other` may be anything, such as a value that a handler has modified. */
export function sameValue(value: Value, other: unknown): boolean {
  if (value === other) return true;
  if (typeof value !== "object" || value === null) return false;
  if (typeof other !== "object" || other === null) return false;
  if (value instanceof Uint8Array) return other instanceof Uint8Array && sameBytes(value, other);
  if (Array.isArray(value)) return sameItems(value as readonly Value[], other);
  return sameProperties(value as Readonly<Record<string, Value>>, other);
}

function sameItems(items: readonly Value[], other: object): boolean {
  if (!Array.isArray(other) || other.length !== items.length) return false;
  return items.every((item, index) => sameValue(item, other[index]));
}

function sameProperties(record: Readonly<Record<string, Value>>, other: object): boolean {
  if (Array.isArray(other) || other instanceof Uint8Array) return false;
  const keys = Object.keys(record);
  if (keys.length !== Object.keys(other).length) return false;
  return keys.every(
    (key) => Object.hasOwn(other, key) && sameValue(record[key]!, Reflect.get(other, key)),
  );
}
