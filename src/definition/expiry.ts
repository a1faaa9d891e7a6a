/**
 * Entity expiry: validates the argument of `ctx.expireIn`, and defines the operation name of
 * `onExpire`.
 */
import { DataError } from "../model/data-error.ts";
import { shown } from "../model/shown.ts";
import { timerDelayMsMax } from "./timers.ts";

/**
 * The operation name under which `onExpire` runs. It cannot clash with a handler's name, which
 * never starts with "(".
 */
export const expireOperation = "(onExpire)";
/** The call that is kept for a failed `onExpire`. */
export const expireAgainOperation = "(onExpire-again)";
/** Stands before the name of a handler that is to run on the expired state of its key. */
export const afterExpiryPrefix = "(expired)";

/** Validates the argument of `ctx.expireIn`. @throws LatticeError `invalid_argument` */
export function checkLifetime(ms: unknown): asserts ms is number {
  if (ms === Infinity || (typeof ms === "number" && ms >= 0 && ms <= timerDelayMsMax)) return;
  const wanted = "it takes milliseconds from 0 to ten years, or Infinity";
  throw new DataError("invalid_argument", `ctx.expireIn (got ${shown(ms)})`, wanted);
}
