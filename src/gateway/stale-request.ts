/**
 * Refuses a call that may have spent its whole timeout in a socket while this node stalled. HTTP
 * does not say when a request was sent. Only a timeout that the caller has stated counts, because
 * some hosts suspend a process until its next request arrives.
 */
import type { CallOptions } from "../definition/calling/call-options.ts";
import { LatticeError } from "../model/error.ts";
import type { NodePlatform } from "../platform/platform.ts";
import type { HttpRequest } from "../transport/http.ts";

/** Shorter stalls, such as garbage collections, are too common to refuse calls on suspicion. */
const stallMsMin = 500;

/** @throws LatticeError `overloaded` */
export function refuseIfStale(
  { clock, loopDelay }: Pick<NodePlatform, "clock" | "loopDelay">,
  http: Pick<HttpRequest, "ageMsMax">,
  { timeoutMs, idempotencyKey }: CallOptions,
): void {
  if (timeoutMs === undefined) return;
  const unreadMs = loopDelay.unreadMs?.(clock.now(), timeoutMs) ?? 0;
  const waitedMsMax = Math.min(unreadMs, http.ageMsMax ?? 0);
  if (waitedMsMax < Math.max(timeoutMs, stallMsMin)) return;
  const why = `this node has stalled for longer than the call's timeout of ${timeoutMs} ms`;
  // An earlier request with the same idempotency key may have run.
  const indeterminate = idempotencyKey !== undefined;
  throw new LatticeError("overloaded", `${why}; nothing took effect`, { indeterminate });
}
