/** How long an entity remembers that a call ran: as long as the call may be repeated. */
import type { CallMetadata } from "../../model/call-metadata.ts";
import { outboxSender } from "../outbox/outbox-caller.ts";

/** How long after its deadline a call with an idempotency key may still be repeated. */
export const idempotencyKeyMs = 10 * 60 * 1_000;
/**
 * How long after its deadline a target remembers a sent call if the sender never reports it as
 * settled, for example because the sender's node died.
 */
export const untoldSendMs = 24 * 60 * 60 * 1_000;

/** Returns the cluster time, in milliseconds, until which retries of a call may arrive. */
export function comesUntil({ caller, number, path, endsAt, outbox }: CallMetadata): number {
  if (outbox) return endsAt + untoldSendMs;
  // Calls made on behalf of an outbox call are repeated with it.
  const isLasting = number === 0 || (path !== "" && outboxSender(caller) !== undefined);
  return isLasting ? endsAt + idempotencyKeyMs : endsAt;
}

/**
 * How far ahead a client's deadline may be, since the call must be remembered until then. A client
 * that states a later one is sent the cluster's time.
 */
export const endsAheadMsMax = 60 * 60 * 1_000;

/**
 * Returns the cluster time until which a call's failure is remembered. The record only has to stop
 * attempts already in flight: a webhook's idempotency key lasts for days, and its provider's later
 * retries must run.
 */
export function failsUntil(metadata: CallMetadata, now: number): number {
  const until = comesUntil(metadata);
  return metadata.number === 0 ? Math.min(until, now + endsAheadMsMax + idempotencyKeyMs) : until;
}
