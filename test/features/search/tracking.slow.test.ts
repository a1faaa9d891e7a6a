/** Watched searches, and watched queries that search, are told of changes and otherwise rest. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { SearchInterests } from "../../../src/features/search/query/interests.ts";
import { Searches } from "../../../src/features/search/searches.ts";
import { NodeRequests } from "../../../src/runtime/calls/node-requests.ts";

const issue = defineFunction({
  state: { rank: crdt.register(0), title: crdt.register("") },
  index: {
    rank: ({ rank }) => rank.value,
  },
  handlers: {
    move: (ctx, rank: number) => ctx.state.rank.set(rank),
    async rename(ctx, title: string) {
      await ctx.claim("title", title);
      ctx.state.title.set(title);
    },
    remove: (ctx) => ctx.delete(),
    expire: (ctx, ms: number) => ctx.expireIn(ms),
  },
  queries: { title: (ctx) => ctx.state.title.value },
});

const board = defineFunction({
  handlers: {},
  queries: {
    async titles(ctx) {
      const { items } = await ctx.find(issue, { rank: { lt: 2 } }).page({ query: "title" });
      return items.map(({ result }) => result);
    },
    sum: async (ctx) => (await ctx.total(issue, { sum: "rank" })).sum,
    many: (ctx) => ctx.queryMany(issue, ["i1", "new"], "title"),
    holder: async (ctx) => (await ctx.holderOf(issue, "title", "Crash")) ?? null,
  },
});

const functions = { issue, board };
const firstTwo = { order: "rank", limit: 2 } as const;

async function clusterWith(count: number, nodes = 3) {
  const cluster = await createTestCluster({ functions, nodes, partitions: 16 });
  for (let at = 0; at < count; at++) await cluster.client.get("issue", `i${at}`).move(at);
  return cluster;
}

function follow<T>(watch: AsyncIterable<T>): { value?: T; error?: unknown } {
  const latest: { value?: T; error?: unknown } = {};
  void (async () => {
    for await (const value of watch) latest.value = value;
  })().catch((error: unknown) => (latest.error = error));
  return latest;
}

test("a watched query follows pages, totals, many keys and unique values", async () => {
  await using cluster = await clusterWith(4);
  const view = cluster.client.get("board", "b");
  const added = cluster.client.get("issue", "new");
  const names = ["titles", "sum", "many", "holder"] as const;
  const shown = names.map((name) => follow<unknown>(view.watch(name)));
  const steps: (() => unknown)[] = [
    () => cluster.advance(5_000),
    () => added.move(1),
    () => added.rename("Crash"),
    () => added.expire(3_000),
    () => cluster.advance(3_000),
    () => cluster.client.get("issue", "i1").rename("Crash"),
    () => cluster.leave(cluster.primaryOf("issue", "i1")),
    () => cluster.client.get("issue", "i1").remove(),
  ];
  for (const step of steps) {
    await step();
    await cluster.settled();
    await cluster.advance(50);
    for (const [at, name] of names.entries())
      assert.deepEqual(shown[at], { value: await view[name]() }, `${name} after ${String(step)}`);
  }
});

test("a write runs only the search that it touches, at once, and the others send nothing", async (t) => {
  await using cluster = await clusterWith(40);
  const { client } = cluster;
  const lists = [50, 51, 52].map((rank) => follow(client.find("issue", { rank }).watch()));
  const top = follow(client.find("issue", {}, firstTwo).watch());
  await cluster.advance(5_000);
  const asked = t.mock.method(NodeRequests.prototype, "ask");
  const searched = t.mock.method(Searches.prototype, "search");
  await cluster.advance(120_000);
  assert.equal(asked.mock.callCount(), 0);
  await client.get("issue", "i39").move(51);
  await cluster.advance(40);
  assert.deepEqual(lists[1]!.value, [{ key: "i39", values: { rank: 51 } }]);
  await cluster.advance(1_000);
  assert.equal(searched.mock.callCount(), 1);
  await client.get("issue", "i39").move(-1);
  await cluster.advance(40);
  assert.equal(top.value?.[0]?.key, "i39");
});

test("a full live page notices when the only match behind it goes, and when one comes", async () => {
  await using cluster = await clusterWith(3, 1);
  const page = follow(cluster.client.find("issue", {}, firstTwo).page().watch());
  await cluster.advance(5_000);
  await cluster.client.get("issue", "i2").remove();
  await cluster.advance(100);
  assert.equal(page.value!.cursor, undefined);
  await cluster.client.get("issue", "i9").move(9);
  await cluster.advance(100);
  assert.equal(typeof page.value!.cursor, "string");
});

test("sync waits for a write that is not indexed yet", async () => {
  await using cluster = await clusterWith(0);
  const watch = cluster.client.get("board", "b").watch("sum");
  const sum = follow(watch);
  for (let count = 1; count <= 6; count++) {
    await cluster.advance(2_000);
    await cluster.client.get("issue", `i${count}`).move(1);
    assert.deepEqual([await watch.sync(), sum.value], [true, count]);
  }
});

test("a partial total becomes whole when its partitions return", async () => {
  await using cluster = await clusterWith(20, 5);
  const total = follow(cluster.node("node-5").total("issue", { partial: true }).watch());
  cluster.split(["node-1"], ["node-2"], ["node-3", "node-4", "node-5"]);
  await cluster.advance(20_000);
  assert.notEqual(total.value!.missing.length, 0);
  cluster.heal();
  await cluster.advance(20_000);
  assert.deepEqual([total.value!.count, total.value!.missing], [20, []]);
});

test("the interests of earlier runs and of an ended watch are released", async (t) => {
  await using cluster = await clusterWith(0);
  const { mock } = t.mock.method(SearchInterests.prototype, "add");
  for await (const { count } of cluster.client.total("issue").watch()) {
    if (count === 5) break;
    await cluster.client.get("issue", `i${count}`).move(1);
  }
  await cluster.advance(2_000);
  const sizes = mock.calls.map((call) => (call.this as { size: number }).size);
  assert.deepEqual(new Set(sizes), new Set([0]));
});

test("many searches that change all the time run about five times a second", async (t) => {
  await using cluster = await clusterWith(0, 1);
  const { client } = cluster;
  const totals = Array.from({ length: 40 }, (_, lt) =>
    follow(client.total("issue", { where: { rank: { lt: lt + 1 } } }).watch()),
  );
  const { mock } = t.mock.method(Searches.prototype, "search");
  for (let at = 0; at < 100; at++)
    await Promise.all([client.get("issue", `i${at}`).move(0), cluster.advance(10)]);
  await cluster.advance(500);
  assert.ok(mock.callCount() < 10 * totals.length, `${mock.callCount()} runs`);
  assert.ok(totals.every(({ value }) => value!.count === 100));
});
