/**
 * A list of numbers that a job keeps for a day. It is stored as call records of a deleted internal
 * key. So it is replicated, goes cold and expires like any record, and needs no format of its own.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { jobRememberedMs } from "../../model/job.ts";
import type { Value } from "../../model/value.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { draftOperation, type TurnOperation } from "../../runtime/operations.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { okOutcome } from "../../state/envelope/outcome.ts";

const writeOperation = "(job-list-write)";
const readOperation = "(job-list-read)";
/** The most numbers in one commit. */
const partLength = 32 * 1024;

/** One record of a list. The parts are written from the highest number down to 1. */
interface Part {
  /** Tells apart the attempts to write a list, of which only a complete one counts. */
  readonly caller: string;
  readonly number: number;
  readonly until: number;
  readonly bytes: Uint8Array;
}

/** @throws LatticeError `unavailable` */
export async function writeList(
  runtime: Runtime,
  name: EntityName,
  list: readonly number[],
): Promise<void> {
  const caller = runtime.platform.ids.unique();
  const until = Math.ceil(runtime.clusterNow() + jobRememberedMs);
  for (let number = Math.max(1, Math.ceil(list.length / partLength)); number > 0; number--) {
    const writer = new ByteWriter();
    for (const item of list.slice((number - 1) * partLength, number * partLength)) writer.f64(item);
    const part = { caller, number, until, bytes: writer.take() } satisfies Part;
    await askKey(runtime, name, writeOperation, part);
  }
}

/** Reads a short list from its primary, wherever that is. @throws LatticeError `unavailable` */
export async function readList(
  runtime: Runtime,
  name: EntityName,
): Promise<readonly number[] | undefined> {
  return ((await askKey(runtime, name, readOperation, null)) as number[] | null) ?? undefined;
}

/** The list that an entity holds, or `undefined` if none has been written completely. */
export function listIn(entity: Entity | undefined): number[] | undefined {
  return partsIn(entity)?.flatMap(numbersOf);
}

/** Like `listIn`, but leaves the parts to be decoded one by one. */
export function partsIn(entity: Entity | undefined): Uint8Array[] | undefined {
  const records = entity?.dedupe.records() ?? [];
  const last = records.find(({ number }) => number === 1);
  if (last === undefined) return undefined;
  return records.flatMap(({ caller, outcome }) =>
    caller === last.caller && outcome.type === "ok" ? [outcome.value] : [],
  );
}

export function numbersOf(part: Uint8Array): number[] {
  const numbers: number[] = [];
  for (const reader = new ByteReader(part); reader.remaining > 0;) numbers.push(reader.f64());
  return numbers;
}

export function listOperations(runtime: Runtime): Record<string, TurnOperation> {
  const write = (draft: Draft, turn: Turn): void => {
    const { bytes, ...record } = runtime.values.decode(turn.request.input) as unknown as Part;
    writing(draft, turn);
    const outcome = okOutcome(bytes);
    draft.recordResult({ ...record, path: "", received: 0, settled: 0, digest: 0, outcome });
  };
  return {
    [writeOperation]: withMajority(runtime, write),
    [readOperation]: withMajority(runtime, ({ entity }) => listIn(entity) ?? null),
  };
}

/** Prepares a turn to store records: it waits for disks if there are any, and leaves its key deleted. */
export function writing(draft: Draft, turn: Turn): void {
  turn.acks = "kept";
  draft.delete();
}

export function withMajority(
  { registry }: Runtime,
  run: (draft: Draft, turn: Turn) => unknown,
): TurnOperation {
  return draftOperation(
    registry,
    (draft, turn) => {
      if (draft.isFork) throw new LatticeError("unavailable", "its partition has no majority");
      return run(draft, turn);
    },
    { isUpkeep: true },
  );
}

/** Calls one of a job's own keys. @throws LatticeError `unavailable` */
export async function askKey(
  { caller }: Runtime,
  name: EntityName,
  operation: string,
  input: Value,
): Promise<unknown> {
  try {
    return await caller.change(name, operation, input, { isProtected: false });
  } catch (cause) {
    // All these operations are safe to repeat, whatever went wrong.
    const message = `the job's list of keys cannot be reached: ${(cause as Error).message}`;
    throw new LatticeError("unavailable", message, { cause });
  }
}
