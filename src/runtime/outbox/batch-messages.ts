/**
 * The input and the answer of the internal operation that carries a batch of sends. Only nodes
 * exchange them, so they are not validated.
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { noBytes } from "../../model/empty.ts";
import { LatticeError, type ErrorCode } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";

export const batchOperation = "(batch)";
/** An answer is cut once its errors are this large. The sender asks again for the other ends. */
const errorsSizeMax = 512 * 1_024;

/** What differs between the calls of a batch. They share the rest of their metadata. */
export type BatchedCall = Pick<
  OutboxEntry,
  "number" | "operation" | "input" | "principal" | "trace"
>;

export interface BatchAnswer {
  /**
   * How the first calls ended, in order: `undefined` for one that took effect. Only the last error
   * can be one that calls for a retry.
   */
  readonly ends: readonly (LatticeError | undefined)[];
  /** How many of the first calls may have taken effect. The others have not. */
  readonly runCount: number;
}

export const tookEffect: BatchAnswer = { ends: [undefined], runCount: 0 };

/** The answer for a delivery of which only the first call has an end. */
export function endOfFirst(end: LatticeError | undefined): BatchAnswer {
  return { ends: [end], runCount: 0 };
}

/** The answer for a batch that has ended none of its calls. Its first call is retried at once. */
export function unanswered(runCount: number): BatchAnswer {
  return { ends: [], runCount };
}

type CallRow = [
  number: number,
  operation: string,
  input: Uint8Array,
  principal: string,
  trace: string,
];
type EndRow = [code: ErrorCode, message: string, retryAfterMs: number, data: Uint8Array] | null;

export function encodeBatch(calls: readonly BatchedCall[]): Uint8Array {
  return encodeValue(
    calls.map((call): CallRow => [
      call.number,
      call.operation,
      call.input,
      call.principal ?? "",
      call.trace ?? "",
    ]),
  );
}

export function decodeBatch(bytes: Uint8Array): BatchedCall[] {
  const rows = decodeValue(bytes) as CallRow[];
  return rows.map(([number, operation, input, principal, trace]) => ({
    number,
    operation,
    input,
    principal,
    trace,
  }));
}

export function encodeAnswer({ ends, runCount }: BatchAnswer): Uint8Array {
  const rows: EndRow[] = [];
  let size = 0;
  for (const end of ends) {
    if (size > errorsSizeMax) break;
    const data = end?.data === undefined ? noBytes : encodeValue(end.data as Value);
    rows.push(end === undefined ? null : [end.code, end.message, end.retryAfterMs ?? 0, data]);
    size += data.length + (end?.message.length ?? 0);
  }
  return encodeValue([rows, runCount]);
}

export function decodeAnswer(bytes: Uint8Array): BatchAnswer {
  const [rows, runCount] = decodeValue(bytes) as [EndRow[], number];
  return { ends: rows.map(errorOf), runCount };
}

function errorOf(row: EndRow): LatticeError | undefined {
  if (row === null) return undefined;
  const [code, message, retryAfterMs, bytes] = row;
  const data = bytes.length === 0 ? undefined : decodeValue(bytes);
  return new LatticeError(code, message, { retryAfterMs, data });
}
