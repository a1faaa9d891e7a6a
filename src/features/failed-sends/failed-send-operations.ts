/**
 * What an operator can do with a finally refused call. These are internal operations of the sending
 * entity: like every call they can be made on any node, run on the primary in the order of the
 * entity's turns, and take effect once.
 */
import { quote } from "../../definition/checks/known-names.ts";
import { LatticeError } from "../../model/error.ts";
import type { Draft } from "../../state/draft.ts";
import type { SendId } from "../../state/envelope/send.ts";
import { internalOperation } from "../../runtime/registry/internal-operation.ts";
import type { RegisteredOperation, Registry } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { TurnRequest } from "../../runtime/turns/turn-request.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";

/** Removes it from the failed calls and sends it again, in one commit. */
export const redeliverOperation = "(redeliver)";
/** Removes it from the failed calls. */
export const discardOperation = "(discard)";

/** How users name a sent call; its input to these operations. */
export function sendIdText({ writer, number }: SendId): string {
  return `${writer.toString(36)}-${number.toString(36)}`;
}

/** The operation of a request that names one of these; others are the functions' own. */
export function failedSendOperation(
  registry: Registry,
  values: ValueCodec,
  { address, operation }: TurnRequest,
): RegisteredOperation | undefined {
  const isRedelivery = operation === redeliverOperation;
  if (!isRedelivery && operation !== discardOperation) return undefined;
  const change = (draft: Draft, turn: Turn): void => {
    const id = failedSend(draft, turn, values.decode(turn.request.input));
    if (isRedelivery) draft.resendFailed(id);
    else draft.discardFailed(id);
  };
  const run = (draft: Draft, turn: Turn): void => {
    // Its refusals depend on the state it sees, as with a handler.
    turn.hasRun = true;
    try {
      change(draft, turn);
    } catch (error) {
      throw error instanceof LatticeError ? turn.refuse(error) : error;
    }
  };
  return internalOperation(registry, address.functionName, run, operation);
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
