/**
 * What an operator can do with a finally refused call. These are internal operations of the sending
 * entity: like every call they can be made on any node, run on the primary in the order of the
 * entity's turns, and take effect once.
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

/** Removes it from the failed calls and sends it again, in one commit. */
export const redeliverOperation = "(redeliver)";
/** Removes it from the failed calls. */
export const discardOperation = "(discard)";

/** Changes the failed send that its input names. */
export function failedSendOperation(
  { registry, values }: TurnServices,
  change: (draft: Draft, id: SendId) => void,
): TurnOperation {
  return draftOperation(registry, (draft, turn) => {
    // Its refusals depend on the state it sees, as with a handler.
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
