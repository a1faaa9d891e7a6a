/** Fills a shop (`shop.ts`), restarts it in a new process, and judges what it reports. */
import { fork } from "node:child_process";
import { once } from "node:events";
import { connect } from "latticework/client";
import { closedLoop } from "../../lib/closed-loop.ts";
import { Latencies } from "../../lib/latencies.ts";
import { closed } from "../../lib/load.ts";
import { ownFolder } from "../../lib/own-folder.ts";
import { median } from "../../lib/statistics.ts";
import { time } from "../../lib/tables.ts";
import { judgeMedian, judgeValue, number, type JudgedTarget } from "../../lib/verdicts.ts";
import { programOf, type Version } from "../../lib/versions.ts";
import { coldReadsName, storedKeysBench } from "./bench.ts";
import { orderKeyOf, stockOf } from "./data.ts";
import type { Functions } from "./functions.ts";
import type { ShopArguments, ShopReport } from "./shop.ts";

const { name } = storedKeysBench;
const heapMb = 128;
const coldCallerCount = 16;
/** The most processor time for each kind of work, as a multiple of that with JSON in a file. */
const timeAims = {
  start: 3,
  "first search": 2,
  "read 20 KB": 2,
  "change 20 KB": 3.5,
  "last 50 rows": 50,
  "read 2 KB": undefined,
  "change 2 KB": undefined,
};
/** Release 0.3.0 decoded every key whole. Reading only what is used aims at this multiple of its speed. */
const lazyGainMin = 3;
const lastEagerRelease = "b709d9a";
/** A start is also judged by how long its user waits, as V8 compiles and collects on other threads. */
const clocks = { us: "processor time", elapsedUs: "elapsed time" };
const writtenBytesAims = { "change 20 KB": 4_000, "append a row": 100_000 };

export async function measureStoredKeys(isSmoke: boolean): Promise<JudgedTarget[]> {
  const restart = await filledShop(isSmoke);
  await using shop = await restart("read and change");
  const times = Object.entries(timeAims).map(([work, limit]) => {
    const { us, jsonUs = NaN } = shop.costs[work]!;
    const says = `${work}: processor time (${time(us)}), beside JSON in a file`;
    return judgeValue({ name, says, limit }, us / jsonUs);
  });
  const bytes = Object.entries(writtenBytesAims).map(([work, limit]) =>
    judgeValue({ name, says: `${work}: bytes written`, limit }, shop.costs[work]!.writtenBytes),
  );
  return [...times, ...bytes, await measureHotKey(shop.address, isSmoke)];
}

/** The versions take turns to start from a folder that each has written itself. */
export async function compareColdReads(
  commit: string,
  isSmoke: boolean,
  repetitions: number,
): Promise<JudgedTarget[]> {
  const shops = [await filledShop(isSmoke, "tree"), await filledShop(isSmoke, "baseline")];
  const runs = shops.map((): ShopReport["costs"][] => []);
  for (let round = 0; round < repetitions; round++) {
    for (const [side, restart] of shops.entries()) {
      await using shop = await restart("read");
      runs[side]!.push(shop.costs);
    }
  }
  const limit = commit.startsWith(lastEagerRelease) ? lazyGainMin : 1;
  const compare = (work: string, clock: keyof typeof clocks): JudgedTarget => {
    const [own = [], other = []] = runs.map((all) => all.map((costs) => costs[work]![clock]));
    const says = `${work}: speed by ${clocks[clock]} (${time(median(own))}), beside ${commit} (${time(median(other))})`;
    const ratios = own.map((us, round) => other[round]! / us);
    return judgeMedian({ name: coldReadsName, says, limit }, ratios);
  };
  const works = Object.keys(runs[0]![0]!);
  return [...works.map((work) => compare(work, "us")), compare("start", "elapsedUs")];
}

/** One client reads a single order, first alone and then while another reads all the large ones. */
async function measureHotKey(address: string, isSmoke: boolean): Promise<JudgedTarget> {
  await using hot = await connect<Functions>({ nodes: [address] });
  await using cold = await connect<Functions>({ nodes: [address] });
  const { small, large } = stockOf(isSmoke);
  const timing = { warmUpMs: 500, measureMs: isSmoke ? 250 : 3_000 };
  const loop = (callerCount: number, call: () => Promise<unknown>) =>
    closedLoop({ call }, closed(callerCount), timing, new Latencies());
  const readHot = () => loop(1, () => hot.get("order", orderKeyOf(small, 0)).status());
  let visit = 0;
  const alone = await readHot();
  const [beside, { callsPerS }] = await Promise.all([
    readHot(),
    loop(coldCallerCount, () => cold.get("order", orderKeyOf(large, visit++)).status()),
  ]);
  const says =
    `median ms of a hot key beside ${coldCallerCount} cold callers at ${number(callsPerS)}/s ` +
    `(p99 ${time(beside.p99Us)}; alone ${time(alone.p50Us)})`;
  return judgeValue({ name, says }, beside.p50Us / 1_000);
}

/** Fills a shop and stops it. Returns the function that starts it again. */
async function filledShop(isSmoke: boolean, version?: Version) {
  const program = await programOf("bench/cluster/stored-keys/shop.ts", version);
  const dataDir = ownFolder();
  const filled = await runShop(program, { job: "fill", dataDir, isSmoke });
  await filled[Symbol.asyncDispose]();
  return (job: ShopArguments["job"]) => runShop(program, { job, dataDir, isSmoke });
}

async function runShop(
  program: string,
  args: ShopArguments,
): Promise<ShopReport & AsyncDisposable> {
  const execArgv = [`--max-old-space-size=${heapMb}`];
  const child = fork(program, [JSON.stringify(args)], { execArgv, serialization: "advanced" });
  const exited = once(child, "exit");
  const failed = exited.then(() => Promise.reject(new Error(`the shop failed to ${args.job}`)));
  const [report] = (await Promise.race([once(child, "message"), failed])) as [ShopReport];
  return {
    ...report,
    async [Symbol.asyncDispose]() {
      if (child.connected) child.disconnect();
      await exited;
    },
  };
}
