/**
 * Sends a failed call again. It gets a new number, so a send of its own goes ahead of it, and tells the
 * target which failed work it continues (`runtime/context/work.ts`).
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { aliasOf, aliasRecord } from "../../runtime/context/work.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { clusterMs, type TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { SendId, SendRequest } from "../../state/envelope/send.ts";

/** The operation that announces a retry. Its input is the caller id and the number of the failed send. */
export const announceOperation = "(retries)";

type Failed = SendId & SendRequest;

/** Returns the sends that a retry takes, the last of which is the call itself. */
export function sendsOfRetry(draft: Draft, failed: Failed, services: TurnServices): SendRequest[] {
  const { functionName, key, writer, number } = failed;
  if (services.registry.isStateless(functionName)) return [failed];
  const input = encodeValue([outboxCaller(draft.entity.name, writer), number]).slice();
  return [{ functionName, key, operation: announceOperation, input }, failed];
}

export function resend(draft: Draft, failed: Failed, services: TurnServices): void {
  for (const announcement of sendsOfRetry(draft, failed, services).slice(0, -1))
    draft.send(announcement);
  draft.resendFailed(failed);
}

/** Creates `announceOperation`. The sends of one commit have consecutive numbers. */
export function announce(services: TurnServices): TurnOperation {
  return draftOperation(
    services.registry,
    (draft, { request: { input, metadata } }) => {
      const [caller, number] = services.values.decode(input) as readonly [string, number];
      const work = aliasOf({ caller, number }, draft.entity);
      const next = { caller: metadata.caller, number: metadata.number + 1 };
      if (work !== undefined) draft.recordNote(aliasRecord(next, work, clusterMs(services)));
    },
    { isUpkeep: true },
  );
}
