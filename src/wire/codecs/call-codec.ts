/**
 * The codecs of `call`, `reply` and `failure` messages. They are written by hand because they are
 * on the hot path, where a closure or a computed property per field would cost more than the rest
 * of the codec. Fields that most calls lack (age, chain, trace) take only a presence bit in the
 * `parts` byte. The payload comes last and needs no length, because it runs to the end of the
 * message.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import { readTraceparent, writeTraceparent } from "../../codec/traceparent-bytes.ts";
import { sharedEncoding } from "../../codec/value-bytes.ts";
import { plainMetadata, type CallName, type CallMetadata } from "../../model/call-metadata.ts";
import { errorCodes, LatticeError } from "../../model/error.ts";
import { clientLimits } from "../../model/client-limits.ts";
import type { LogPosition, SeenPosition } from "../../model/log-position.ts";
import {
  list,
  milliseconds,
  oneOf,
  optional,
  prose,
  struct,
  text,
  varint,
  type Field,
  type Incoming,
  type Outgoing,
} from "./field.ts";
import { traceparentLength } from "../../model/traceparent.ts";
import { acksByte, acksOf, callFlags, flagsOf, readFromOf, whenSplitOf } from "../call-flags.ts";
import {
  replyFlags,
  type CallMessage,
  type CallOrder,
  type FailureCode,
  type FailureMessage,
  type ReplyMessage,
} from "../messages.ts";

/**
 * The wire limit for a key. It is well above what `checkKey` allows, so that a slightly long key
 * gets a helpful error instead of a closed connection.
 */
export const keyBytesMax = 4096;
/** The wire limit for an entity name, `function/key`. */
export const entityBytesMax = keyBytesMax + clientLimits.nameLengthMax + 1;
const ageIdBytesMax = 256;
/**
 * The wire limit for a nested call's path, such as `2.1` for the first call made by a handler's
 * second call. The paths of calls nested 16 deep still fit.
 */
const pathBytesMax = 256;
const readTagBytesMax = 512;

const key = text(keyBytesMax);
const ageId = text(ageIdBytesMax);
const path = text(pathBytesMax);
const chain: Field<readonly string[]> = list(text(entityBytesMax), clientLimits.callDepthMax);
const readTag = text(readTagBytesMax);

/**
 * The codec of a log position and its term. The id of the process that leads the term is sent as an
 * interned string.
 */
const logPosition: Field<LogPosition> = {
  bytesMin: 3,
  write(to, { term, position }) {
    to.bytes.varint(term.number);
    to.names.write(to.bytes, term.process);
    to.bytes.varint(position);
  },
  read(from) {
    const term = { number: from.bytes.varint(), process: from.names.read(from.bytes) };
    return { term, position: from.bytes.varint() };
  },
};
export const seenPartitions: Field<readonly SeenPosition[]> = list(
  struct<SeenPosition>({ partition: varint, mark: logPosition }),
  clientLimits.seenPositionsMax,
);

/**
 * The bits of the byte that says which optional parts a call has. The top bit is kept free, so that
 * the byte can become a varint.
 */
const parts = {
  protection: 1,
  acks: 2,
  age: 4,
  chain: 8,
  seen: 16,
  trace: 32,
  principal: 64,
} as const;
const allParts = 127;

export function writeCall(to: Outgoing, call: CallMessage): void {
  const { bytes, names } = to;
  const { metadata } = call;
  const acks = acksByte(metadata.acks);
  const present = partsOf(call, acks);
  bytes.u8(present);
  bytes.varint(flagsOf(call));
  bytes.varint(call.id);
  bytes.varint(call.partition);
  bytes.u32(call.tableId);
  bytes.u8(call.hop);
  names.write(bytes, call.functionName);
  key.write(to, call.key);
  names.write(bytes, call.operation);
  milliseconds.write(to, call.timeoutMs);
  if ((present & parts.protection) !== 0) writeProtection(to, call);
  if (call.order !== undefined) writeOrder(to, call.order);
  if (metadata.user !== "") names.writeInline(bytes, metadata.user);
  if (acks !== 0) bytes.u8(acks);
  if ((present & parts.age) !== 0) {
    bytes.varint(metadata.ageTime);
    ageId.write(to, metadata.ageId);
  }
  if ((present & parts.chain) !== 0) {
    chain.write(to, metadata.chain);
    readTag.write(to, metadata.readTag);
  }
  if (call.seen !== undefined) logPosition.write(to, call.seen);
  if ((present & parts.trace) !== 0) writeTraceparent(bytes, metadata.trace);
  if (metadata.principal !== "") names.write(bytes, metadata.principal);
  bytes.raw(call.input);
}

function writeProtection(to: Outgoing, { metadata, received, settled }: CallMessage): void {
  const { bytes, names } = to;
  // There can be as many outboxes and timers as entities, so their names are not interned.
  if (metadata.outbox || (metadata.path !== "" && metadata.caller.startsWith("@")))
    names.writeInline(bytes, metadata.caller);
  else names.write(bytes, metadata.caller);
  bytes.varint(metadata.number);
  bytes.varint(received);
  bytes.varint(settled);
  bytes.varint(metadata.endsAt);
  path.write(to, metadata.path);
}

function partsOf({ metadata, received, seen }: CallMessage, acks: number): number {
  let present = 0;
  if (metadata.number !== 0 || received !== 0 || metadata.caller !== "")
    present |= parts.protection;
  if (acks !== 0) present |= parts.acks;
  if (metadata.ageTime !== 0 || metadata.ageId !== "") present |= parts.age;
  if (metadata.chain.length > 0 || metadata.readTag !== "") present |= parts.chain;
  if (seen !== undefined) present |= parts.seen;
  if (metadata.trace.length === traceparentLength) present |= parts.trace;
  if (metadata.principal !== "") present |= parts.principal;
  return present;
}

export function readCall(from: Incoming): CallMessage {
  const { bytes, names } = from;
  const present = readParts(bytes);
  const flags = bytes.varint();
  const id = bytes.varint();
  const partition = bytes.varint();
  const tableId = bytes.u32();
  const hop = bytes.u8();
  const functionName = names.read(bytes);
  const keyText = bytes.string(keyBytesMax);
  const operation = names.read(bytes);
  const timeoutMs = bytes.varint();
  const protection = readProtection(from, (present & parts.protection) !== 0);
  const order = (flags & callFlags.order) === 0 ? undefined : readOrder(from);
  const user = (flags & callFlags.user) === 0 ? "" : names.read(bytes);
  const acks = (present & parts.acks) === 0 ? undefined : acksOf(bytes.u8());
  const hasAge = (present & parts.age) !== 0;
  const ageTime = hasAge ? bytes.varint() : 0;
  const ageText = hasAge ? bytes.string(ageIdBytesMax) : "";
  const rare = present < parts.chain ? nothingRare : readRare(from, present);
  return {
    type: "call",
    id,
    partition,
    tableId,
    hop,
    functionName,
    key: keyText,
    operation,
    metadata: {
      caller: protection.caller,
      number: protection.number,
      path: protection.path,
      endsAt: protection.endsAt,
      principal: from.principal ?? rare.principal,
      user,
      outbox: (flags & callFlags.outbox) !== 0,
      acks,
      whenSplit: whenSplitOf(flags),
      readFrom: readFromOf(flags),
      inSession: (flags & callFlags.session) !== 0,
      ageTime,
      ageId: ageText,
      chain: rare.chain,
      trace: rare.trace,
      readTag: rare.readTag,
    },
    timeoutMs,
    received: protection.received,
    settled: protection.settled,
    order,
    retry: (flags & callFlags.retry) !== 0,
    degradedAllowed: (flags & callFlags.degradedAllowed) !== 0,
    piped: (flags & callFlags.piped) !== 0,
    seen: rare.seen,
    input: bytes.raw(bytes.remaining),
  };
}

type Protection = CallName & Pick<CallMessage, "received" | "settled">;

/**
 * Reads the fields that protect a call against running twice, or returns defaults if it has none.
 * The result is built by a single object literal, so that V8 can optimize the allocation away.
 */
function readProtection({ bytes, names }: Incoming, isProtected: boolean): Protection {
  return {
    caller: isProtected ? names.read(bytes) : "",
    number: isProtected ? bytes.varint() : 0,
    received: isProtected ? bytes.varint() : 0,
    settled: isProtected ? bytes.varint() : 0,
    endsAt: isProtected ? bytes.varint() : 0,
    path: isProtected ? bytes.string(pathBytesMax) : "",
  };
}

function writeOrder({ bytes, names }: Outgoing, { after, keyed }: CallOrder): void {
  bytes.varint(after);
  bytes.u8(keyed === undefined ? 0 : 1);
  if (keyed === undefined) return;
  names.write(bytes, keyed.caller);
  bytes.varint(keyed.number);
  bytes.varint(keyed.received);
}

function readOrder({ bytes, names }: Incoming): CallOrder {
  const after = bytes.varint();
  const keyed =
    bytes.u8() === 0
      ? undefined
      : { caller: names.read(bytes), number: bytes.varint(), received: bytes.varint() };
  return { after, keyed };
}

type Rare = Pick<CallMetadata, "chain" | "readTag" | "trace" | "principal"> &
  Pick<CallMessage, "seen">;

const nothingRare: Rare = Object.freeze({
  chain: plainMetadata.chain,
  readTag: "",
  seen: undefined,
  trace: "",
  principal: "",
});

function readRare(from: Incoming, present: number): Rare {
  return {
    chain: (present & parts.chain) === 0 ? plainMetadata.chain : chain.read(from),
    readTag: (present & parts.chain) === 0 ? "" : readTag.read(from),
    seen: (present & parts.seen) === 0 ? undefined : logPosition.read(from),
    trace: (present & parts.trace) === 0 ? "" : (readTraceparent(from.bytes) ?? ""),
    principal: (present & parts.principal) === 0 ? "" : from.names.read(from.bytes),
  };
}

function readParts(bytes: ByteReader): number {
  const present = bytes.u8();
  if (present > allParts) throw new MalformedBytes("has unknown parts");
  return present;
}

/** The error for a client's call that is too large to send, or `undefined`. */
export function oversizedInput(call: {
  readonly functionName: string;
  readonly key: string;
  readonly input: Uint8Array;
}): LatticeError | undefined {
  const most = clientLimits.clientPayloadBytesMax;
  if (call.input.length <= most) return undefined;
  const size = call.input.length.toLocaleString("en-US");
  const problem = `${call.functionName}/${call.key}: the input has ${size} bytes encoded`;
  return new LatticeError(
    "too_large",
    `${problem}, at most ${most.toLocaleString("en-US")} can be sent`,
  );
}

export function writeReply(to: Outgoing, reply: ReplyMessage): void {
  const { bytes } = to;
  bytes.varint(reply.id);
  bytes.u8(reply.flags);
  bytes.u8(reply.copies);
  bytes.u8(reply.hops);
  to.names.write(bytes, reply.node);
  if ((reply.flags & replyFlags.seen) !== 0) seenPartitions.write(to, reply.seen ?? []);
  bytes.raw(reply.value);
}

export function readReply(from: Incoming): ReplyMessage {
  const { bytes } = from;
  const id = bytes.varint();
  const flags = bytes.u8();
  return {
    type: "reply",
    id,
    flags,
    copies: bytes.u8(),
    hops: bytes.u8(),
    node: from.names.read(bytes),
    seen: (flags & replyFlags.seen) === 0 ? undefined : seenPartitions.read(from),
    value: readPayload(bytes),
  };
}

/**
 * Reads the rest of the message as an encoded value. Small integers are common results, so they are
 * returned as shared arrays to avoid an allocation.
 */
function readPayload(bytes: ByteReader): Uint8Array {
  if (bytes.remaining !== 1) return bytes.raw(bytes.remaining);
  const byte = bytes.u8();
  return sharedEncoding(byte) ?? Uint8Array.of(byte);
}

const failureCode: Field<FailureCode> = oneOf<FailureCode>([
  ...errorCodes,
  "degraded_offered",
  "late",
  "early",
]);

const failureReason = optional(prose);

export function writeFailure(to: Outgoing, failure: FailureMessage): void {
  to.bytes.varint(failure.id);
  failureCode.write(to, failure.code);
  to.bytes.u8(failure.indeterminate ? 1 : 0);
  milliseconds.write(to, failure.retryAfterMs);
  to.names.write(to.bytes, failure.node);
  to.names.write(to.bytes, failure.primary);
  prose.write(to, failure.call);
  prose.write(to, failure.message);
  failureReason.write(to, failure.reason);
  to.bytes.raw(failure.data);
}

export function readFailure(from: Incoming): FailureMessage {
  const { bytes } = from;
  const id = bytes.varint();
  const code = failureCode.read(from);
  const indeterminate = bytes.u8() !== 0;
  const retryAfterMs = bytes.varint();
  const node = from.names.read(bytes);
  const primary = from.names.read(bytes);
  const call = prose.read(from);
  const message = prose.read(from);
  const reason = failureReason.read(from);
  return {
    type: "failure",
    id,
    code,
    message,
    indeterminate,
    retryAfterMs,
    node,
    primary,
    call,
    data: bytes.raw(bytes.remaining),
    ...(reason !== undefined && { reason }),
  };
}
