/** The operation with which an operator cancels a timer. */
import { expireOperation } from "../../definition/expiry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";

/**
 * Cancels the timer whose id is the input, and returns whether there was one. On an expired key,
 * the id `onExpire` skips that handler.
 */
export const cancelTimerOperation = "(cancel-timer)";

export function timerCancellation({ registry, values, expiryNow }: Runtime): TurnOperation {
  return draftOperation(registry, (draft, { request }) => {
    const id = values.decode(request.input) as string;
    const now = expiryNow();
    if (!draft.entity.hasExpired(now)) return draft.timers.cancel(id);
    const expiry = draft.entity.expiryTimer(expireOperation);
    return id === "onExpire" && expiry !== undefined && draft.take(expiry, now);
  });
}
