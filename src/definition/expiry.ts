/** The argument of `ctx.expireIn`, and the name of `onExpire`. */
import { DataError } from "../model/data-error.ts";
import { shown } from "../model/shown.ts";
import { timerDelayMsMax } from "./timers.ts";

/** The name of `onExpire` among the operations; no handler's name can start like it. */
export const expireOperation = "(onExpire)";

/** Validates the argument of `ctx.expireIn`. @throws LatticeError `invalid_argument` */
export function checkLifetime(ms: unknown): asserts ms is number {
  if (ms === Infinity || (typeof ms === "number" && ms >= 0 && ms <= timerDelayMsMax)) return;
  const wanted = "it takes milliseconds from 0 to ten years, or Infinity";
  throw new DataError("invalid_argument", `ctx.expireIn (got ${shown(ms)})`, wanted);
}
