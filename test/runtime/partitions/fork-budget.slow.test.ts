/** What a node may take without a majority, and that all of it is merged afterwards. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { VirtualMemory } from "../../../src/platform/virtual/virtual-memory.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";

const note = defineFunction({
  whenSplit: "serve",
  state: { text: crdt.register(""), saves: crdt.counter() },
  handlers: {
    save(ctx, text: string): void {
      ctx.state.text.set(text);
      ctx.state.saves.add(1);
    },
  },
  queries: { saves: (ctx) => ctx.state.saves.value },
});
const keys = Array.from({ length: 50 }, (_, key) => String(key));

/** Cuts off the primary of the first key. With two nodes it stays primary, and with three it is replaced. */
async function cutOff(nodes: number, partitions: number) {
  const cluster = await createTestCluster({ functions: { note }, nodes, partitions });
  await cluster.client.get("note", "0").save("");
  const alone = cluster.node(cluster.primaryOf("note", "0"));
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== alone.id);
  const split = async (): Promise<void> => {
    cluster.split([alone.id], others);
    await cluster.advance(15_000);
  };
  await split();
  let savedCount = 1;
  return {
    split,
    /** Saves every key once, and returns the first error. */
    saveAll: async (text: string): Promise<LatticeError | undefined> => {
      const ends = await Promise.allSettled(keys.map((key) => alone.get("note", key).save(text)));
      savedCount += ends.filter(({ status }) => status === "fulfilled").length;
      return ends.find((end) => end.status === "rejected")?.reason as LatticeError | undefined;
    },
    /** Heals the split, and checks that another node holds every save. */
    merge: async (): Promise<void> => {
      cluster.heal();
      await cluster.advance(30_000);
      assert.equal(alone.status().forkedCommits, 0);
      const other = cluster.node(others[0]!);
      const saves = await Promise.all(
        keys.map((key) => other.get("note", key).with({ readFrom: "any" }).saves()),
      );
      assert.equal(
        saves.reduce((sum, count) => sum + count),
        savedCount,
      );
    },
    stop: () => cluster.close(),
  };
}

for (const [nodes, partitions] of [
  [2, 1],
  [3, 1],
  [2, 16],
] as const) {
  test(`${partitions} partition(s) on ${nodes} nodes take an eighth of the heap without a majority while memory is scarce, and merge it`, async (t) => {
    const { saveAll, merge, split, stop } = await cutOff(nodes, partitions);
    t.after(stop);
    t.mock.method(VirtualMemory.prototype, "share", () => 0.82);
    // A round is 5 MB, and a test node's heap is 1 GiB.
    const text = "x".repeat(100_000);
    for (let round = 0; round < 26; round++) assert.equal(await saveAll(text), undefined);
    const error = (await saveAll(text)) ?? (await saveAll(text));
    assert.equal(error?.code, "overloaded");
    assert.match(error.message, /Bring back the other owners.*latticework forget/);
    await merge();
    await split();
    assert.equal(await saveAll(text), undefined);
  });
}

test("changes without a majority go beyond that eighth while there is room to merge them", async (t) => {
  const { saveAll, merge, stop } = await cutOff(2, 16);
  t.after(stop);
  const text = "x".repeat(100_000);
  for (let round = 0; round < 32; round++) assert.equal(await saveAll(text), undefined);
  // The changes count as 15 % of the heap, but their decoded values may take much more.
  const share = t.mock.method(VirtualMemory.prototype, "share", () => 0.3);
  assert.equal(await saveAll(text), undefined);
  share.mock.mockImplementation(() => 0.4);
  assert.equal((await saveAll(text))?.code, "overloaded");
  await merge();
});

test("one partition takes more than 10,000 changes without a majority", async (t) => {
  const { saveAll, merge, stop } = await cutOff(3, 1);
  t.after(stop);
  for (let round = 0; round < 210; round++) assert.equal(await saveAll(""), undefined);
  await merge();
});

for (const nodes of [2, 3]) {
  slowTest(
    `more changes than a log holds are taken without a majority and merged, on ${nodes} nodes`,
    async (t) => {
      const { saveAll, merge, stop } = await cutOff(nodes, 1);
      t.after(stop);
      for (let round = 0; round < 1_400; round++) assert.equal(await saveAll(""), undefined);
      await merge();
    },
  );
}
