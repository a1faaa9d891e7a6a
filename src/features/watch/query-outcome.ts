/** Converts the end of a watched query's run into what happens to its watches. */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { distinctReason, type LatticeError } from "../../model/error.ts";
import { dataToSend } from "../../model/inner-refusal.ts";
import type { Value } from "../../model/value.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import type { QueryOutcome, WatchFailure } from "./subscriptions/watchers.ts";

export function queryOutcome(outcome: TurnOutcome, isStuck: boolean): QueryOutcome {
  if (outcome.type === "failed") return failedOutcome(outcome.error, isStuck);
  if (outcome.type !== "ok") return { type: "later" };
  const value = outcome.value.length === 0 ? undefined : decodeValue(outcome.value);
  return { type: "value", reading: { value, degraded: outcome.degraded } };
}

export function failedOutcome(error: LatticeError, isStuck = false): QueryOutcome {
  if (error.code === "deadline_exceeded")
    return { type: "timeout", isStuck, message: error.message };
  return error.retryable ? { type: "later" } : { type: "failed", ...watchFailureOf(error) };
}

export function watchFailureOf(error: LatticeError): WatchFailure {
  const { code, message } = error;
  const data = dataToSend(error);
  return {
    code,
    message,
    ...distinctReason(error),
    ...(data !== undefined && { data: encodeValue(data as Value) }),
  };
}
