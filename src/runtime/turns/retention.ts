/** How long an entity remembers that a call ran: as long as the call may be repeated. */
import type { CallMetadata, CallName } from "../../model/call-metadata.ts";
import { idempotencyKeyMsMin } from "../../state/envelope/day-records.ts";
import { outboxSender } from "../outbox/outbox-caller.ts";

/**
 * How long after its commit an outbox call may be delivered. To deliver it later, the sender's
 * partition must first commit an extended delivery deadline.
 */
export const deliveryWindowMs = 60_000;
/**
 * How long past its deadline an outbox call is remembered for deduplication if its sender never
 * confirms that retries have ended, for example because the sender's node died. It outlasts an outage
 * of the sender's owners, after which they deliver again what was still in the outbox.
 */
export const untoldSendMs = 30 * 24 * 60 * 60 * 1_000;
/**
 * How long a *lasting* record is kept, which tells a retry of failed work what it continues. It outlasts an
 * outage, and the week of a failed task.
 */
export const lastingMs = 30 * 24 * 60 * 60 * 1_000;

/** Whether a call is an ask below a send or trigger, whose handler is repeated for as long as it takes. */
export function isBackgroundAsk({ caller, number, path }: CallName): boolean {
  return path !== "" && number !== 0 && outboxSender(caller) !== undefined;
}

/** Returns the cluster time, in milliseconds, until which retries of a call may arrive. */
export function comesUntil(call: CallName & Partial<Pick<CallMetadata, "outbox">>): number {
  if (call.outbox === true) return call.endsAt + untoldSendMs;
  return call.number === 0 ? call.endsAt + idempotencyKeyMsMin : call.endsAt;
}

/**
 * How far in the future the deadline of a client's call may be. It is limited because the call must
 * be remembered for deduplication until then. A call with a later deadline is refused, and the
 * refusal tells the client the cluster's time.
 */
export const endsAheadMsMax = 60 * 60 * 1_000;

/**
 * Returns the cluster time until which a call's failure is remembered. The record only has to stop
 * attempts already in flight, so it may expire before the call's idempotency key does. Otherwise a
 * failed webhook, whose key lasts for days, would not run when its provider retries it.
 * @param leftMs the time until the call's deadline
 */
export function failsUntil(metadata: CallMetadata, now: number, leftMs: number): number {
  const until = comesUntil(metadata);
  const outlastsCall = metadata.number === 0 && metadata.endsAt > now + endsAheadMsMax;
  return outlastsCall ? Math.ceil(now + Math.min(Math.max(0, leftMs), endsAheadMsMax)) : until;
}
