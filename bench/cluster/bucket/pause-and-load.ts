/** Measures how long a cut holds up a caller, and how long a node takes to load a gigabyte. */
import { readdirSync } from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { connect } from "latticework/client";
import { leadTheirShares } from "../../../scripts/cluster/lead-their-shares.ts";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { instantFolder, instantNameOf } from "../../../src/features/bucket/format/instant.ts";
import { keyOf } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { median } from "../../lib/statistics.ts";
import { judgeWorst, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { fill } from "../cold-keys/fill.ts";
import type { Functions } from "../cold-keys/functions.ts";
import { orderBytes, orderLines } from "../stored-keys/data.ts";
import { bucketBench } from "./bench.ts";

const { name } = bucketBench;
const warmUpMs = 10_000;
const measureMs = 20_000;
/** A call counts as held up by a cut if it runs within this time of the cut's instant. */
const nearMs = 20;
const cartCount = 1e9 / orderBytes;

export async function measurePauseAndLoad(): Promise<JudgedTarget[]> {
  return [await measurePause(), await measureLoad()];
}

/** One caller writes to three nodes, one call after the other, while they save every second. */
async function measurePause(): Promise<JudgedTarget> {
  const folder = ownFolder();
  const args = [...argsFor(folder), "--bucket-every=1s"];
  const nodes: NodeProcess[] = [];
  try {
    while (nodes.length < 3) nodes.push(await NodeProcess.start(args));
    await until("the nodes lead their shares", patienceMs, async () =>
      leadTheirShares(await Promise.all(nodes.map((node) => node.status()))),
    );
    await using client = await connect<Functions>({ nodes: nodes.map(({ address }) => address) });
    const calls: { readonly from: number; readonly to: number }[] = [];
    const begunAt = now() + warmUpMs;
    for (let from = now(); from < begunAt + measureMs; from = now()) {
      await client.get("cart", keyOf(calls.length % 10_000)).write();
      calls.push({ from, to: now() });
    }
    const longestNear = (at: number): number =>
      calls
        .filter(({ from, to }) => from < at + nearMs && to > at - nearMs)
        .reduce((longest, { from, to }) => Math.max(longest, to - from), 0);
    const cuts = readdirSync(path.join(folder, instantFolder))
      .map((file) => instantNameOf(instantFolder + file)!.at)
      .filter((at) => at > begunAt && at < begunAt + measureMs);
    const pauses = cuts.map(longestNear);
    const between = cuts.map((at) => longestNear(at - 500));
    const says =
      `ms of the longest call during any of ${cuts.length} cuts of 3 nodes ` +
      `(median ${number(median(pauses))}; between cuts ${number(median(between))})`;
    return judgeWorst({ name, says, limit: 20 }, pauses);
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
  }
}

async function measureLoad(): Promise<JudgedTarget> {
  const args = argsFor(ownFolder());
  const start = () => NodeProcess.start(args, { flags: ["--max-old-space-size=4096"] });
  let node = await start();
  try {
    {
      await using client = await connect<Functions>({ nodes: [node.address] });
      await fill(client, [0, cartCount], orderLines.length);
    }
    await node.leave();
    const begunAt = performance.now();
    node = await start();
    const seconds = (performance.now() - begunAt) / 1_000;
    await using client = await connect<Functions>({ nodes: [node.address] });
    if ((await client.get("cart", keyOf(cartCount - 1)).read()) !== orderLines.length)
      throw new Error("the last cart was not loaded");
    const says = "seconds to start from a folder with 1 GB in keys of 20 KB";
    return judgeWorst({ name, says, limit: 60 }, [seconds]);
  } finally {
    await node.kill();
  }
}

function argsFor(folder: string): string[] {
  const functions = "bench/cluster/cold-keys/functions.ts";
  return ["--functions", functions, "--port=0", "--bucket", pathToFileURL(folder).href];
}

function now(): number {
  return performance.timeOrigin + performance.now();
}
