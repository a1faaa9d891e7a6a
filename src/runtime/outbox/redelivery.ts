/** Decides whether and when to retry background calls, such as sends. */
import { fullJitterMs, type BackOff } from "../../model/back-off.ts";
import type { ErrorCode, LatticeError } from "../../model/error.ts";
import type { Random } from "../../model/random.ts";

const backOff: BackOff = { baseMs: 50, maxMs: 10_000 };

const finalCodes: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  "invalid_argument",
  "not_found",
  "already_exists",
  "failed_precondition",
  "unauthenticated",
  "permission_denied",
  "too_large",
  "handler_error",
]);

/**
 * Whether an error is permanent, so that retrying cannot help. All other errors are retried
 * indefinitely.
 */
export function isFinal({ code }: LatticeError): boolean {
  return finalCodes.has(code);
}

/**
 * Returns the milliseconds until the next attempt.
 * @param attempts the number of attempts so far, at least 1
 * @param error the last attempt's error, which may ask for a longer wait
 */
export function retryDelayMs(
  attempts: number,
  error: Pick<LatticeError, "retryAfterMs">,
  random: Random,
): number {
  return (error.retryAfterMs ?? 0) + fullJitterMs(backOff, attempts - 1, random);
}
