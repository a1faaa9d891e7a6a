import type { Value } from "./value.ts";

/** A deep copy that can be changed. */
export function copyOf(value: Value): Value {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return copyOfItems(value as readonly Value[]);
  if (ArrayBuffer.isView(value)) return value.slice();
  // V8 copies all properties in one step, so only nested objects are left to replace.
  const copy = { ...(value as Readonly<Record<string, Value>>) };
  for (const key in copy) {
    const item = copy[key];
    if (typeof item === "object" && Object.prototype.hasOwnProperty.call(copy, key))
      copy[key] = copyOf(item);
  }
  return copy;
}

function copyOfItems(items: readonly Value[]): Value {
  const copy = items.slice();
  for (let index = 0; index < copy.length; index += 1) {
    if (typeof copy[index] === "object") copy[index] = copyOf(copy[index]!);
  }
  return copy;
}
