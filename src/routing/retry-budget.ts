/**
 * Limits retries after `overloaded` to a tenth of all calls: retries add load, and without a limit
 * they keep a cluster overloaded after the cause is gone. A short wait for a full outbox counts as
 * a fraction of a retry (`retry-policy.ts`).
 *
 * Source: token bucket of gRPC retry throttling (gRFC A6) and Finagle's `RetryBudget`.
 */

/** The fraction of a retry that each new call adds to the retry budget. */
const retryShare = 0.1;
/** The number of retries in a new caller's budget. */
export const retryReserve = 10;
const reserveMax = 100;

export class RetryBudget {
  #tokens = retryReserve;

  /** Adds a fraction of a retry to the budget. It is called once for each new call. */
  earn(): void {
    if (this.#tokens < reserveMax) this.#tokens += retryShare;
  }

  /**
   * Takes a retry, or a fraction of one, from the budget. Returns false if too little is left, in
   * which case the call must fail.
   */
  spend(share = 1): boolean {
    if (this.#tokens < share) return false;
    this.#tokens -= share;
    return true;
  }
}
