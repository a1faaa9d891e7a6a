/**
 * The stored form of a journal. Each note is the value `[seed, readings, rest]`. Those that version
 * 0.7.0 stored have only the first two. The rest is binary,
 * because a value may not have as many parts as a long run has steps.
 */
import { ByteReader } from "../../../codec/byte-reader.ts";
import { ByteWriter } from "../../../codec/byte-writer.ts";
import { decodeValue, encodeValue } from "../../../codec/value-bytes.ts";
import { LatticeError, type ErrorCode, type ErrorDetails } from "../../../model/error.ts";
import type { Value } from "../../../model/value.ts";
import type { RandomState } from "../../../platform/seeded-random.ts";
import {
  effects,
  emptyScript,
  errorOf,
  stepKinds,
  type Opening,
  type Retry,
  type Script,
  type Step,
} from "./step.ts";

/** A note either adds to the script of the notes before it, or replaces them all with an opening. */
export interface Note {
  /** The new draws, and the steps that are new or have a new outcome. */
  readonly added: Script;
  readonly opening: Opening | undefined;
  /** Whether callees get the ids that version 0.7.0 gave them (`../earlier-ids.ts`). */
  readonly hasEarlierIds: boolean;
  /** What makes the ids of timers and tasks unique under an idempotency key (`../drawing.ts`). */
  readonly salt: number | undefined;
}

type Stored = readonly [seed: RandomState | null, readings: readonly number[], rest?: Uint8Array];

const writer = new ByteWriter();

export function encodeNote({ added, opening, hasEarlierIds, salt }: Note): Uint8Array {
  writeFlags(hasEarlierIds, opening !== undefined, salt !== undefined);
  if (salt !== undefined) writer.f64(salt);
  writeList(added.steps, writeStep);
  if (opening !== undefined) writeOpening(opening);
  const stored: Stored = [added.seed ?? null, added.readings, writer.take()];
  return encodeValue(stored as Value);
}

export function decodeNote(bytes: Uint8Array): Note {
  const [seed, readings, rest] = decodeValue(bytes) as unknown as Stored;
  const drawn = { seed: seed ?? undefined, readings };
  if (rest === undefined)
    return {
      added: { ...emptyScript, ...drawn },
      opening: undefined,
      hasEarlierIds: true,
      salt: undefined,
    };
  const from = new ByteReader(rest);
  const [hasEarlierIds, hasOpening, hasSalt] = readFlags(from);
  const salt = hasSalt ? from.f64() : undefined;
  const added = { steps: readList(from, readStep), ...drawn };
  return { added, opening: hasOpening ? readOpening(from) : undefined, hasEarlierIds, salt };
}

function writeOpening({ script, retry, isComplete, isUndoing, stallCount }: Opening): void {
  writeFlags(isComplete, isUndoing, retry !== undefined);
  writer.varint(stallCount);
  writeScript(script);
  if (retry !== undefined) writeRetry(retry);
}

function readOpening(from: ByteReader): Opening {
  const [isComplete, isUndoing, hasRetry] = readFlags(from);
  const stallCount = from.varint();
  const script = readScript(from);
  const retry = hasRetry ? readRetry(from) : undefined;
  return { script, retry, isComplete, isUndoing, stallCount };
}

function writeRetry(retry: Retry): void {
  writeFlags(retry.isExplained, retry.fallback !== undefined, retry.mayNeedNewTime);
  writer.u8(retry.fallbackLevel);
  writeList(retry.expected, writeStep);
  writeList(retry.others, writeStep);
  writeList([...retry.epochs], ([key, epoch]) => {
    writer.string(key);
    writer.varint(epoch);
  });
  writeList(retry.tried, (handler) => writer.string(handler));
  if (retry.fallback !== undefined) writeScript(retry.fallback);
}

function readRetry(from: ByteReader): Retry {
  const [isExplained, hasFallback, mayNeedNewTime] = readFlags(from);
  return {
    isExplained,
    mayNeedNewTime,
    fallbackLevel: from.u8(),
    expected: readList(from, readStep),
    others: readList(from, readStep),
    epochs: new Map(readList(from, () => [readText(from), from.varint()])),
    tried: readList(from, readText),
    fallback: hasFallback ? readScript(from) : undefined,
  };
}

function writeScript({ steps, seed, readings }: Script): void {
  writeList(steps, writeStep);
  writeList(seed ?? [], (word) => writer.f64(word));
  writeList(readings, (number) => writer.f64(number));
}

function readScript(from: ByteReader): Script {
  const steps = readList(from, readStep);
  const words = readList(from, () => from.f64());
  const seed = words.length === 0 ? undefined : (words as unknown as RandomState);
  return { steps, seed, readings: readList(from, () => from.f64()) };
}

function writeStep(step: Step): void {
  const error = errorOf(step);
  writeFlags(step.hadRandom, step.answer !== undefined, error !== undefined, step.pinsDraws);
  writer.u8(stepKinds.indexOf(step.kind));
  writer.u8(effects.indexOf(step.effect));
  for (const text of [step.key, step.operation, step.digest]) writer.string(text);
  for (const number of [step.repeat, step.ordinal, step.madeAt, step.readingCount, step.seenAt])
    writer.varint(number);
  for (const count of step.drawn) writer.varint(count);
  if (error !== undefined) writeError(error);
  else if (step.answer !== undefined) writer.bytes(step.answer as Uint8Array);
}

function readStep(from: ByteReader): Step {
  const [hadRandom, hasAnswer, hasError, pinsDraws] = readFlags(from);
  return {
    kind: stepKinds[from.u8()]!,
    effect: effects[from.u8()]!,
    key: readText(from),
    operation: readText(from),
    digest: readText(from),
    repeat: from.varint(),
    ordinal: from.varint(),
    madeAt: from.varint(),
    readingCount: from.varint(),
    seenAt: from.varint(),
    drawn: [from.varint(), from.varint()],
    hadRandom,
    pinsDraws,
    answer: hasError ? readError(from) : hasAnswer ? from.bytes() : undefined,
  };
}

/** The texts of an error are written as JSON, which also takes those that are not valid Unicode. */
function writeError(error: LatticeError): void {
  const { code, message, reason, indeterminate, retryAfterMs, node, key, call, data } = error;
  const details = {
    reason,
    indeterminate,
    retryAfterMs,
    node,
    function: error.function,
    key,
    call,
  };
  writer.string(JSON.stringify([code, message, details]));
  writer.bytes(data === undefined ? new Uint8Array() : encodeValue(data as Value));
}

function readError(from: ByteReader): LatticeError {
  const [code, message, details] = JSON.parse(readText(from)) as [ErrorCode, string, ErrorDetails];
  const bytes = from.bytes();
  const data = bytes.length === 0 ? undefined : decodeValue(bytes);
  return new LatticeError(code, message, { ...details, data });
}

function writeFlags(first: boolean, second: boolean, third = false, fourth = false): void {
  writer.u8((first ? 1 : 0) | (second ? 2 : 0) | (third ? 4 : 0) | (fourth ? 8 : 0));
}

function readFlags(from: ByteReader): [boolean, boolean, boolean, boolean] {
  const flags = from.u8();
  return [(flags & 1) !== 0, (flags & 2) !== 0, (flags & 4) !== 0, (flags & 8) !== 0];
}

function writeList<T>(items: readonly T[], write: (item: T) => void): void {
  writer.varint(items.length);
  for (const item of items) write(item);
}

function readList<T>(from: ByteReader, read: (from: ByteReader) => T): T[] {
  return Array.from({ length: from.varint() }, () => read(from));
}

function readText(from: ByteReader): string {
  return from.string(Infinity);
}
