/**
 * Judges a run of `three-hosts` in a process of its own, on the client's machine: each count is read
 * by a fresh client and compared with the load generator's record.
 * Usage: `tsx judge.ts CALLS.jsonl ADDRESS …`; prints one line of JSON.
 */
import { connect } from "latticework/client";
import { readRecords, type CallRecord } from "../../../support/record-file.ts";
import type { Functions } from "../../support/tallies/functions.ts";
import type { HostsJudgement } from "./judgement.ts";

const readTimeoutMs = 10_000;

interface Told {
  readonly functionName: "tally" | "strictTally";
  readonly key: string;
  acknowledged: number;
  indeterminate: number;
}

function tellByEntity(calls: readonly CallRecord[]): Told[] {
  const told = new Map<string, Told>();
  for (const { functionName, key, answer } of calls) {
    const name = `${functionName}/${key}`;
    const of = told.get(name) ?? {
      functionName: functionName as Told["functionName"],
      key,
      acknowledged: 0,
      indeterminate: 0,
    };
    told.set(name, of);
    if (answer.type === "ok") of.acknowledged += 1;
    else if (answer.indeterminate) of.indeterminate += 1;
  }
  return [...told.values()];
}

const [recordFile = "", ...nodes] = process.argv.slice(2);
const calls = await readRecords(recordFile);
const client = await connect<Functions>({ nodes });
const judgement: HostsJudgement = {
  calls: calls.length,
  failed: calls.filter(({ answer }) => answer.type === "failed").length,
  answeredBy: [
    ...new Set(calls.flatMap(({ answer }) => (answer.type === "ok" ? [answer.node] : []))),
  ],
  lost: 0,
  tooMany: 0,
};
const totals = { lost: 0, tooMany: 0 };
await Promise.all(
  tellByEntity(calls).map(async ({ functionName, key, acknowledged, indeterminate }) => {
    const handle = client.get(functionName, key).with({ timeoutMs: readTimeoutMs });
    // What nobody shows is lost to its callers.
    const total = await handle.read().catch(() => 0);
    totals.lost += Math.max(0, acknowledged - total);
    totals.tooMany += Math.max(0, total - acknowledged - indeterminate);
  }),
);
await client.close();
console.log(JSON.stringify({ ...judgement, ...totals }));
