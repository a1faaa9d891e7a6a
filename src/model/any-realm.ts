/**
 * Type checks that also work for objects of other realms. Test runners (Jest, Vitest with jsdom),
 * frames of a page and `vm` contexts have their own classes, for which `instanceof` fails.
 */

/** Whether `value` is an `Error` from any realm, or a `DOMException`. */
export function isError(value: unknown): value is Error {
  if (value instanceof Error) return true;
  const tag = tagOf(value);
  return tag === "Error" || tag === "DOMException";
}

export function isArrayBuffer(value: unknown): value is ArrayBuffer {
  return value instanceof ArrayBuffer || tagOf(value) === "ArrayBuffer";
}

export function isSet(value: unknown): value is ReadonlySet<unknown> {
  return value instanceof Set || tagOf(value) === "Set";
}

/**
 * Whether `value` is an object literal or has no prototype. False for arrays and class instances.
 */
export function isPlainObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== "object" || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  if (prototype === null || prototype === Object.prototype) return true;
  return (
    Object.getPrototypeOf(prototype) === null && Object.hasOwn(prototype as object, "isPrototypeOf")
  );
}

/**
 * Whether `value` is an object with a `then` method: a native promise, or one from another library.
 */
export function isThenable(value: unknown): value is PromiseLike<unknown> {
  return (
    typeof value === "object" &&
    value !== null &&
    typeof (value as { readonly then?: unknown }).then === "function"
  );
}

/** Returns an object's built-in tag, such as `Set` for `[object Set]`; "" for other values. */
function tagOf(value: unknown): string {
  if (typeof value !== "object" || value === null) return "";
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
