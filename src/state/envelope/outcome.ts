/** How a call ended, as recorded in the dedupe table. A retry gets the same outcome. */
import { emptyBytes } from "../../codec/byte-reader.ts";
import { hash53 } from "../../codec/hash53.ts";
import { sharedEncoding } from "../../codec/value-bytes.ts";
import type { ErrorCode } from "../../model/error.ts";
import type { SeenPosition } from "../../model/log-position.ts";

export type Outcome =
  /**
   * The call succeeded. `value` is its encoded result, empty for `undefined`. `seen` lists the log
   * positions that its nested calls observed. They are stored because the caller's session needs
   * them, and a retry does not run the nested calls again.
   */
  | { readonly type: "ok"; readonly value: Uint8Array; readonly seen?: readonly SeenPosition[] }
  /** The call failed. `data` is the encoded data of `ctx.fail`, empty for none. */
  | {
      readonly type: "failed";
      readonly code: ErrorCode;
      readonly message: string;
      readonly data: Uint8Array;
    };

export function okOutcome(value: Uint8Array, seen?: readonly SeenPosition[]): Outcome {
  return seen === undefined || seen.length === 0
    ? { type: "ok", value }
    : { type: "ok", value, seen };
}

/** The estimated memory size of one `SeenPosition`. */
const seenPositionBytes = 150;

export function outcomeBytes(outcome: Outcome): number {
  return outcome.type === "ok"
    ? outcome.value.length + seenPositionBytes * (outcome.seen?.length ?? 0)
    : outcome.message.length + outcome.data.length + outcome.code.length;
}

/** The shared outcome of successful calls without a result, which includes all delivered sends. */
const noResult: Outcome = { type: "ok", value: emptyBytes };

/** Whether an outcome says only that its call took effect. */
export function isBareSuccess(outcome: Outcome): boolean {
  return outcome.type === "ok" && outcome.value.length === 0 && outcome.seen === undefined;
}

/**
 * The largest call outcome, in bytes, that is copied out of its buffer. Larger ones fill most of
 * the buffer, so copying would save little memory.
 */
const copiedBytesMax = 1_024;

/**
 * The outcome with its own copy of the bytes. Encoded bytes are a view, which would keep the whole
 * underlying buffer alive.
 */
export function ownOutcome(outcome: Outcome): Outcome {
  const bytes = outcome.type === "ok" ? outcome.value : outcome.data;
  if (bytes.length > copiedBytesMax) return outcome;
  if (isBareSuccess(outcome)) return noResult;
  if (outcome.type === "failed") return { ...outcome, data: ownBytes(bytes) };
  return okOutcome(ownBytes(bytes), outcome.seen);
}

function ownBytes(bytes: Uint8Array): Uint8Array {
  if (bytes.length === 0) return emptyBytes;
  return (bytes.length === 1 ? sharedEncoding(bytes[0]!) : undefined) ?? bytes.slice();
}

const digestModulus = 2 ** 53;
const noInputDigest = hash53(new Uint8Array(0));
/** The maximum number of operation names whose hashes are cached. */
const operationDigestsMax = 4_096;
const operationDigests = new Map<string, number>();

/**
 * A 53-bit hash of a call's handler name, encoded input and principal. A retry must have the same
 * hash, which exposes a caller that reuses a call number for a different call.
 */
export function callDigest(operation: string, input: Uint8Array, principal = ""): number {
  const name = operationDigests.get(operation) ?? operationDigest(operation);
  const call = sum(name, input.length === 0 ? noInputDigest : hash53(input));
  return principal === "" ? call : sum(call, hash53(principal));
}

/** Adds modulo 2^53, without an intermediate result that would lose precision. */
function sum(a: number, b: number): number {
  return a >= digestModulus - b ? a - (digestModulus - b) : a + b;
}

function operationDigest(operation: string): number {
  const digest = hash53(operation);
  if (operationDigests.size < operationDigestsMax) operationDigests.set(operation, digest);
  return digest;
}
