/**
 * Protects values inside state from outside changes. Values are copied on the way in, except
 * scalars. Watchers share them frozen, except bytes, which cannot be frozen and are copied. Handlers
 * and queries get copies (`../drafts/copies.ts`).
 */
import { checkValue } from "../../model/value-check.ts";
import { setProperty, type Value } from "../../model/value.ts";

/**
 * Validates `value` and returns a copy that is safe to store in state.
 * @throws LatticeError `invalid_argument`, `too_large`
 */
export function storeValue(value: unknown, path: string): Value {
  return dataOf(checkValue(value, path));
}

/**
 * Returns a stored value frozen, so that readers cannot mutate the state. A value that contains
 * bytes is copied, because bytes cannot be frozen.
 */
export function showValue(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  if (holdsBytes(value)) return freeze(dataOf(value));
  return Object.isFrozen(value) ? value : freeze(value);
}

/** The estimated encoded size of a string, key or container without its contents. */
export const headBytes = 3;
export const numberBytes = 9;

/** The estimated encoded size of a value. */
export function valueBytes(value: Value): number {
  if (typeof value === "string") return value.length + headBytes;
  if (typeof value === "object") return containerBytes(value);
  return typeof value === "number" ? numberBytes : 1;
}

function containerBytes(value: Exclude<Value, boolean | number | string>): number {
  if (value === null) return 1;
  if (ArrayBuffer.isView(value)) return value.length + headBytes;
  let bytes = headBytes;
  if (Array.isArray(value)) {
    for (const item of value as readonly Value[]) bytes += valueBytes(item);
    return bytes;
  }
  const fields = value as Readonly<Record<string, Value>>;
  for (const key in fields) {
    if (Object.prototype.hasOwnProperty.call(fields, key))
      bytes += key.length + headBytes + valueBytes(fields[key]!);
  }
  return bytes;
}

/** A deep copy without symbol keys. It is not frozen, because V8 copies frozen arrays slowly. */
function dataOf(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return (value as readonly Value[]).map(dataOf);
  if (ArrayBuffer.isView(value)) return value.slice();
  const record = value as Readonly<Record<string, Value>>;
  const copy: Record<string, Value> = {};
  for (const key in record) {
    if (!Object.prototype.hasOwnProperty.call(record, key)) continue;
    const item = record[key]!;
    setProperty(copy, key, typeof item === "object" ? dataOf(item) : item);
  }
  return copy;
}

function freeze(value: Value): Value {
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  for (const item of Object.values(value)) freeze(item);
  return Object.freeze(value);
}

function holdsBytes(value: Value): boolean {
  if (typeof value !== "object" || value === null) return false;
  if (value instanceof Uint8Array) return true;
  return Object.values(value).some((item) => holdsBytes(item));
}
