/**
 * Measures hot keys and restarts on a node that holds ten times its heap in keys of 20 KB.
 * `BENCH_COLD_GB=10` sets another amount of data, and the heap with it. The operating system's page
 * cache is left as it is, so on a machine with spare memory, reads do not reach the disk.
 */
import assert from "node:assert/strict";
import { connect } from "latticework/client";
import { NodeProcess } from "../../../scripts/cluster/node-process.ts";
import { closedLoop } from "../../lib/closed-loop.ts";
import { Latencies } from "../../lib/latencies.ts";
import { closed } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { judgeMedian, judgeWorst, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { orderBytes, orderLines } from "../stored-keys/data.ts";
import { coldKeysBench, hotShareMin } from "./bench.ts";
import { fill } from "./fill.ts";
import type { Functions } from "./functions.ts";

const { name } = coldKeysBench;
const gigabytes = Number(process.env["BENCH_COLD_GB"] ?? 1.3);
const keyCount = Math.round((gigabytes * 1e9) / orderBytes);
const heapMb = Math.max(128, Math.round(gigabytes * 100));
/** This many keys stay awake in the smallest heap. */
const hotKeyCount = 100;
const repetitions = 5;
const timing = { warmUpMs: 500, measureMs: 1_000 };
/** A start whose time is linear in the data gives 1. The rest allows for noise. */
const startGrowthMax = 1.25;

export async function measureFullNode(): Promise<JudgedTarget[]> {
  await using full = new Shop(["--cold-keys"]);
  const start = await fillAndRestart(full);
  await using small = new Shop([]);
  await small.restart();
  await small.growTo(hotKeyCount);
  const ratios: number[] = [];
  while (ratios.length < repetitions)
    ratios.push((await full.hotWritesPerS()) / (await small.hotWritesPerS()));
  const says = `writes to hot keys in ${gigabytes} GB, beside a node whose keys are all awake`;
  return [start, judgeMedian({ name, says, limit: hotShareMin }, ratios)];
}

/** Compares the time to load a tenth of the data with the time to load all of it. */
async function fillAndRestart(shop: Shop): Promise<JudgedTarget> {
  // The first start also bundles the program.
  await shop.restart();
  const emptyS = await shop.restart();
  await shop.growTo(Math.round(keyCount / 10));
  const tenthS = await shop.restart();
  await shop.growTo(keyCount);
  const allS = await shop.restart();
  const says = `time per GB to load ${gigabytes} GB (a start of ${number(allS)} s), beside a tenth (${number(tenthS)} s)`;
  const growth = (allS - emptyS) / (10 * (tenthS - emptyS));
  return judgeWorst({ name, says, limit: startGrowthMax }, [growth]);
}

/** One node process with a small heap and a data folder of carts. */
class Shop {
  readonly #args: readonly string[];
  #node: NodeProcess | undefined;
  #cartCount = 0;

  constructor(args: readonly string[]) {
    this.#args = [
      ...["--functions", "bench/cluster/cold-keys/functions.ts", "--data-dir", ownFolder()],
      ...["--id=shop", "--port=0", "--partitions=128", ...args],
    ];
  }

  /** Stops the node if it runs, and returns the seconds that it takes to start. */
  async restart(): Promise<number> {
    await this.#node?.leave();
    const begunAt = performance.now();
    const flags = [`--max-old-space-size=${heapMb}`, "--max-semi-space-size=8"];
    this.#node = await NodeProcess.start(this.#args, { flags });
    return (performance.now() - begunAt) / 1_000;
  }

  async growTo(cartCount: number): Promise<void> {
    await using client = await this.#connect();
    await fill(client, [this.#cartCount, cartCount], orderLines.length);
    this.#cartCount = cartCount;
  }

  async hotWritesPerS(): Promise<number> {
    await using client = await this.#connect();
    const call = async (key: string): Promise<void> => {
      assert.equal(await client.get("cart", key).write(), orderLines.length);
    };
    const load = closed(64, { keys: hotKeyCount });
    return (await closedLoop({ call }, load, timing, new Latencies())).callsPerS;
  }

  #connect() {
    return connect<Functions>({ nodes: [this.#node!.address] });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#node?.kill();
  }
}
