/** When a node packs keys that are within their budget. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { memoryShares } from "../../../src/model/memory-shares.ts";
import { ampleShare } from "../../../src/runtime/partitions/memory-pressure-monitor.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const functions = {
  note: defineFunction({
    state: { text: crdt.register("") },
    handlers: {
      write: (ctx, text: string) => ctx.state.text.set(text),
      expire: (ctx) => ctx.expireIn(1_000),
      remove: (ctx) => ctx.delete(),
    },
    queries: { read: (ctx) => ctx.state.text.value },
  }),
};
const text = "x".repeat(2_000);
const minuteMs = 60_000;

/** Starts nodes with cold keys, and writes the keys from 0 to `keyCount`. */
async function start(ids: readonly string[], keyCount: number, keyBudgetBytes?: number) {
  const buggify = { packsEarly: false, keyBudgetBytes };
  const options = { functions, seed: 1, partitionCount: 4, hasDisks: true, coldKeys: true };
  const cluster = await SimulatedCluster.create({ ...options, buggify });
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  const { time } = cluster;
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  const note = (key: number) => client.get("note", String(key));
  for (let key = 0; key < keyCount; key++) await time.settled(note(key).write(text));
  await time.sleep(2_000);
  const nodes = ids.map((id) => cluster.life(id).node!.parts.partitions);
  const awakeCounts = () => nodes.map(({ budget }) => budget.total("awakeKeys"));
  return { time, note, nodes, partitions: nodes[0]!, awakeCounts };
}

test("keys that fit easily stay awake for minutes, unless they are deleted or expired", async () => {
  const { time, note, awakeCounts } = await start(["a", "b"], 10);
  await time.settled(Promise.all([note(0).expire(), note(1).remove()]));
  await time.sleep(3 * minuteMs);
  assert.deepEqual(awakeCounts(), [8, 8]);
  await time.sleep(8 * minuteMs);
  assert.deepEqual(awakeCounts(), [0, 0]);
});

test("a crowded node puts a cold key back at once, unless it is used again", async () => {
  const { time, note, partitions } = await start(["a"], 200, 200_000);
  const replica = partitions.replica(partitions.partitionOf("note/0"))!;
  for (const isCold of [true, false]) {
    assert.equal(await time.settled(note(0).read()), text);
    await time.sleep(10);
    assert.equal(replica.isCold("note/0"), isCold);
  }
});

test("a crowded node packs idle keys until the rest fit easily", async () => {
  const { time, partitions, awakeCounts } = await start(["a"], 40, 1_000_000);
  assert.deepEqual(awakeCounts(), [40]);
  await time.sleep(minuteMs);
  const { budget } = partitions;
  assert.ok(budget.total("awakeBytes") <= budget.awakeBytesMax / 4);
});

test("the running totals are right on primaries and followers", async () => {
  const { time, note, nodes } = await start(["a", "b", "c"], 100, 200_000);
  for (let key = 0; key < 60; key++) {
    await time.settled<unknown>(key % 2 === 0 ? note(key).read() : note(key - 1).write("tea"));
    for (const { budget } of nodes) {
      const { awakeBytes, packedBytes, evictingBytes } = budget.totals.sum;
      assert.deepEqual(
        [awakeBytes, packedBytes - evictingBytes],
        [budget.total("awakeBytes"), budget.total("packedBytes") - budget.total("evictingBytes")],
      );
    }
  }
});

test("keys make room for what borrows their budget", async () => {
  const { time, partitions } = await start(["a"], 40, 1_000_000);
  partitions.budget.lendTo({ bytes: 600_000 });
  await time.sleep(2_000);
  assert.ok(partitions.budget.total("awakeBytes") <= 200_000);
});

test("a node that uses up all shares of its memory still has ample room", () => {
  assert.ok(Object.values<number>(memoryShares).reduce((sum, share) => sum + share) < ampleShare);
});

test("reading an absent key leaves no entity behind", async () => {
  const { time, note, partitions } = await start(["a"], 0);
  assert.equal(await time.settled(note(0).read()), "");
  const replica = partitions.replica(partitions.partitionOf("note/0"))!;
  assert.equal(replica.tip("note/0", false), undefined);
});
