/**
 * Carries a call within a transaction to its key's primary. It has no call record, so it is repeated
 * only if it has not begun. All later failures travel inside the answer.
 */
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError } from "../../model/error.ts";
import { emptyReply } from "../../runtime/calls/newest-read.ts";
import { failureOf } from "../../runtime/calls/served-call.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { InternalOperation } from "../../runtime/operations.ts";
import type { Ask, AskRequest } from "../../runtime/turns/ports.ts";
import type { FailureMessage, ReplyMessage } from "../../wire/messages.ts";
import { decodeAnswer, decodeRequest, encodeAnswer, encodeRequest } from "./call-bytes.ts";
import { locksLost, notLed } from "./failures.ts";
import { callOperation, noFootprint, type PartAnswer, type PartRequest } from "./messages.ts";
import type { Services } from "./services.ts";

export function callRemotely(
  { caller }: Runtime,
  { functionName, key, signal }: AskRequest,
  request: PartRequest,
  done: (answer: PartAnswer) => void,
): Ask {
  const call = {
    functionName,
    key,
    operation: callOperation,
    isQuery: false,
    input: encodeRequest(request),
    metadata: { ...request.metadata, caller: plainMetadata.caller, number: 0, path: "", endsAt: 0 },
    timeoutMs: request.timeoutMs,
    numbers: { settled: 0 },
    isRetry: false,
    session: undefined,
  };
  return caller.callUntil(
    signal,
    (end) => {
      if (end.type === "ok") done(decodeAnswer(end.value));
      else
        done({ type: "failed", error: withoutEffect(end.error, request), footprint: noFootprint });
    },
    call,
  );
}

/** Rewords the failure of a call's transport. Whatever the call has done, it never commits. */
function withoutEffect(error: LatticeError, { operation }: PartRequest): LatticeError {
  const { code, message, retryAfterMs, cause } = error;
  if (error.indeterminate && (error.retryable || code === "indeterminate")) return locksLost();
  return new LatticeError(
    code,
    message.replace(callOperation, () => operation),
    { retryAfterMs, cause },
  );
}

export function serveRemoteCalls(services: Services): InternalOperation {
  const { self, partitions, scheduler } = services.runtime;
  return {
    runsOn: "key",
    serve: (call, address, origin) => {
      const { id } = call;
      const request = decodeRequest(call);
      let isOver = false as boolean;
      const end = (message: ReplyMessage | FailureMessage): void => {
        isOver = true;
        origin.done(id);
        origin.answer(message);
      };
      const reply = (answer: PartAnswer): void =>
        end({ ...emptyReply(id, self), value: encodeAnswer(answer) });
      if (!partitions.isPrimary(address.partition)) {
        if (request.mayGoUnlocked && partitions.isServing(address.partition))
          reply({ type: "unlocked", footprint: noFootprint });
        else end(failureOf(id, notLed(address.name), self));
        return undefined;
      }
      const served = services.serve(address, request, reply);
      if (isOver) return undefined;
      return {
        // A caller on this node must first fail with its own reason.
        cancel: () => scheduler.defer(() => served.cancel(locksLost())),
      };
    },
  };
}
