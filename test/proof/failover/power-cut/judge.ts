/**
 * Judges a run of `power-cut` in a process of its own: reads through a fresh client what every entity
 * remembers, and compares it with the load generator's record, call by call.
 * Usage: `tsx judge.ts STORY.json CALLS.jsonl`; prints one line of JSON.
 */
import { readFile } from "node:fs/promises";
import { connect, type Client } from "latticework/client";
import { readRecords } from "../../../support/record-file.ts";
import { filledKey, type DeedRecord } from "./messages.ts";
import type { Functions } from "./functions.ts";
import type { DeedJudgement, DeedStory } from "./story.ts";

const readersAtOnce = 512;
/** What nobody shows for so long is lost to its callers. */
const readTimeoutMs = 10_000;
const examplesMax = 5;

const memoryLost = "of them lost, as may be";

const counts: Record<string, number> = {
  "durable calls": 0,
  "of them answered": 0,
  "memory calls": 0,
  "of them answered from memory": 0,
  [memoryLost]: 0,
  indeterminate: 0,
  "of them done": 0,
  refused: 0,
  consequences: 0,
  "entities read": 0,
};
const faults: Record<string, number> = {
  "durable calls lost": 0,
  "calls that count twice": 0,
  "refused calls that were done": 0,
  "consequences lost": 0,
  "consequences that count twice": 0,
  "consequences without a cause": 0,
  "durable answers that were not synced": 0,
  "filled entities lost": 0,
  "entities filled twice": 0,
  "entities that nobody could read": 0,
};
const examples: Record<string, string[]> = {};

/** What an entity remembers, by the names of calls. */
interface Remembered {
  readonly deeds: Readonly<Record<string, number>>;
  readonly consequences: Readonly<Record<string, number>>;
}

function count(name: string): void {
  counts[name] = (counts[name] ?? 0) + 1;
}

function fault(name: string, example: string): void {
  faults[name] = (faults[name] ?? 0) + 1;
  const some = (examples[name] ??= []);
  if (some.length < examplesMax) some.push(example);
}

async function forEach(
  keys: readonly string[],
  run: (key: string) => Promise<void>,
): Promise<void> {
  let next = 0;
  const reader = async (): Promise<void> => {
    while (next < keys.length) await run(keys[next++]!);
  };
  await Promise.all(Array.from({ length: readersAtOnce }, reader));
}

async function readAll(
  client: Client<Functions>,
  calls: readonly DeedRecord[],
): Promise<ReadonlyMap<string, Remembered>> {
  const keys = new Set(calls.flatMap(({ key, input }) => [key, input.at]));
  const remembered = new Map<string, Remembered>();
  await forEach([...keys], async (key) => {
    const handle = client.get("deed", key).with({ timeoutMs: readTimeoutMs });
    const read = await handle.read().catch(() => undefined);
    if (read === undefined) fault("entities that nobody could read", key);
    else remembered.set(key, read);
    count("entities read");
  });
  return remembered;
}

async function readFilled(client: Client<Functions>, entities: number): Promise<void> {
  const keys = Array.from({ length: entities }, (_, n) => filledKey(n));
  await forEach(keys, async (key) => {
    const handle = client.get("deed", key).with({ timeoutMs: readTimeoutMs });
    const filled = await handle.filled().catch(() => undefined);
    if (filled === undefined) fault("entities that nobody could read", key);
    else if (filled === 0) fault("filled entities lost", key);
    else if (filled > 1) fault("entities filled twice", key);
  });
}

function judgeCall(call: DeedRecord, remembered: ReadonlyMap<string, Remembered>): void {
  const { from, answer, input, key } = call;
  const { name, consequence } = input;
  count(`${from} calls`);
  const own = remembered.get(key);
  const other = consequence === "timer" ? own : remembered.get(input.at);
  // That is told elsewhere.
  if (own === undefined || other === undefined) return;
  const done = own.deeds[name] ?? 0;
  if (answer.type === "ok") judgeAnswered(call, done);
  else if (answer.indeterminate) {
    count("indeterminate");
    if (done > 0) count("of them done");
  } else {
    count("refused");
    if (done > 0) fault("refused calls that were done", name);
  }
  if (done > 1) fault("calls that count twice", name);

  if (consequence !== "none") judgeConsequence(call, done, other.consequences[name] ?? 0);
}

function judgeConsequence({ from, input }: DeedRecord, done: number, followed: number): void {
  const { name, consequence } = input;
  const example = `${name} (${from}, ${consequence})`;
  if (followed > 0) count("consequences");
  if (followed > 1) fault("consequences that count twice", example);
  if (done > 0 && followed === 0) fault("consequences lost", example);
  if (done === 0 && followed > 0) fault("consequences without a cause", example);
}

function judgeAnswered({ from, answer, input }: DeedRecord, done: number): void {
  if (from === "memory") {
    count("of them answered from memory");
    if (done === 0) count(memoryLost);
    return;
  }
  count("of them answered");
  if (done === 0) fault("durable calls lost", `${input.name} (${input.consequence})`);
  if (answer.type === "ok" && answer.synced !== true) {
    fault("durable answers that were not synced", input.name);
  }
}

async function judge(storyFile: string, callsFile: string): Promise<DeedJudgement> {
  const story = JSON.parse(await readFile(storyFile, "utf8")) as DeedStory;
  const calls = (await readRecords(callsFile)) as DeedRecord[];
  const client = await connect<Functions>({ nodes: story.addresses });
  const remembered = await readAll(client, calls);
  await readFilled(client, story.entities);
  await client.close();
  for (const call of calls) judgeCall(call, remembered);
  return { counts, faults, examples };
}

const [storyFile = "", callsFile = ""] = process.argv.slice(2);
console.log(JSON.stringify(await judge(storyFile, callsFile)));
