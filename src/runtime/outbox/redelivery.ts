/** Whether and how soon to retry what nobody waits for, such as sends. */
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

/** Retrying cannot help. Everything else is retried for ever. */
export function isFinal({ code }: LatticeError): boolean {
  return finalCodes.has(code);
}

/**
 * Milliseconds until the next attempt.
 * @param attempts made so far, from 1
 * @param error of the last one, which may ask for a longer wait
 */
export function retryDelayMs(
  attempts: number,
  error: Pick<LatticeError, "retryAfterMs">,
  random: Random,
): number {
  return (error.retryAfterMs ?? 0) + fullJitterMs(backOff, attempts - 1, random);
}
