/**
 * The route of `latticework/http` (`wire/http-call.ts`). An attempt takes the same way as one that
 * arrives over a WebSocket, so it has the same permissions, results and errors.
 */
import { catalogueEntry, entryFor, isQuery } from "../client/call-preparation.ts";
import { decodeValue, encodeValue } from "../codec/value-bytes.ts";
import {
  checkStatelessCall,
  mergeCallOptions,
  noCallOptions,
  type CallOptions,
} from "../definition/calling/call-options.ts";
import {
  boolean,
  integer,
  invalid,
  isRecord,
  milliseconds,
  type OptionRule,
} from "../definition/checks/options.ts";
import { metadataOfCall, plainMetadata, type CallName } from "../model/call-metadata.ts";
import { unconnectedSuffix } from "../model/ids.ts";
import { limits } from "../model/limits.ts";
import { checkKey, wellFormed } from "../model/names.ts";
import { checkValue } from "../model/value-check.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { sha256 } from "../platform/node/sha256.ts";
import type { Timers } from "../platform/platform.ts";
import type { HttpAnswer } from "../transport/http.ts";
import {
  callerOfHash,
  sampleShare,
  type AnswerSample,
  type CallTerms,
  type HttpAttempt,
  type HttpOutcome,
} from "../wire/http-call.ts";
import { replyFlags, type CallMessage, type CatalogueEntry } from "../wire/messages.ts";
import type { AdmittedRequest } from "./authorization.ts";
import type { AbandonedCallLimiter } from "./abandoned-call-limiter.ts";
import { checkMethod } from "./router.ts";
import { answerWithBeats } from "./slow-answer.ts";

/** The largest input, and room for the rest of an attempt. */
const bodyBytesMax = limits.clientPayloadBytesMax + 8 * 1024;
const beatMsMin = 50;
/** A smaller result is always sent whole. */
const sampledBytesMin = 16 * 1024;
const sampleBytesMin = 4 * 1024;
/** The result of a run of this length is sent whole, because it would cost too much to get again. */
const dearRunMs = 1_000;

export async function answerClient(
  node: LatticeNode,
  request: AdmittedRequest,
  limiter: AbandonedCallLimiter,
  timers: Timers,
): Promise<HttpAnswer> {
  checkMethod(request, "POST");
  const { http, principal } = request;
  const attempt = attemptOf(await http.readBody(bodyBytesMax));
  const { functionName, operation } = attempt;
  const { caller, clients, routes, turns } = node.parts;
  const { clock } = node.parts.foundation.platform;
  clients.checkAccepting();
  checkKey(attempt.key);
  const entry = entryFor(catalogueEntry(routes, functionName), operation);
  const terms = termsOf(entry, operation);
  const options = mergeCallOptions(noCallOptions, attempt.options);
  if (entry.stateless) checkStatelessCall(functionName, options);
  const isAgreed = attempt.kind === terms.kind && attempt.deadlineMs === terms.deadlineMs;
  const serve = () => clients.serveOne(callOf(attempt, options, principal.id), principal);
  const arrivedAt = clock.now();
  const encoded = (answer?: HttpOutcome["answer"]): Uint8Array => {
    const sample = attempt.takesSample ? sampleOf(answer, clock.now() - arrivedAt) : undefined;
    const outcome: HttpOutcome = {
      answer: answer && sample === undefined ? encodable(answer) : undefined,
      sample,
      terms,
      whenSplit: entry.whenSplit,
      time: caller.knowsTime ? caller.endAfter(0) : 0,
      principal: principal.id,
    };
    return encodeValue(checkValue(outcome, "answer"));
  };
  const answer = isAgreed
    ? limiter.limit(turns, { http, path: [functionName] }, serve)
    : Promise.resolve(undefined);
  return answerWithBeats(timers, answer.then(encoded), attempt.beatMs);
}

function sampleOf(answer: HttpOutcome["answer"], workMs: number): AnswerSample | undefined {
  if (answer?.type !== "reply" || answer.value.length < sampledBytesMin) return undefined;
  if (workMs >= dearRunMs && (answer.flags & replyFlags.fromDedupe) === 0) return undefined;
  const wholeBytes = answer.value.length;
  const bytes = answer.value.subarray(0, Math.max(sampleBytesMin, wholeBytes * sampleShare));
  return { bytes, wholeBytes, workMs };
}

/** Replaces half a character in a failure's texts, as the encoding for a WebSocket does. */
function encodable(answer: NonNullable<HttpOutcome["answer"]>): HttpOutcome["answer"] {
  if (answer.type === "reply") return answer;
  const { message, reason } = answer;
  return { ...answer, message: wellFormed(message), ...(reason && { reason: wellFormed(reason) }) };
}

function termsOf(entry: CatalogueEntry, operation: string): CallTerms {
  const ofHandler = entry.stateless ? "stateless" : "protected";
  return { kind: isQuery(entry, operation) ? "query" : ofHandler, deadlineMs: entry.deadlineMs };
}

function callOf(attempt: HttpAttempt, options: CallOptions, principal: string): CallMessage {
  const { functionName, key, operation, input, ageTime } = attempt;
  const name = nameOf(attempt, options);
  const behalf = { principal, inSession: false };
  const metadata = metadataOfCall(name, behalf, options, attempt.kind === "query");
  return {
    type: "call",
    id: 0,
    partition: 0,
    tableId: 0,
    hop: 1,
    functionName,
    key,
    operation,
    metadata: Object.assign(metadata, { ageTime, ageId: ageIdOf(attempt, name) }),
    timeoutMs: attempt.timeoutMs,
    received: name.number,
    settled: name.number,
    order: undefined,
    retry: attempt.retry,
    degradedAllowed: attempt.degradedAllowed,
    piped: false,
    seen: undefined,
    input,
  };
}

/** Returns the id by which a call's copies find its run (`runtime/calls/shared-runs.ts`), or "". */
function ageIdOf({ ageId }: HttpAttempt, { caller, number }: CallName): string {
  if (ageId !== "") return ageId + unconnectedSuffix;
  // The caller of a lane ends in that suffix too.
  return number === 0 ? "" : `${number}:${caller}`;
}

function nameOf({ kind, secret, number, endsAt }: HttpAttempt, options: CallOptions): CallName {
  if (kind !== "protected") return plainMetadata;
  const { idempotencyKey } = options;
  if (idempotencyKey !== undefined) return { caller: idempotencyKey, number: 0, path: "", endsAt };
  if (secret === "" || number === 0) throw invalid("the call", "it needs a secret and a number");
  return { caller: callerOfHash(sha256(secret)), number, path: "", endsAt };
}

const text: OptionRule = { wanted: "a string", accepts: (value) => typeof value === "string" };
const id: OptionRule = {
  wanted: "at most 64 characters of base64",
  accepts: (value) => typeof value === "string" && /^[\w+/]{0,64}$/.test(value),
};
const whole = integer(0, Number.MAX_SAFE_INTEGER);
const beat = integer(beatMsMin, limits.deadlineMsMax);
const rules = Object.entries<OptionRule>({
  kind: text,
  deadlineMs: milliseconds(limits.deadlineMsMax),
  functionName: text,
  key: text,
  operation: text,
  input: { wanted: "bytes", accepts: (value) => ArrayBuffer.isView(value) },
  options: { wanted: "an object", accepts: isRecord },
  timeoutMs: integer(1, limits.deadlineMsMax),
  secret: id,
  number: whole,
  endsAt: whole,
  ageTime: whole,
  ageId: id,
  retry: boolean,
  degradedAllowed: boolean,
  beatMs: { wanted: beat.wanted, accepts: (value) => value === undefined || beat.accepts(value) },
  takesSample: { wanted: boolean.wanted, accepts: (value) => boolean.accepts(value ?? false) },
} satisfies Record<Exclude<keyof HttpAttempt, "nonce">, OptionRule>);

/** Decodes and validates an attempt. Unknown fields are ignored, so that later clients can add some. */
function attemptOf(body: Uint8Array): HttpAttempt {
  const attempt = Object(decodeValue(body)) as Record<string, unknown>;
  for (const [name, { accepts, wanted }] of rules)
    if (!accepts(attempt[name])) throw invalid("the call", `${name} must be ${wanted}`);
  return attempt as unknown as HttpAttempt;
}
