/**
 * The record of a call with an idempotency key is needed for a few minutes, and wanted for a day. If
 * there is room, it is stored as a *day record*: its caller's name gets a mark, and it ends later.
 * The mark tells which records may be cut short (`features/memory/idempotency-keys.ts`).
 */
import type { EndedCall } from "./call-record.ts";

/** How long after its deadline a call with an idempotency key may be repeated. */
export const idempotencyKeyMs = 24 * 60 * 60 * 1_000;
/** The part of that time which is kept even if memory runs short. */
export const idempotencyKeyMsMin = 10 * 60 * 1_000;
export const addedMs = idempotencyKeyMs - idempotencyKeyMsMin;

/** Begins the caller of a day record. Clients may not use it. */
const dayMark = "\n";

export function dayName(caller: string): string {
  return dayMark + caller;
}

export function isDayName(caller: string): boolean {
  return caller.startsWith(dayMark);
}

/** Returns the name that a caller has whether or not its record is kept for a day. */
export function plainName(caller: string): string {
  return isDayName(caller) ? caller.slice(dayMark.length) : caller;
}

export function dayRecordOf(call: EndedCall): EndedCall {
  return { ...call, caller: dayName(call.caller), until: call.until + addedMs };
}
