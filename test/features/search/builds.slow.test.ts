/** How long a search waits for the build of an index. Indexing takes time by moving the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const [keyCount, keyMs, partitionCount] = [1_200, 1 / 3, 8];
const buildMs = keyCount * keyMs;

/** Starts a node that has just begun to build the indexes of `order` and `invoice`. */
async function building() {
  let isSlow = false;
  const indexedCounts = { order: 0, invoice: 0 };
  const indexed = (name: keyof typeof indexedCounts) =>
    defineFunction({
      state: { count: crdt.counter() },
      index: {
        count({ count }) {
          if (!isSlow) return count.value;
          time.jump(keyMs);
          indexedCounts[name] += 1;
          return count.value;
        },
      },
      handlers: { touch: (ctx): void => ctx.state.count.add(1) },
    });
  const plain = defineFunction({ handlers: { ping: () => 0 } });
  const functions = { order: indexed("order"), invoice: indexed("invoice"), plain };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount });
  const time: SimulatedCluster["time"] = cluster.time;
  const life = cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const { parts } = life.node!;
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  const keys = Array.from({ length: keyCount }, (_, at) => `{t${at % 40}}${at}`);
  for (const name of ["order", "invoice"] as const)
    await time.settled(Promise.all(keys.map((key) => client.get(name, key).touch())));
  await time.sleep(1_000);
  isSlow = true;
  parts.replaceFunctions(functions);
  return { time, client, parts, indexedCounts };
}

test("a search that waits for a build gets half the time of a busy node", async () => {
  const { time, client, parts } = await building();
  const { timers } = parts.foundation.platform;
  let isOver = false;
  const hog = (): void => {
    time.jump(100);
    if (!isOver) timers.afterPoll(hog);
  };
  timers.afterPoll(hog);
  const begunAt = time.now;
  const search = client.total("order").then(({ count }) => count);
  assert.equal(await time.settled(search).finally(() => (isOver = true)), keyCount);
  assert.ok(time.now - begunAt < 4 * buildMs, `it took ${time.now - begunAt} ms`);
});

test("a search does not wait for the builds of other functions", async () => {
  const { time, client, indexedCounts } = await building();
  let otherCount = 0;
  const search = client.total("invoice").then(({ count }) => count);
  while (indexedCounts.invoice < keyCount) {
    otherCount = indexedCounts.order;
    await time.sleep(1);
  }
  assert.ok(otherCount < keyCount / 10, `${otherCount} other keys came first`);
  assert.equal(await time.settled(search), keyCount);
  await time.sleep(5_000);
  assert.equal(indexedCounts.order, keyCount);
});

test("a search of one tag does not wait for the builds of other partitions", async () => {
  const { time, client, parts, indexedCounts } = await building();
  const prefix = Array.from({ length: 40 }, (_, at) => `{t${at}}`).find(
    (tag) => parts.partitions.partitionOf(`order/${tag}`) === partitionCount - 1,
  )!;
  const found = await time.settled(collect(client.find("order", {}, { prefix })));
  assert.equal(found.length, keyCount / 40);
  assert.ok(indexedCounts.order < keyCount / 2, `${indexedCounts.order} keys came first`);
});

test("calls are answered while a search waits for a build", async () => {
  const { time, client, indexedCounts } = await building();
  const search = client.total("order").then(({ count }) => count);
  while (indexedCounts.order < keyCount) {
    const begunAt = time.now;
    await time.settled(client.get("plain", "a").ping());
    assert.ok(time.now - begunAt < 30, `it took ${time.now - begunAt} ms`);
  }
  assert.equal(await time.settled(search), keyCount);
});
