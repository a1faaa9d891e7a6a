/**
 * `keys-and-find`: lists and searches the keys of three real nodes, and lists them once more while one
 * is killed and other keys come and go. The keys are numbered in their order, so the reader remembers
 * none of them.
 */
import { LoadMeter } from "../../../scripts/cluster/reports/load-report.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { collect } from "../../support/collect.ts";
import { atLeast, atMost, none } from "../proof.ts";
import { forEach, shippingProof, type Shipping } from "../support/shipments/shipping.ts";
import { targets } from "../targets.ts";

const { keys, keysPerSMin, matches, found, findMsMax, grownMiBMax } = targets.keysAndFind;

const keyOf = (n: number): string => `p${String(n).padStart(7, "0")}`;

async function run(shipping: Shipping) {
  const { client, cluster, smoke, say } = shipping;
  const count = smoke ? 3_000 : keys;
  const depots = count / matches;
  await forEach(count, (n) => client.get("parcel", keyOf(n)).pack([n % depots, 1]));
  say(`${count} keys are written`);
  const own = new LoadMeter();
  const liveMiB = async (): Promise<number[]> => {
    const reports = [own.take()];
    for (const node of cluster.nodes) reports.push(await node.load());
    return reports.map(({ liveBytes }) => liveBytes / 2 ** 20);
  };
  const before = await liveMiB();
  // Weighing stops a node for seconds, in which others may take its partitions over.
  await cluster.atRest(patienceMs);
  await client.total("parcel");
  const first = await list(shipping, count);
  const { wrongCount, medianMs } = await find(shipping, depots);
  let grownMiB = NaN;
  const weighed = await list(shipping, count, async () => {
    grownMiB = Math.max(...(await liveMiB()).map((now, index) => now - before[index]!));
  });
  await cluster.atRest(patienceMs);
  let churn: Promise<void> | undefined;
  const killed = await list(shipping, count, async () => {
    await cluster.nodes[0]!.kill();
    churn = forEach(1_000, async (n) => {
      const parcel = client.get("parcel", `${keyOf(Math.floor((n * count) / 1_000))}+`);
      await parcel.pack([-1, 1]);
      if (n % 2 === 0) await parcel.scrap();
    });
  });
  await churn;
  const timed = [
    atLeast("keys a second, the first time", first.perS, keysPerSMin),
    atMost(`find of ${found} among ${matches}, median`, medianMs, findMsMax, "ms"),
  ];
  return {
    counts: {
      keys: count,
      "keys a second with the kill": killed.perS,
      "find (ms)": medianMs.toFixed(2),
    },
    figures: [
      none("keys missed or seen twice", first.wrongCount + weighed.wrongCount),
      none("the same with the kill", killed.wrongCount),
      none("wrong answers of find", wrongCount + (await find(shipping, depots)).wrongCount),
      atMost("growth of client or node while listing", grownMiB, grownMiBMax, "MiB"),
      // Smokes run beside other tests.
      ...(smoke ? [] : timed),
    ],
  };
}

/** In two halves, so that the smoke too asks again after `meanwhile`. */
async function list({ client }: Shipping, count: number, meanwhile?: () => Promise<void>) {
  const startedAt = performance.now();
  let [next, wrongCount] = [0, 0];
  const read = async (all: AsyncIterable<string>): Promise<void> => {
    for await (const key of all) {
      if (key.endsWith("+")) continue;
      const n = Number(key.slice(1));
      wrongCount += Math.abs(n - next);
      next = n + 1;
      if (n === count / 4) await meanwhile?.();
    }
  };
  await read(client.keys("parcel", { limit: count / 2 }));
  await read(client.keys("parcel", { after: keyOf(next - 1) }));
  const perS = Math.round((1_000 * count) / (performance.now() - startedAt));
  return { wrongCount: wrongCount + count - next, perS };
}

async function find({ client, smoke }: Shipping, depots: number) {
  const times: number[] = [];
  let wrongCount = 0;
  for (let round = 0; round < (smoke ? 3 : 300); round++) {
    const depot = (round * 37) % depots;
    const startedAt = performance.now();
    const answer = await collect(client.find("parcel", { depot }, { limit: found }));
    times.push(performance.now() - startedAt);
    const isRight = answer.every(({ key }, at) => key === keyOf(depot + at * depots));
    if (!isRight || answer.length !== found) wrongCount += 1;
  }
  return { wrongCount, medianMs: times.sort((a, b) => a - b)[times.length >> 1]! };
}

export const proof = shippingProof({
  control: "a page of keys begins with the last key of the one before",
  fault: [
    "src/features/search/query/key-list.ts",
    "compareTexts(name, last) > 0",
    "compareTexts(name, last) >= 0",
  ],
  run,
});
