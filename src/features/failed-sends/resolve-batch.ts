/** The operation that redelivers or discards the oldest failed sends of one key in one commit. */
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { sendIdText } from "../../runtime/outbox/outbox-caller.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { announceOperation, resend, sendsOfRetry } from "./resend.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { FailedSend } from "../../state/envelope/parked-sends.ts";
import { eachFailed, outboxBytesMax, sendBytes, sendsMax } from "../../state/envelope/outbox.ts";
import { bySendingOrder, type SendRequest } from "../../state/envelope/send.ts";
import { matchesSend, type SendFilter } from "./send-filter.ts";

export const resolveBatchOperation = "(resolve-failed)";

export interface BatchRequest {
  readonly action: "redeliver" | "force" | "discard";
  /**
   * The `until` of the previous batch, or `null` for the first. Sends that failed after this time
   * are left alone, so that a send which fails again is not redelivered forever.
   */
  readonly until: HybridTime | null;
  readonly filter?: SendFilter;
}

export interface BatchResult {
  readonly ids: readonly string[];
  readonly until: HybridTime;
  readonly hasMore: boolean;
  /** How many sends were passed over because they need force. The last batch has seen them all. */
  readonly needForceCount: number;
}

/** Redelivery leaves a quarter of the outbox free, because `ctx.send` fails if it is full. */
const batchMax = (sendsMax * 3) / 4;
const filledBytesMax = (outboxBytesMax * 3) / 4;
/** The size of the redelivered calls in an outbox, well below a follower's window for events. */
const redeliveredBytesMax = 256 * 1024;

export function resolveBatch({ registry, values }: TurnServices): TurnOperation {
  return draftOperation(registry, (draft, { request }) =>
    // Only nodes send this operation, so its input is trusted.
    resolveOldest(draft, values.decode(request.input) as Value & BatchRequest),
  );
}

function resolveOldest(draft: Draft, request: BatchRequest): BatchResult {
  const { name, outbox, hybridTime } = draft.entity;
  const { filter } = request;
  const until = request.until ?? hybridTime;
  const isDiscard = request.action === "discard";
  const admit = admission(draft);
  const ids: string[] = [];
  let needForceCount = 0;
  const isWanted = (send: FailedSend): boolean =>
    (send.failedAt ?? send.hybridTime) <= until && (!filter || matchesSend(filter, name, send));
  for (const send of eachFailed(outbox, bySendingOrder)) {
    if (!isWanted(send)) continue;
    if (request.action === "redeliver" && isOfEarlierRun(send)) {
      needForceCount += 1;
      continue;
    }
    const fits = isDiscard ? ids.length < batchMax : admit(sendsOfRetry(draft, send));
    if (!fits) return { ids, until, hasMore: true, needForceCount };
    if (isDiscard) draft.envelope.discardFailed(send);
    else resend(draft, send);
    ids.push(sendIdText(send));
  }
  return { ids, until, hasMore: false, needForceCount };
}

/** Returns a function that counts one more redelivery, and says whether it leaves room for live calls. */
function admission(draft: Draft): (sends: readonly SendRequest[]) => boolean {
  const { outbox } = draft;
  const loads = outbox.loadsBy(originOf);
  const earlier = loads.get("redelivery") ?? { count: 0, bytes: 0 };
  let count = earlier.count + (loads.get("handler")?.count ?? 0);
  let bytesLeft = Math.min(redeliveredBytesMax - earlier.bytes, filledBytesMax - outbox.bytes);
  return (sends) => {
    // The last call may exceed the bytes that are left, or a large one would never be sent.
    const fits =
      count + sends.length <= batchMax && bytesLeft > 0 && draft.envelope.canSend(...sends);
    count += sends.length;
    for (const send of sends) bytesLeft -= sendBytes(send);
    return fits;
  };
}

function originOf({ operation, wasParked }: SendRequest): string {
  if (wasParked || operation === announceOperation) return "redelivery";
  return isInternalName(operation) ? "runtime" : "handler";
}
