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
 * The maximum nesting depth of anything that is encoded. It leaves room for what Latticework puts
 * around users' values, such as a key's fields, a task's records or a page of results.
 */
export const maxEncodedDepth = 2 * maxValueDepth;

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
