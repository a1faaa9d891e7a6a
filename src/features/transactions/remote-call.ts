/**
 * Carries a call within a transaction to its key's primary. It has no call record, so it is repeated
 * only if it has not begun. All later failures travel inside the answer.
 */
import { plainMetadata } from "../../model/call-metadata.ts";
import { LatticeError, type ErrorCode, type ErrorDetails } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import { emptyReply } from "../../runtime/calls/newest-read.ts";
import { failureOf } from "../../runtime/calls/served-call.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { InternalOperation } from "../../runtime/operations.ts";
import type { Ask, AskRequest } from "../../runtime/turns/ports.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { locksLost, notLed } from "./failures.ts";
import {
  attemptIdOf,
  callOperation,
  type BranchName,
  type PartAnswer,
  type PartRequest,
} from "./messages.ts";
import type { Services } from "./services.ts";

type RequestTuple = readonly [
  ticket: readonly [transaction: string, run: number, coordinator: string, root: string],
  flags: readonly [isNested: boolean, isSerial: boolean],
  name: readonly [caller: string, number: number, path: string],
  path: string,
  operation: string,
  input: Uint8Array,
  page?: { readonly where?: Value },
];

type ErrorTuple = readonly [ErrorCode, message: string, ErrorDetails];
type AnswerTuple = readonly [
  PartAnswer["type"],
  readonly BranchName[],
  Uint8Array | ErrorTuple | null,
];

export function callRemotely(
  { caller, values }: Runtime,
  { functionName, key, signal }: AskRequest,
  request: PartRequest,
  done: (answer: PartAnswer) => void,
): Ask {
  const call = {
    functionName,
    key,
    operation: callOperation,
    isQuery: false,
    input: values.encode(tupleOf(request)),
    metadata: { ...request.metadata, caller: plainMetadata.caller, number: 0, path: "", endsAt: 0 },
    timeoutMs: request.timeoutMs,
    numbers: { settled: 0 },
    isRetry: false,
    session: undefined,
  };
  return caller.callUntil(
    signal,
    (end) => {
      if (end.type === "ok") done(answerOf(values.decode(end.value) as AnswerTuple));
      else done({ type: "failed", error: withoutEffect(end.error, request), branches: [] });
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
  const { self, values, partitions, scheduler } = services.runtime;
  return {
    runsOn: "key",
    serve: (call, address, origin) => {
      const { id } = call;
      if (!partitions.isPrimary(address.partition)) {
        origin.done(id);
        origin.answer(failureOf(id, notLed(address.name), self));
        return undefined;
      }
      const request = requestOf(values.decode(call.input) as RequestTuple, call);
      let isOver = false as boolean;
      const served = services.serve(address, request, (answer) => {
        isOver = true;
        const value = values.encode([answer.type, answer.branches, resultOf(answer)]);
        origin.done(id);
        origin.answer({ ...emptyReply(id, self), value });
      });
      if (isOver) return undefined;
      return {
        // A caller on this node must first fail with its own reason.
        cancel: () => scheduler.defer(() => served.cancel(locksLost())),
        follow: (probe) => served.follow?.(probe) ?? null,
      };
    },
  };
}

function tupleOf({ ticket, metadata, path, operation, input, page }: PartRequest): Value {
  const tuple = [
    [ticket.transaction, ticket.run, ticket.coordinator, ticket.root],
    [ticket.isNested, ticket.isSerial],
    [metadata.caller, metadata.number, metadata.path],
    path,
    operation,
    input,
  ] as const satisfies RequestTuple;
  return page === undefined ? tuple : [...tuple, page as Value];
}

function requestOf(tuple: RequestTuple, call: CallMessage): PartRequest {
  const [[transaction, run, coordinator, root], flags, name, path, operation, input, page] = tuple;
  const [isNested, isSerial] = flags;
  const metadata = { ...call.metadata, caller: name[0], number: name[1], path: name[2] };
  const { ageTime, ageId } = metadata;
  const id = attemptIdOf(transaction, run);
  const ticket = { id, transaction, run, coordinator, root, ageTime, ageId, isNested, isSerial };
  return { ticket, path, operation, input, metadata, timeoutMs: call.timeoutMs, page };
}

function resultOf(answer: PartAnswer): Value {
  if (answer.type === "ok") return answer.value;
  return "error" in answer ? tupleOfError(answer.error) : null;
}

function tupleOfError(error: LatticeError): Value {
  const { code, message, reason, key, call, data, retryAfterMs } = error;
  const details = { function: error.function, reason, key, call, data, retryAfterMs };
  const present = Object.entries(details).filter(([, detail]) => detail !== undefined);
  return [code, message, Object.fromEntries(present)] satisfies ErrorTuple as Value;
}

function answerOf([type, branches, result]: AnswerTuple): PartAnswer {
  if (type === "ok") return { type, branches, value: result as Uint8Array };
  if (type === "gone" || type === "unlocked") return { type, branches };
  return { type, branches, error: new LatticeError(...(result as ErrorTuple)) };
}
