/** A search says which keys it has to leave out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type IndexValue } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";

const order = defineFunction({
  state: { note: crdt.register(""), amount: crdt.register<IndexValue>(0) },
  index: {
    note({ note }) {
      if (note.value === "bad") throw new Error("a bad note");
      return note.value;
    },
    amount: ({ amount }) => (amount.value === "NaN" ? NaN : (amount.value as number)),
  },
  handlers: {
    set({ state }, [note, amount]: [string, IndexValue]) {
      state.note.set(note);
      state.amount.set(amount);
    },
    remove: (ctx) => ctx.delete(),
  },
});

async function clusterWith(orders: Record<string, [string, IndexValue]>) {
  const cluster = await createTestCluster({ functions: { order }, partitions: 16 });
  for (const [key, input] of Object.entries(orders))
    await cluster.client.get("order", key).set(input);
  return cluster;
}

test("failing keys are counted within the prefix, also after a crash", async () => {
  await using cluster = await clusterWith({ a: ["", 1], c: ["", 2] });
  const { client } = cluster;
  const keys = ["a1", "a2", "a3", "a4", "a5", "a6", "b"];
  for (const key of keys) await client.get("order", key).set(["bad", 10]);
  cluster.crash("node-1");
  const examples = keys.slice(0, 5).map((key) => ({ key, reason: "index" }));
  const { sum, leftOut } = await client.total("order", { sum: "amount" });
  assert.deepEqual([sum, leftOut], [3, { count: 7, examples }]);
  assert.ok(!("leftOut" in (await client.total("order", { prefix: "c" }))));
  const matches = client.find("order", { amount: 5 }, { prefix: "b" });
  assert.deepEqual(await collect(matches), []);
  assert.deepEqual(matches.leftOut, { count: 1, examples: [{ key: "b", reason: "index" }] });
  await client.get("order", "b").remove();
  await collect(matches);
  assert.equal(matches.leftOut, undefined);
});

test("a value that the index cannot hold affects only the searches that need it", async () => {
  const start = "x".repeat(1_023);
  await using cluster = await clusterWith({ a: [`${start}😀`, 1], b: ["x", 2], c: ["x", "NaN"] });
  const { client } = cluster;
  const only = (key: string, name: string) => ({
    count: 1,
    examples: [{ key, reason: "value", name }],
  });
  const all = await client.total("order", { sum: "amount" });
  assert.deepEqual([all.sum, all.leftOut], [3, only("c", "amount")]);
  const byNote = await client.total("order", { by: "note" });
  assert.deepEqual([byNote.count, byNote.leftOut], [2, only("a", "note")]);
  const ruledOut = await client.total("order", { by: "note", where: { amount: 2 } });
  assert.deepEqual(ruledOut.leftOut, only("c", "amount"));
  assert.deepEqual(await collect(client.find("order", { amount: 1 })), [
    { key: "a", values: { note: start, amount: 1 }, unindexed: ["note"] },
  ]);
  assert.deepEqual(await collect(client.find("order", { note: start })), []);
  await client.get("order", "a").set([start, 1]);
  assert.equal((await client.total("order", { by: "note" })).leftOut, undefined);
});

test("contains, notIn, first and toArray tell of a text that is too long to search", async () => {
  await using cluster = await clusterWith({ a: [`${"x".repeat(1_024)}shop`, 1], b: ["Shop", 2] });
  const leftOut = { count: 1, examples: [{ key: "a", reason: "value", name: "note" }] };
  for (const note of [{ contains: "shop" }, { notIn: ["x"] }]) {
    const list = await cluster.client.find("order", { note }).toArray();
    assert.deepEqual([list.map(({ key }) => key), list.leftOut], [["b"], leftOut]);
    const search = cluster.client.find("order", { note, amount: 1 });
    assert.deepEqual([await search.first(), search.leftOut], [undefined, leftOut]);
  }
});

test("a value that is not a number is reported by sums, and by ranges if it spells one", async () => {
  await using cluster = await clusterWith({
    a: ["", 1],
    b: ["", "7"],
    c: ["", true],
    d: ["", null],
    e: ["", "none"],
    f: ["other", "70"],
  });
  const { client } = cluster;
  const mistyped = (key: string) => ({ key, reason: "type", name: "amount" });
  const total = await client.total("order", { sum: "amount", where: { note: "" } });
  assert.deepEqual([total.count, total.sum], [5, 1]);
  assert.deepEqual(total.leftOut?.examples, ["b", "c", "e"].map(mistyped));
  const small = await client.total("order", { where: { amount: { lt: 10 } } });
  assert.deepEqual(small.leftOut?.examples, [mistyped("b")]);
});

for (const direct of [true, false]) {
  test(`live searches follow what is left out, with direct: ${direct}`, async () => {
    await using cluster = await clusterWith({ a: ["x", 1] });
    const client = await cluster.connect({ direct });
    const nextList = nextOf(client.find("order", { note: "x" }).watch());
    const nextTotal = nextOf(client.total("order", { where: { note: "x" } }).watch());
    const first = await nextList();
    for (const [note, count] of [
      ["bad", 1],
      ["y", undefined],
      ["y".repeat(2_000), 1],
    ] as const) {
      await cluster.advance(2_000);
      await client.get("order", "b").set([note, 1]);
      const list = await nextList();
      assert.deepEqual([list, list.leftOut?.count], [first, count]);
      await nextTotal(({ leftOut }) => leftOut?.count === count);
    }
  });
}
