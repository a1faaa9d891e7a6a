/**
 * The operations that redeliver and discard refused sends. Like any call, they can be made on any
 * node, run as turns of the sending entity on its primary, and take effect once.
 */
import { quote } from "../../definition/checks/known-names.ts";
import { earlierRunWarning, isOfEarlierRun } from "../../model/earlier-runs.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { sendIdOf } from "../../runtime/outbox/outbox-caller.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import { isSameSend, type SendId } from "../../state/envelope/send.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import { resend } from "./resend.ts";

/** The operation that moves a refused send back into the outbox, in one commit. */
export const redeliverOperation = "(redeliver)";
/** The operation that redelivers a send even if it needs force. */
export const forceRedeliverOperation = "(force-redeliver)";
/** The operation that deletes a refused or pending send. */
export const discardOperation = "(discard)";
/** The operation that deletes the pending sends to a function or key, and returns their number. */
export const discardPendingOperation = "(discard-pending)";

/** Moves a refused send back into the outbox, unless it needs force. */
export function redeliver(draft: Draft, turn: Turn, id: unknown): void {
  const failed = draft.outbox.getFailed(failedSend(draft, turn, id))!;
  if (!isOfEarlierRun(failed)) return resend(draft, failed);
  const what = `the call ${quote(String(id))} can only be retried with force`;
  throw turnError(turn, "failed_precondition", `${what}: ${earlierRunWarning}`);
}

export function forceRedeliver(draft: Draft, turn: Turn, id: unknown): void {
  resend(draft, draft.outbox.getFailed(failedSend(draft, turn, id))!);
}

/** Deletes a refused or pending send. An attempt that is under way may still take effect. */
export function discard({ outbox }: Runtime, draft: Draft, turn: Turn, id: unknown): void {
  const parsed = sendIdOf(id);
  if (parsed !== undefined && draft.outbox.getFailed(parsed) === undefined) {
    const pending =
      draft.outbox.get(parsed) ?? outbox.gather(turn).find((send) => isSameSend(send, parsed));
    if (pending !== undefined) return draft.envelope.confirm([pending]);
  }
  draft.envelope.discardFailed(failedSend(draft, turn, id));
}

/** Creates `discardPendingOperation`. It leaves events and the runtime's own calls alone. */
export function discardPending({ registry, values, outbox }: Runtime): TurnOperation {
  return draftOperation(registry, (draft, turn) => {
    const { request } = turn;
    outbox.gather(turn);
    const target = values.decode(request.input);
    const sends = outbox
      .unanswered(request.address.partition, draft.entity)
      .filter(
        ({ functionName, key, operation }) =>
          !isInternalName(operation) &&
          (target === functionName || target === entityName(functionName, key)),
      );
    draft.envelope.confirm(sends);
    return sends.length;
  });
}

/** Creates an operation that applies `change` to the send whose id is its input. */
export function failedSendOperation(
  services: TurnServices,
  change: (draft: Draft, turn: Turn, id: unknown) => void,
): TurnOperation {
  const { registry, values } = services;
  return draftOperation(registry, (draft, turn) => {
    // As with a handler, a refusal depends on the state that the turn has read.
    turn.hasRun = true;
    try {
      change(draft, turn, values.decode(turn.request.input));
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  });
}

function failedSend({ outbox }: Draft, turn: Turn, id: unknown): SendId {
  const parsed = sendIdOf(id);
  if (parsed !== undefined && outbox.getFailed(parsed) !== undefined) return parsed;
  const name = quote(String(id));
  if (parsed !== undefined && outbox.pending.has(parsed)) {
    // The event `outbox.failed` comes before the failure is committed here.
    throw turnError(
      turn,
      "unavailable",
      `the send ${name} is still in the outbox; nothing took effect, try again`,
    );
  }
  throw turnError(
    turn,
    "not_found",
    `there is no failed send ${name}: it was redelivered or discarded`,
  );
}
