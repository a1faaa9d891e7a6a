/** The operation that redelivers or discards the oldest failed sends of one key in one commit. */
import type { HybridTime } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { sendIdText } from "../../runtime/outbox/outbox-caller.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import { eachFailed, sendsMax } from "../../state/envelope/outbox.ts";
import { compareSends, type SendRequest, type TimedSend } from "../../state/envelope/send.ts";

export const resolveBatchOperation = "(resolve-failed)";

export interface BatchRequest {
  readonly action: "redeliver" | "discard";
  /**
   * The `until` of the previous batch, or `null` for the first. Sends that failed after this time
   * are left alone, so that a send which fails again is not redelivered forever.
   */
  readonly until: HybridTime | null;
}

export interface BatchResult {
  readonly ids: readonly string[];
  readonly until: HybridTime;
  readonly hasMore: boolean;
}

/** Redelivery leaves a quarter of the outbox free, because `ctx.send` fails if it is full. */
const batchMax = (sendsMax * 3) / 4;

export function resolveBatch({ registry, values }: TurnServices): TurnOperation {
  return draftOperation(registry, (draft, { request }) =>
    // Only nodes send this operation, so its input is trusted.
    resolveOldest(draft, values.decode(request.input) as Value & BatchRequest),
  );
}

function resolveOldest(draft: Draft, request: BatchRequest): BatchResult {
  const { outbox, hybridTime } = draft.entity;
  const until = request.until ?? hybridTime;
  const isDiscard = request.action === "discard";
  const room = batchMax - (isDiscard ? 0 : (outbox.loadsBy(originOf).get("handler")?.count ?? 0));
  const ids: string[] = [];
  if (isDiscard) acknowledgeLosses(draft);
  for (const send of eachFailed(outbox, bySendingOrder)) {
    if ((send.failedAt ?? send.hybridTime) > until) continue;
    if (!hasRoomFor(send)) return { ids, until, hasMore: true };
    if (isDiscard) draft.discardFailed(send);
    else draft.resendFailed(send);
    ids.push(sendIdText(send));
  }
  return { ids, until, hasMore: false };

  function hasRoomFor(send: SendRequest): boolean {
    return ids.length < room && (isDiscard || draft.canSend(send));
  }
}

function acknowledgeLosses(draft: Draft): void {
  const { lostCount, losses } = draft.outbox.parked;
  if (lostCount > 0) draft.noteLosses({ total: losses.total, acknowledged: losses.total });
}

function originOf({ operation }: SendRequest): string {
  return isInternalName(operation) ? "runtime" : "handler";
}

/** A refusal does not record when it was sent, but the numbers of one writer give the order. */
function bySendingOrder(a: TimedSend, b: TimedSend): number {
  return a.writer === b.writer ? a.number - b.number : compareSends(a, b);
}
