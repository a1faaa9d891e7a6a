/**
 * Estimates how long a call has waited in its socket while this node stalled. Its timeout is
 * relative, so the call would otherwise get all of it again, and might begin after its caller has
 * given up.
 *
 * A protected call states its end in cluster time, which tells when it was sent. The caller's clock
 * may be wrong, so that is believed only if it falls within the stall. A call that may have waited
 * for all its time is answered `late`, and a caller that is still waiting sends it again at once.
 */
import type { CallMessage } from "../../wire/messages.ts";
import { isInternalName } from "../registry/internal-name.ts";
import { isPartOfCall } from "../turns/turn-request.ts";

/** How long before a stall a call may have been sent, and still have been on its way. */
const transitMsMax = 250;

/**
 * Returns the whole milliseconds to take from a call's timeout.
 * @param unreadMs the longest time that the call can have waited
 * @param time the cluster's time
 */
export function socketWaitMs(call: CallMessage, unreadMs: number, time: number): number {
  const { metadata, timeoutMs, operation } = call;
  if (metadata.outbox || isPartOfCall(call) || isInternalName(operation)) return 0;
  const ageMs = time - (metadata.endsAt - timeoutMs);
  const isCredible = ageMs > -transitMsMax && ageMs < unreadMs + transitMsMax;
  if (isCredible) return Math.max(0, Math.floor(Math.min(ageMs, unreadMs)));
  return unreadMs >= timeoutMs ? timeoutMs : 0;
}
