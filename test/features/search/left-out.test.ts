/** A search gives the whole answer or fails, unless it is partial. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  type IndexValue,
  type LatticeError,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";

type Order = [note: string, amount: IndexValue | IndexValue[]];

function orderOf({ isStrict = false, version = 1 } = {}) {
  return defineFunction({
    version,
    state: { note: crdt.register(""), amount: crdt.register<Order[1]>(0) },
    ...(version > 1 && {
      migrate({ note }: { note: { value: string } }) {
        if (note.value === "bad") throw new Error("a secret");
      },
    }),
    index: {
      note({ note }) {
        if (isStrict && note.value === "bad") throw new Error("a secret");
        return note.value;
      },
      amount: ({ amount }) => (isStrict && amount.value === "NaN" ? NaN : (amount.value as number)),
    },
    handlers: {
      set({ state }, [note, amount]: Order) {
        state.note.set(note);
        state.amount.set(amount);
      },
      remove: (ctx) => ctx.delete(),
    },
  });
}

/** Stores orders, and then restarts the nodes with code that fails for some of them. */
async function clusterWith(orders: Record<string, Order>, next = orderOf({ isStrict: true })) {
  const functionsOf = (order: typeof next) => ({
    order,
    report: defineFunction({
      queries: {
        why: (ctx) =>
          ctx.total(order, { by: "note" }).catch((error: unknown) => {
            const { message, data } = error as LatticeError;
            return JSON.stringify([message, data]);
          }),
      },
    }),
  });
  const cluster = await createTestCluster({ functions: functionsOf(orderOf()), partitions: 16 });
  for (const [key, input] of Object.entries(orders))
    await cluster.client.get("order", key).set(input);
  for (const { id } of [...cluster.nodes]) {
    await cluster.leave(id);
    await cluster.restart(id, { functions: functionsOf(next) });
    await cluster.settled();
  }
  return cluster;
}

const keysOf = async (matches: { toArray(): Promise<{ key: string }[]> }) =>
  (await matches.toArray()).map(({ key }) => key);

test("a key without a row fails every search of its prefix, and no other", async () => {
  const bad = ["a1", "a2", "a3", "a4", "a5", "a6", "b"];
  const orders = Object.fromEntries(bad.map((key): [string, Order] => [key, ["bad", 10]]));
  await using cluster = await clusterWith(
    { ...orders, a: ["", 1], c: ["", 2] },
    orderOf({ version: 2 }),
  );
  const { client } = cluster;
  cluster.crash("node-1");
  const leftOut = {
    count: 7,
    examples: bad.slice(0, 5).map((key) => ({ key, reason: "migrate" })),
  };
  await assert.rejects(async () => client.total("order", { sum: "amount" }), {
    code: "failed_precondition",
    message: /7 keys of order may match.* for "a1", migrate fails\. Deploy a fix.*partial/,
    data: { leftOut },
  });
  const part = await client.total("order", { sum: "amount", partial: true });
  assert.deepEqual([part.sum, part.leftOut], [3, leftOut]);
  assert.equal((await client.total("order", { prefix: "c" })).count, 1);
  const matches = client.find("order", { amount: 5 }, { prefix: "b", partial: true });
  assert.deepEqual(await collect(matches), []);
  assert.deepEqual(matches.leftOut, { count: 1, examples: [{ key: "b", reason: "migrate" }] });
});

test("an entry that fails for a key affects only the searches that need it for that key", async () => {
  await using cluster = await clusterWith({ a: ["bad", 1], b: ["x", 2], c: ["y", "NaN"] });
  const { client } = cluster;
  const fails = (key: string, name: string) => ({
    code: "failed_precondition",
    data: { leftOut: { count: 1, examples: [{ key, reason: "index", name }] } },
  });
  assert.equal((await client.total("order")).count, 3);
  assert.equal((await client.total("order", { sum: "amount", prefix: "a" })).sum, 1);
  assert.deepEqual(await keysOf(client.find("order", { note: "x", amount: 2 })), ["b"]);
  assert.deepEqual(await client.find("order", {}, { prefix: "a" }).toArray(), [
    { key: "a", values: { note: null, amount: 1 }, unindexed: ["note"] },
  ]);
  await assert.rejects(async () => client.total("order", { sum: "amount" }), fails("c", "amount"));
  await assert.rejects(async () => client.total("order", { by: "note" }), fails("a", "note"));
  await assert.rejects(client.find("order", { note: null as never }).first(), fails("a", "note"));
  await assert.rejects(
    collect(client.find("order", {}, { order: "amount" })),
    fails("c", "amount"),
  );
  const skipping = client.find("order", { note: "x" }, { offset: 1 });
  await assert.rejects(async () => skipping.page(), fails("a", "note"));

  const list = await client.find("order", { note: { ne: "y" } }, { partial: true }).toArray();
  assert.deepEqual([list.map(({ key }) => key), list.leftOut?.count], [["b"], 1]);
  assert.equal(
    cluster.nodes.reduce((sum, node) => sum + node.stats().functions[0]!.index!.failures, 0),
    2,
  );
  await client.get("order", "a").set(["mended", 1]);
  assert.equal((await client.total("order", { by: "note" })).count, 3);
});

test("the error of a function's search names no key, and quotes no state", async () => {
  await using cluster = await clusterWith({ ann: ["bad", 1] });
  const why = JSON.stringify(await cluster.client.get("report", "a").why());
  assert.match(why, /1 key of order may match.*index\.note throws/);
  assert.doesNotMatch(why, /\bann\b|secret/);
});

test("a value that would match in another type fails the search", async () => {
  await using cluster = await clusterWith({
    number: ["a", 12],
    text: ["b", "7"],
    flag: ["c", true],
    word: ["d", "none"],
    list: ["e", [3, 4]],
  });
  const find = (where: object, partial = false) =>
    keysOf(cluster.client.find("order", where, { partial }));
  for (const [amount, key] of [
    ["12", "number"],
    [7, "text"],
    ["true", "flag"],
    [{ in: ["x", "012"] }, "number"],
    [{ all: [3, "4"] }, "list"],
    [{ ne: "12" }, "number"],
    [{ notIn: ["4"] }, "list"],
    [{ gt: 5, lt: 10 }, "text"],
    [{ gt: "10", lt: "20" }, "number"],
  ] as const) {
    const data = { leftOut: { count: 1, examples: [{ key, reason: "type", name: "amount" }] } };
    await assert.rejects(find({ amount }), { code: "invalid_argument", data });
    assert.ok(!(await find({ amount }, true)).includes(key));
    await assert.doesNotReject(find({ amount, note: "d" }));
  }
  assert.deepEqual(await find({ amount: { in: [12, "12"] } }), ["number"]);
  assert.deepEqual(await find({ amount: "13" }), []);
  assert.deepEqual(await find({ amount: { gte: 10 } }), ["number"]);
  await assert.rejects(async () => cluster.client.total("order", { sum: "amount" }), /4 keys/);
});

test("a bound is refused if the keys that it selects from hold only the other type", async () => {
  await using cluster = await clusterWith({
    "ann/1": ["2026-01-01", 1_767_225_600_000],
    "cat/1": ["one", 0],
    "cat/2": ["two", 0],
  });
  const { client } = cluster;
  for (const where of [
    { amount: { gte: "2020-01-01" } },
    { amount: { contains: "7" } },
    { note: { lt: 1_800_000_000_000 } },
    { note: { gt: 0 }, amount: { gt: "a" } },
  ] as never[]) {
    const refusal = { code: "invalid_argument", message: /holds only (number|string)s.*Convert/ };
    await assert.rejects(client.find("order", where, { partial: true }).first(), refusal);
    await assert.rejects(async () => client.total("order", { where }), refusal);
    assert.equal(await client.find("order", where, { prefix: "bob/" }).first(), undefined);
  }
  const ofWords = (prefix: string) =>
    client.find("order", { note: { gt: 5 } } as never, { prefix }).first();
  await assert.rejects(ofWords("cat/"), /holds only strings/);
  assert.equal(await ofWords("cat/1"), undefined);
  for (const key of ["ann/2", "dan/1"]) await client.get("order", key).set(["", key[0]!]);
  const byText = client.find("order", { amount: { gte: "2020" } } as never, { prefix: "ann/" });
  await assert.rejects(byText.first(), /holds only numbers/);
});

test("a partial search goes without the partitions that do not answer, and names them", async () => {
  const keys = Array.from({ length: 40 }, (_, at) => `k${at}`);
  const functions = { order: orderOf() };
  await using cluster = await createTestCluster({ functions, partitions: 16, replicas: 1 });
  const { client } = cluster;
  for (const key of keys) await client.get("order", key).set(["", 1]);
  const left = keys.filter((key) => cluster.primaryOf("order", key) !== "node-3").sort();
  cluster.crash("node-3");
  await assert.rejects(collect(client.keys("order", { timeoutMs: 5_000 })), {
    code: "unavailable",
  });
  const { missing } = await client.total("order", { partial: true });
  assert.ok(missing.length > 0);
  const listed = client.keys("order", { partial: true });
  assert.deepEqual([await collect(listed), listed.missing], [left, missing]);
  const matches = client.find("order", { amount: 1 }, { partial: true });
  assert.deepEqual([await keysOf(matches), matches.missing], [left, missing]);
  assert.deepEqual((await matches.page()).missing, missing);
  assert.deepEqual((await nextOf(matches.watch())()).missing, missing);
});

for (const direct of [true, false]) {
  test(`a live search fails once it would leave out a key, or tells of it if partial, with direct: ${direct}`, async () => {
    await using cluster = await clusterWith({ a: ["x", 1] });
    const client = await cluster.connect({ direct });
    const where = { amount: 1 };
    const nextWhole = nextOf(client.find("order", where).watch());
    const nextList = nextOf(client.find("order", where, { partial: true }).watch());
    const nextTotal = nextOf(client.total("order", { where, partial: true }).watch());
    const first = await nextList();
    await nextWhole();
    for (const [amount, count] of [
      ["1", 1],
      [2, undefined],
    ] as const) {
      await cluster.advance(2_000);
      await client.get("order", "b").set(["x", amount]);
      const list = await nextList();
      assert.deepEqual([list, list.leftOut?.count], [first, count]);
      await nextTotal(({ leftOut }) => leftOut?.count === count);
    }
    await assert.rejects(nextWhole(), { code: "invalid_argument" });
  });
}
