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
import type { CallMessage, FailureMessage, ReplyMessage } from "../../wire/messages.ts";
import { locksLost, notLed } from "./failures.ts";
import {
  attemptIdOf,
  callOperation,
  noFootprint,
  type BranchName,
  type EarlierRun,
  type PartAnswer,
  type PartRequest,
  type WantedKey,
} from "./messages.ts";
import type { Services } from "./services.ts";

type RequestTuple = readonly [
  ticket: readonly [
    transaction: string,
    run: number,
    coordinator: string,
    root: string,
    guardedWrites: readonly string[],
  ],
  flags: readonly [
    isSerial: boolean,
    isWrapped: boolean,
    EarlierRun,
    mayGoUnlocked: boolean,
    ...followed: BranchName[],
  ],
  name: readonly [caller: string, number: number, path: string],
  path: string,
  operation: string,
  input: Uint8Array,
  abandoned: readonly string[],
  page?: { readonly where?: Value },
];

type ErrorTuple = readonly [ErrorCode, message: string, ErrorDetails];
type AnswerTuple = readonly [
  PartAnswer["type"],
  result: Uint8Array | ErrorTuple | null,
  hasDrawn: boolean,
  branches: readonly BranchName[],
  abandoned: readonly string[],
  changed: readonly string[],
  searched: readonly string[],
  wanted?: WantedKey,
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
  const { self, values, partitions, scheduler } = services.runtime;
  return {
    runsOn: "key",
    serve: (call, address, origin) => {
      const { id } = call;
      const request = requestOf(values.decode(call.input) as RequestTuple, call);
      let isOver = false as boolean;
      const end = (message: ReplyMessage | FailureMessage): void => {
        isOver = true;
        origin.done(id);
        origin.answer(message);
      };
      const reply = (answer: PartAnswer): void =>
        end({ ...emptyReply(id, self), value: values.encode(tupleOfAnswer(answer)) });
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

function tupleOf(request: PartRequest): Value {
  const { ticket, metadata, path, operation, input, abandoned, page } = request;
  const tuple = [
    [ticket.transaction, ticket.run, ticket.coordinator, ticket.root, ticket.guardedWrites],
    [
      ticket.isSerial,
      request.isWrapped,
      request.earlierRun,
      request.mayGoUnlocked,
      ...request.followed,
    ],
    [metadata.caller, metadata.number, metadata.path],
    path,
    operation,
    input,
    abandoned,
  ] as const satisfies RequestTuple;
  return (page === undefined ? tuple : [...tuple, page]) as Value;
}

function requestOf(tuple: RequestTuple, call: CallMessage): PartRequest {
  const [
    [transaction, run, coordinator, root, guardedWrites],
    flags,
    name,
    path,
    operation,
    input,
    abandoned,
    page,
  ] = tuple;
  const [isSerial, isWrapped, earlierRun, mayGoUnlocked, ...followed] = flags;
  const metadata = { ...call.metadata, caller: name[0], number: name[1], path: name[2] };
  const { ageTime, ageId } = metadata;
  const id = attemptIdOf(transaction, run);
  const ticket = {
    id,
    transaction,
    run,
    coordinator,
    root,
    ageTime,
    ageId,
    isSerial,
    guardedWrites,
  };
  const { timeoutMs } = call;
  return {
    ticket,
    path,
    operation,
    input,
    metadata,
    timeoutMs,
    isWrapped,
    earlierRun,
    mayGoUnlocked,
    abandoned,
    followed,
    page,
  };
}

function tupleOfAnswer(answer: PartAnswer): Value {
  const { branches, abandoned, changed, searched, wanted } = answer.footprint;
  const isOk = answer.type === "ok";
  const result = isOk ? answer.value : "error" in answer ? tupleOfError(answer.error) : null;
  const tuple = [
    answer.type,
    result,
    isOk && answer.hasDrawn,
    branches,
    abandoned,
    changed,
    searched,
  ];
  return (wanted === undefined ? tuple : [...tuple, wanted]) as Value;
}

function tupleOfError(error: LatticeError): Value {
  const { code, message, reason, key, call, data, retryAfterMs } = error;
  const details = { function: error.function, reason, key, call, data, retryAfterMs };
  const present = Object.entries(details).filter(([, detail]) => detail !== undefined);
  return [code, message, Object.fromEntries(present)] satisfies ErrorTuple as Value;
}

function answerOf(tuple: AnswerTuple): PartAnswer {
  const [type, result, hasDrawn, branches, abandoned, changed, searched, wanted] = tuple;
  const footprint = { branches, abandoned, changed, searched, wanted };
  if (type === "ok") return { type, footprint, value: result as Uint8Array, hasDrawn };
  if (type === "gone" || type === "unlocked") return { type, footprint };
  return { type, footprint, error: new LatticeError(...(result as ErrorTuple)) };
}
