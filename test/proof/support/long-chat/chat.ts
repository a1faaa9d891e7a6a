/** Writes and checks the messages of a room. Each message follows from its number. */
import { isDeepStrictEqual } from "node:util";
import type { Client } from "latticework/client";
import type { Functions, MessageKey, Row } from "./functions.ts";

/** With texts of this length, 400,000 messages nearly fill a key. */
const textLength = 88;
const rowsPerCall = 1_000;

export function roomOf(client: Client<Functions>, key: string) {
  return client.get("room", key).with({ timeoutMs: 60_000 });
}

export type Room = ReturnType<typeof roomOf>;

export function messageKey(n: number): MessageKey {
  return [1_800_000_000_000 + 250 * n, `m${n}`];
}

export function rowOf(n: number): Row {
  const text = `message ${n} `.padEnd(textLength, "lorem ipsum ");
  return [messageKey(n), { from: `user${n % 97}`, text }];
}

/** Writes the messages from number `start` up to, but not including, `end`. */
export async function fill(room: Room, start: number, end: number): Promise<void> {
  for (const rows of batches(start, end)) await room.say(rows);
}

/** Reads a room that should hold `count` messages, and counts its wrong, missing and extra rows. */
export async function countWrongRows(room: Room, count: number): Promise<number> {
  let wrongCount = Math.abs((await room.size()) - count);
  for (const rows of batches(0, count)) {
    const found = await room.page({ gte: rows[0]![0], limit: rows.length });
    wrongCount += rows.filter((row, at) => !isDeepStrictEqual(found[at], row)).length;
  }
  return wrongCount;
}

function* batches(start: number, end: number): Generator<Row[]> {
  for (let first = start; first < end; first += rowsPerCall) {
    const length = Math.min(rowsPerCall, end - first);
    yield Array.from({ length }, (_, at) => rowOf(first + at));
  }
}
