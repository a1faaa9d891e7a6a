/**
 * Rejects calls with more than one argument. A call carries a single input, so the rest would be
 * silently dropped.
 */
import { DataError } from "../../model/data-error.ts";

/**
 * Whether a call has extra arguments that would be silently dropped. They do not count if they are
 * `undefined`, or are the ones that `map` and `forEach` pass to a callback, as in
 * `items.map(cart.add)`.
 */
export function losesArguments(input: unknown, extra: readonly unknown[]): boolean {
  return extra.length > 0 && extra.some((one) => one !== undefined) && !isCallback(input, extra);
}

/**
 * Builds the error for a call with more than one input.
 * @param what the call's label, such as `cart/ann add`
 */
export function tooManyArguments(
  what: string,
  advice = "a handler or query takes one input: pass several values in an object",
): DataError {
  return new DataError("invalid_argument", what, `too many arguments; ${advice}`);
}

/**
 * Whether the arguments are those that `forEach` of an array, `Set` or `Map` passes to its
 * callback.
 */
function isCallback(element: unknown, extra: readonly unknown[]): boolean {
  const [key, collection] = extra;
  if (extra.length !== 2 || typeof collection !== "object" || collection === null) return false;
  if (collection instanceof Map) return collection.has(key) && collection.get(key) === element;
  if (collection instanceof Set) return key === element && collection.has(element);
  if (typeof key !== "number" || !("length" in collection)) return false;
  return key in collection && Object.is(Reflect.get(collection, key), element);
}
