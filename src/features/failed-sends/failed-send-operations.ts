/**
 * The operations that redeliver and discard refused sends. Like any call, they can be made on any
 * node, run as turns of the sending entity on its primary, and take effect once.
 */
import { quote } from "../../definition/checks/known-names.ts";
import { LatticeError } from "../../model/error.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { sendIdText } from "../../runtime/outbox/outbox-caller.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { SendId } from "../../state/envelope/send.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";

/** The operation that moves a refused send back into the outbox, in one commit. */
export const redeliverOperation = "(redeliver)";
/** The operation that deletes a refused send. */
export const discardOperation = "(discard)";

/** Creates an operation that applies `change` to the refused send whose id is its input. */
export function failedSendOperation(
  { registry, values }: TurnServices,
  change: (draft: Draft, id: SendId) => void,
): TurnOperation {
  return draftOperation(registry, (draft, turn) => {
    // As with a handler, a refusal depends on the state that the turn has read.
    turn.hasRun = true;
    try {
      change(draft, failedSend(draft, turn, values.decode(turn.request.input)));
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  });
}

function failedSend({ outbox }: Draft, turn: Turn, id: unknown): SendId {
  const failed = outbox.failed.find((send) => sendIdText(send) === id);
  if (failed !== undefined) return failed;
  const name = quote(String(id));
  if (outbox.entries.some((send) => sendIdText(send) === id)) {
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
    `there is no failed send ${name}: it was redelivered or discarded, or newer ones have replaced it`,
  );
}
