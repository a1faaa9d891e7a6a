/** Times the starts of a node that holds ordinary keys, each with several commits and a claim. */
import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";
import { connect, type Client } from "latticework/client";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { eachIndex } from "../../lib/each-index.ts";
import { keyOf } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { coldKeysBench } from "./bench.ts";
import type { Functions } from "./orders.ts";

const { name } = coldKeysBench;
const orderCount = Number(process.env["BENCH_ORDERS"] ?? 100_000);
/** Claims are reviewed after five seconds, and that work must not count as part of a start. */
const reviewMs = 8_000;
const timeoutMs = 120_000;

export async function measureRestarts(): Promise<JudgedTarget[]> {
  return [...(await restartsWith([])), ...(await restartsWith(["--cold-keys"]))];
}

async function restartsWith(flags: readonly string[]): Promise<JudgedTarget[]> {
  const args = [
    ...["--functions", "bench/cluster/cold-keys/orders.ts", "--data-dir", ownFolder()],
    ...["--id=shop", "--port=0", "--partitions=128", ...flags],
  ];
  let node = await NodeProcess.start(args);
  const targets: JudgedTarget[] = [];
  try {
    await using filler = await connect<Functions>({ nodes: [node.address] });
    await fill(filler);
    for (const end of ["kill", "leave"] as const) {
      const endedAt = performance.now();
      await node[end]();
      const begunAt = performance.now();
      node = await NodeProcess.start(args);
      const readyS = secondsSince(begunAt);
      await using client = await connect<Functions>({ nodes: [node.address] });
      assert.equal((await client.total("order", { timeoutMs })).count, orderCount);
      const after =
        end === "kill" ? "a kill" : `a stop of ${number((begunAt - endedAt) / 1_000)} s`;
      const says =
        `seconds to start with ${orderCount.toLocaleString("en-US")} orders ${flags.join(" ")}`.trim() +
        `, after ${after} (a search after ${number(secondsSince(begunAt))} s)`;
      targets.push(judgeValue({ name, says }, readyS));
    }
  } finally {
    await node.kill();
  }
  return targets;
}

async function fill(client: Client<Functions>): Promise<void> {
  const orderAt = (index: number) => client.get("order", keyOf(index));
  await eachIndex(0, orderCount, (index) => orderAt(index).place(index), 256);
  await eachIndex(0, orderCount, (index) => orderAt(index).pay(), 256);
  await pause(reviewMs);
}

function secondsSince(begunAt: number): number {
  return (performance.now() - begunAt) / 1_000;
}
