/** The bytes of a call within a transaction, and of its answer. Only nodes of one protocol exchange them. */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { LatticeError, type ErrorCode, type ErrorDetails } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import type { CallMessage } from "../../wire/messages.ts";
import { attemptIdOf, type BranchName, type PartAnswer, type PartRequest } from "./messages.ts";
import { dataToSend, detailsOfData } from "../../model/inner-refusal.ts";

const earlierRuns = ["unknown", "noted", "forced"] as const;
const answerTypes = ["ok", "refused", "failed", "fatal", "gone", "unlocked"] as const;
const ofRequest = { isSerial: 1, isWrapped: 2, mayGoUnlocked: 4, hasPage: 8 } as const;
const ofAnswer = { hasDrawn: 1, hasWanted: 2 } as const;
const none: readonly never[] = [];
const to = new ByteWriter(32 * 1024);

export function encodeRequest(request: PartRequest): Uint8Array {
  const { ticket, metadata, page } = request;
  const conditions = page && encodeValue(page as Value);
  to.u8(
    Number(ticket.isSerial) * ofRequest.isSerial +
      Number(request.isWrapped) * ofRequest.isWrapped +
      Number(request.mayGoUnlocked) * ofRequest.mayGoUnlocked +
      Number(page !== undefined) * ofRequest.hasPage,
  );
  to.string(ticket.transaction);
  to.varint(ticket.run);
  to.string(ticket.coordinator);
  to.string(ticket.root);
  writeTexts(ticket.guardedWrites);
  to.string(metadata.caller);
  to.varint(metadata.number);
  to.string(metadata.path);
  to.string(request.path);
  to.string(request.operation);
  to.bytes(request.input);
  to.u8(earlierRuns.indexOf(request.earlierRun));
  writeTexts(request.abandoned);
  writeBranches(request.followed);
  if (conditions !== undefined) to.bytes(conditions);
  return to.take();
}

/** @param call the call whose input is the request. It carries the rest of the metadata. */
export function decodeRequest(call: CallMessage): PartRequest {
  const from = new ByteReader(call.input);
  const flags = from.u8();
  const transaction = from.string(Infinity);
  const run = from.varint();
  return {
    ticket: {
      id: attemptIdOf(transaction, run),
      transaction,
      run,
      coordinator: from.string(Infinity),
      root: from.string(Infinity),
      ageTime: call.metadata.ageTime,
      ageId: call.metadata.ageId,
      isSerial: (flags & ofRequest.isSerial) !== 0,
      guardedWrites: readTexts(from),
    },
    metadata: {
      ...call.metadata,
      caller: from.string(Infinity),
      number: from.varint(),
      path: from.string(Infinity),
    },
    path: from.string(Infinity),
    operation: from.string(Infinity),
    input: from.bytes(),
    timeoutMs: call.timeoutMs,
    isWrapped: (flags & ofRequest.isWrapped) !== 0,
    earlierRun: earlierRuns[from.u8()]!,
    mayGoUnlocked: (flags & ofRequest.mayGoUnlocked) !== 0,
    abandoned: readTexts(from),
    followed: readBranches(from),
    page:
      flags & ofRequest.hasPage ? (decodeValue(from.bytes()) as PartRequest["page"]) : undefined,
  };
}

export function encodeAnswer(answer: PartAnswer): Uint8Array {
  const { branches, abandoned, changed, searched, wanted } = answer.footprint;
  const isOk = answer.type === "ok";
  // This comes first, because nothing may fail once writing has begun.
  const result = isOk ? answer.value : "error" in answer ? encodeError(answer.error) : undefined;
  to.u8(answerTypes.indexOf(answer.type));
  to.u8(
    Number(isOk && answer.hasDrawn) * ofAnswer.hasDrawn +
      Number(wanted !== undefined) * ofAnswer.hasWanted,
  );
  writeBranches(branches);
  writeTexts(abandoned);
  writeTexts(changed);
  writeTexts(searched);
  if (wanted !== undefined) {
    to.string(wanted[0]);
    to.string(wanted[1]);
    to.varint(wanted[2]);
  }
  if (result !== undefined) to.bytes(result);
  return to.take();
}

export function decodeAnswer(bytes: Uint8Array): PartAnswer {
  const from = new ByteReader(bytes);
  const type = answerTypes[from.u8()]!;
  const flags = from.u8();
  const footprint = {
    branches: readBranches(from),
    abandoned: readTexts(from),
    changed: readTexts(from),
    searched: readTexts(from),
    wanted:
      flags & ofAnswer.hasWanted
        ? ([from.string(Infinity), from.string(Infinity), from.varint()] as const)
        : undefined,
  };
  if (type === "gone" || type === "unlocked") return { type, footprint };
  if (type !== "ok") return { type, footprint, error: decodeError(from.bytes()) };
  return { type, footprint, value: from.bytes(), hasDrawn: (flags & ofAnswer.hasDrawn) !== 0 };
}

function encodeError(error: LatticeError): Uint8Array {
  const { code, message, reason, key, call, retryAfterMs } = error;
  const data = dataToSend(error);
  const details = { function: error.function, reason, key, call, data, retryAfterMs };
  const present = Object.entries(details).filter(([, detail]) => detail !== undefined);
  return encodeValue([code, message, Object.fromEntries(present)] as Value);
}

function decodeError(bytes: Uint8Array): LatticeError {
  const [code, message, { data, ...details }] = decodeValue(bytes) as [
    ErrorCode,
    string,
    ErrorDetails,
  ];
  return new LatticeError(code, message, { ...details, ...detailsOfData(code, data) });
}

function writeTexts(texts: readonly string[]): void {
  to.varint(texts.length);
  for (const text of texts) to.string(text);
}

function readTexts(from: ByteReader): readonly string[] {
  let left = from.varint();
  if (left === 0) return none;
  const texts: string[] = [];
  for (; left > 0; left--) texts.push(from.string(Infinity));
  return texts;
}

function writeBranches(branches: readonly BranchName[]): void {
  to.varint(branches.length);
  for (const branch of branches) {
    to.string(branch[0]);
    to.string(branch[1]);
    to.varint(branch[2] ?? 0);
    to.varint(branch[3] ?? 0);
    to.u8(Number(branch[4] === true));
  }
}

function readBranches(from: ByteReader): readonly BranchName[] {
  let left = from.varint();
  if (left === 0) return none;
  const branches: BranchName[] = [];
  for (; left > 0; left--) {
    const load = [
      from.string(Infinity),
      from.string(Infinity),
      from.varint(),
      from.varint(),
    ] as const;
    branches.push(from.u8() === 0 ? load : [...load, true]);
  }
  return branches;
}
