/**
 * Sends a failed call again. It gets a new number, so a send of its own goes ahead of it, and tells the
 * target which failed work it continues (`runtime/context/work.ts`).
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { isOfEarlierRun } from "../../model/earlier-runs.ts";
import type { Value } from "../../model/value.ts";
import { originOf } from "../../runtime/context/call-id.ts";
import { recordAlias, workUnder } from "../../runtime/context/work.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { FailedSend } from "../../state/envelope/parked-sends.ts";
import type { SendRequest } from "../../state/envelope/send.ts";

/** The operation that announces a retry. */
export const announceOperation = "(retries)";

/**
 * Names the failed send. Its principal is given if the retry is to keep its `ctx.callId`. Version 0.8.0
 * has stored only the first two fields.
 */
type Announcement = readonly [
  caller: string,
  number: number,
  principal?: string | null,
  isForced?: boolean,
];

/** Returns the sends that a retry takes, the last of which is the call itself. */
export function sendsOfRetry(draft: Draft, failed: FailedSend): SendRequest[] {
  const { functionName, key, writer, number, principal = "" } = failed;
  const isRefusal = failed.failedAt === undefined || failed.isRefusal === true;
  const announcement: Announcement = [
    outboxCaller(draft.entity.name, writer),
    number,
    isRefusal ? null : principal,
    isOfEarlierRun(failed),
  ];
  const input = encodeValue(announcement as Value).slice();
  return [{ functionName, key, operation: announceOperation, input }, failed];
}

/** Moves a failed send back into the outbox. If it needs force, the caller must have checked for that. */
export function resend(draft: Draft, failed: FailedSend): void {
  for (const announcement of sendsOfRetry(draft, failed).slice(0, -1))
    draft.envelope.send(announcement);
  draft.envelope.resendFailed(failed);
}

/** Creates `announceOperation`. The sends of one commit have consecutive numbers. */
export function announce(services: TurnServices): TurnOperation {
  return draftOperation(
    services.registry,
    (draft, { request: { address, input, metadata } }) => {
      const [caller, number, principal, isForced = false] = services.values.decode(
        input,
      ) as unknown as Announcement;
      const work = workUnder({ caller, number }, draft.entity);
      const keepsId = typeof principal === "string";
      const origin = keepsId ? (work.origin ?? originOf(principal, { caller, number })) : undefined;
      const next = { caller: metadata.caller, number: metadata.number + 1 };
      recordAlias(draft, services, next, { ...work, origin, isForced: isForced || work.isForced });
      // The record of this send would otherwise keep the key of a function without state alive.
      if (services.registry.isStateless(address.functionName)) draft.delete();
    },
    { isUpkeep: true },
  );
}
