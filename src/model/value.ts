/**
 * Plain data that survives encoding and decoding unchanged, and so can be an argument, a result or
 * part of the state. Nested at most 64 deep; strings must be well-formed UTF-16.
 */
export type Value =
  | null
  | boolean
  | number
  | string
  | Uint8Array
  | readonly Value[]
  | { readonly [key: string]: Value };

export const maxValueDepth = 64;

/**
 * The maximum nesting depth of a key's whole state. It allows 10 levels around a value: one for the
 * fields, up to 8 for nested maps, and one for the innermost set or map.
 */
export const maxStateDepth = maxValueDepth + 10;

/**
 * Sets an own property, even one named `__proto__`, for which plain assignment would set the
 * prototype.
 */
export function setProperty<T>(record: Record<string, T>, key: string, value: T): void {
  if (key !== "__proto__") record[key] = value;
  else {
    const property = { value, enumerable: true, configurable: true, writable: true };
    Object.defineProperty(record, key, property);
  }
}
