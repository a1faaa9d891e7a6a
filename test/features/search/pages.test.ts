/** Pages, `queryMany`, and the searches that functions make. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { crdt, defineFunction, handler, internal, type Searcher } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import type { Grant } from "../../../src/model/principal.ts";
import { EntityStore } from "../../../src/runtime/partitions/entity-store.ts";
import { Turns } from "../../../src/runtime/turns/turns.ts";
import { drivenClient } from "../../../src/testing/driven-client.ts";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from "../../../src/testing/simulated-cluster.ts";
import { nextOf } from "../../support/next-of.ts";

const constant = { list: [1] };
let signals: AbortSignal[] = [];
let gate: (() => Promise<void>) | undefined;
let onRank: (() => void) | undefined;

const post = defineFunction({
  state: { rank: crdt.register(0), likes: crdt.counter() },
  index: { rank: (state) => state.rank.value },
  handlers: {
    set: (ctx, rank: number) => ctx.state.rank.set(rank),
    like: (ctx) => ctx.state.likes.add(1),
    remove: (ctx) => ctx.delete(),
    async setAndList(ctx, rank: number): Promise<number[]> {
      ctx.state.rank.set(rank);
      await ctx.sleep(50);
      const { items } = await ctx.find(post, {}).page({ query: "rankPlus", input: "p0" });
      await ctx.sleep(500);
      return items.map(({ result }) => result);
    },
  },
  queries: {
    rank(ctx) {
      onRank?.();
      return ctx.state.rank.value;
    },
    async slowRank(ctx) {
      await gate?.();
      return ctx.state.rank.value;
    },
    likes: (ctx) => ctx.state.likes.value,
    times: handler(z.number().default(2), (ctx, by) => ctx.state.rank.value * by),
    rankPlus: async (ctx, key: string): Promise<number> =>
      ctx.state.rank.value + (await ctx.queryMany(post, [key], "rank"))[0]!,
    caller: (ctx) => ctx.caller,
    secret: internal((ctx) => ctx.key),
    sizeOf: (_, text: string) => text.length,
    nothing: () => undefined,
    constant: () => constant,
    push: (_, list: number[]) => list.push(0),
    text: (_, length: number) => "x".repeat(length),
    picky: (ctx) => ctx.state.rank.value < 2 || ctx.fail("failed_precondition", "no", ctx.key),
    endless: (ctx): Promise<unknown> => ctx.queryMany(post, [ctx.key], "endless"),
    stuck: (ctx) => new Promise(() => signals.push(ctx.signal)),
  },
});

const site = defineFunction({
  handlers: {
    callers: (ctx) => ctx.queryMany(post, ["p1"], "caller"),
  },
  queries: {
    list: async (ctx, cursor: string | null) => (await ctx.find(post, {}).page({ cursor })).items,
    async summary({ find, total }) {
      const keys: string[] = [];
      for await (const { key } of find(post, { rank: { gte: 1 } })) keys.push(key);
      const { items } = await find(post, { rank: 0 }).page({ query: "secret" });
      return [keys, (await total(post, { sum: "rank" })).sum, items[0]!.result];
    },
  },
});

const report = defineFunction({
  state: { sum: crdt.register(0) },
  tasks: {
    async add(task) {
      const { sum } = await task.step("total", (step) => step.total(post, { sum: "rank" }));
      await task.call("save", { input: sum });
    },
  },
  handlers: {
    begin: (ctx) => ctx.start("add"),
    save: (ctx, sum: number) => ctx.state.sum.set(sum),
  },
  queries: { sum: (ctx) => ctx.state.sum.value },
});

const functions = { post, site, report };
const upTo = (count: number) => Array.from({ length: count }, (_, at) => at);
const keysTo = (count: number) => upTo(count).map((at) => `p${at}`);
const resultsOf = <R>({ items }: { items: readonly { result: R }[] }) =>
  items.map(({ result }) => result);

/** Starts three nodes with options that test clusters lack. A client's token lists its grants. */
async function guardedCluster(options: Partial<SimulatedClusterOptions> = {}) {
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 16,
    auth: ({ token }) => ({ id: "ann", grants: JSON.parse(token!) as Grant[] }),
    ...options,
  });
  const { time } = cluster;
  for (const id of ["a", "b", "c"]) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.run({ untilAt: 10_000 });
  const connect = async (how: { auth: string; direct?: boolean }) =>
    drivenClient(
      { time, isInStep: () => false },
      await time.settled(cluster.connect<typeof functions>(["a"], how)),
    );
  const client = await connect({ auth: '[{"may":["call","query","watch","list"]}]' });
  for (const at of upTo(3)) await client.get("post", `p${at}`).set(at);
  return { client, connect };
}

async function clusterWith(count: number, nodes = 3) {
  const cluster = await createTestCluster({ functions, nodes, partitions: 16 });
  await Promise.all(upTo(count).map((at) => cluster.client.get("post", `p${at}`).set(at)));
  return cluster;
}

test("the results of a page name the values that the index does not hold whole", async () => {
  await using cluster = await clusterWith(2);
  await cluster.client.get("post", "p1").set("x".repeat(2_000) as never);
  const { items } = await cluster.client
    .find("post", {}, { order: "rank" })
    .page({ query: "likes" });
  assert.deepEqual(items, [
    { key: "p0", result: 0 },
    { key: "p1", result: 0, unindexed: ["rank"] },
  ]);
});

test("queryMany sends fewer keys at a time if they do not fit beside the input", async () => {
  await using cluster = await clusterWith(0, 1);
  const keys = keysTo(5).map((key) => key.padEnd(512, "k"));
  const ask = (size: number) => cluster.client.queryMany("post", keys, "sizeOf", "x".repeat(size));
  assert.deepEqual(
    await ask(1_047_000),
    keys.map(() => 1_047_000),
  );
  await assert.rejects(ask(2 ** 20), { code: "too_large" });
});

test("a cursor leads through all pages, and the offset applies only to the first", async () => {
  await using cluster = await clusterWith(8);
  for (const searcher of [cluster.client, cluster.node("node-1")] as Searcher<typeof functions>[]) {
    const found = searcher.find(
      "post",
      { rank: { gte: 1 } },
      { order: "rank", descending: true, limit: 4, offset: 1 },
    );
    const first = await found.page({ query: "times", input: 10, count: true });
    assert.deepEqual([resultsOf<number>(first), first.count], [[60, 50, 40, 30], 7]);
    const items = [2, 1].map((rank) => ({ key: `p${rank}`, values: { rank } }));
    assert.deepEqual(await found.page({ cursor: first.cursor, count: true }), { items, count: 7 });
    for (const cursor of [first.cursor, "%", "bnVsbA"])
      await assert.rejects(searcher.find("post", {}).page({ cursor }).then(), /cursor must come/);
  }
});

test("queryMany keeps the order of any number of keys, also while a node fails", async () => {
  await using cluster = await clusterWith(120);
  const { client } = cluster;
  assert.deepEqual(await client.queryMany("post", [], "rank"), []);
  assert.deepEqual(await client.queryMany("post", ["p2", "new", "p2"], "times"), [4, 0, 4]);
  assert.deepEqual(await client.queryMany("post", ["p2"], "nothing"), [undefined]);
  cluster.crash("node-2");
  const node = cluster.node("node-1");
  const ranks = upTo(1_100).map((at) => at % 120);
  const [many, page] = await Promise.all([
    node.queryMany(
      "post",
      ranks.map((at) => `p${at}`),
      "rank",
    ),
    node.find("post", {}, { order: "rank" }).page({ query: "rank" }),
  ]);
  assert.deepEqual([many, resultsOf(page)], [ranks, upTo(100)]);
});

test("callers and queries in one process get their own copies, and are metered", async () => {
  await using cluster = await clusterWith(2, 1);
  const node = cluster.node("node-1");
  const [one, again] = await node.queryMany("post", ["p0", "p0"], "constant");
  one!.list.push(2);
  assert.deepEqual([again, constant], [{ list: [1] }, { list: [1] }]);
  assert.deepEqual(await node.queryMany("post", keysTo(2), "push", []), [1, 1]);
  const values = async () => (await node.find("post", {}).page()).items[0]!.values;
  Object.assign(await values(), { rank: 9 });
  assert.deepEqual(await values(), { rank: 0 });
  const stats = () => node.stats().functions.find(({ name }) => name === "post")!;
  const before = stats();
  await node.queryMany("post", keysTo(2), "text", 9);
  assert.deepEqual([stats().calls - before.calls, stats().bytesOut - before.bytesOut], [2, 20]);
});

test("large results end a page early", async () => {
  await using cluster = await clusterWith(3);
  const { client } = cluster;
  const page = (cursor?: string) =>
    client.find("post", {}).page({ query: "text", input: 400_000, cursor });
  const first = await page();
  const last = await page(first.cursor);
  assert.deepEqual([first.items.length, last.items[0]!.key, last.cursor], [2, "p2", undefined]);
  assert.equal((await client.queryMany("post", keysTo(3), "text", 2 ** 20 - 5)).length, 3);
  await assert.rejects(client.queryMany("post", ["p0"], "text", 2 ** 20), { code: "too_large" });
});

test("the first refusal fails the page, and mistakes are named", async () => {
  await using cluster = await clusterWith(6);
  const { client } = cluster;
  const refusal = { code: "failed_precondition", message: /post\/p2: no/, data: "p2" };
  await assert.rejects(client.find("post", {}).page({ query: "picky" }).then(), refusal);
  // @ts-expect-error -- a handler
  await assert.rejects(client.queryMany("post", ["p0"], "like"), /is a handler/);
  // @ts-expect-error -- the wrong input
  await assert.rejects(client.queryMany("post", ["p0"], "times", ""), { code: "invalid_argument" });
  // @ts-expect-error -- no array
  await assert.rejects(client.queryMany("post", "p0", "rank"), /must be an array/);
  await assert.rejects(client.queryMany("post", [""], "rank"), { code: "invalid_argument" });
  await assert.rejects(client.queryMany("post", ["p0"], "endless"), /16 deep/);
});

test("a key that stops matching between the search and its query is dropped", async () => {
  await using cluster = await clusterWith(40, 1);
  const node = cluster.node("node-1");
  const change = () =>
    Promise.all([node.get("post", "p38").set(-1), node.get("post", "p39").remove()]);
  let changed: Promise<unknown> | undefined;
  // The first query of the page makes the changes.
  onRank = () => void (changed ??= change());
  const page = await node
    .find("post", { rank: { gte: 0 } }, { order: "rank" })
    .page({ query: "rank" });
  onRank = undefined;
  await changed;
  assert.deepEqual(resultsOf(page), upTo(38));
});

test("a waiting page drops a removed key also after a deploy has removed the index", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 16 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(10_000);
  const node = cluster.running()[0]!;
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  await time.settled(Promise.all(upTo(40).map((at) => client.get("post", `p${at}`).set(at))));
  const waiting: (() => void)[] = [];
  gate = () => new Promise((resolve) => waiting.push(resolve));
  const page = client.find("post", {}, { order: "rank" }).page({ query: "slowRank" }).then();
  // The first 32 queries are at the gate, and the others wait for them.
  await time.sleep(500);
  assert.equal(waiting.length, 32);
  await time.settled(client.get("post", "p39").remove());
  const unindexed = defineFunction({
    state: post.state,
    handlers: {},
    queries: { slowRank: (ctx) => ctx.state.rank.value },
  });
  // A definition from a package that predates indexes lacks even the empty index.
  const withoutIndex = { ...unindexed };
  Reflect.deleteProperty(withoutIndex, "index");
  await node.reload({ ...functions, post: withoutIndex });
  for (const goOn of waiting) goOn();
  assert.deepEqual(resultsOf(await time.settled(page)), upTo(39));
});

test("a page drops a key whose unconfirmed change no longer matches", async () => {
  await using cluster = await clusterWith(12, 3);
  const node = cluster.node("node-1");
  let droppedCount = 0;
  for (const at of upTo(12)) {
    const prefix = `{${at}}`;
    await node.get("post", prefix).set(1);
    await node.get("post", `${prefix}stays`).set(1);
    const change = node.get("post", prefix).set(2);
    const page = await node.find("post", { rank: 1 }, { prefix }).page({ query: "rank" });
    // The page may come before or after the change, but never shows a key that does not match.
    assert.deepEqual(new Set(resultsOf(page)), new Set([1]), prefix);
    assert.equal(page.items.at(-1)?.key, `${prefix}stays`);
    droppedCount += 2 - page.items.length;
    await change;
  }
  assert.ok(droppedCount > 0, "no page has met a change");
});

test("each node answers its part of a page in one pass, without replication", async (t) => {
  await using cluster = await clusterWith(90, 3);
  await cluster.advance(1_000);
  const submit = t.mock.method(Turns.prototype, "submit");
  const confirm = t.mock.method(EntityStore.prototype, "confirm");
  const matches = cluster.node("node-1").find("post", { rank: { gte: 0 } }, { order: "rank" });
  assert.deepEqual(resultsOf(await matches.page({ query: "rank" })), upTo(90));
  assert.deepEqual([submit.mock.callCount(), confirm.mock.callCount()], [3, 0]);
});

test("a client needs grants for the prefix and each key, and finds no internal query", async () => {
  const cluster = await guardedCluster();
  const denied = { code: "permission_denied" };
  const all = nextOf(cluster.client.find("post", { rank: 1 }).page({ query: "caller" }).watch());
  const caller = { type: "client", id: "", principal: "ann" };
  assert.deepEqual(resultsOf(await all()), [caller]);
  const grants = [
    { may: "list" },
    { may: "query", keys: { prefix: "p1" } },
    { may: "watch", keys: { prefix: "p2" } },
  ];
  for (const direct of [true, false]) {
    const client = await cluster.connect({ auth: JSON.stringify(grants), direct });
    const page = (rank: number) => client.find("post", { rank }).page({ query: "caller" });
    assert.deepEqual(resultsOf(await page(1)), [caller]);
    assert.deepEqual(resultsOf(await nextOf(page(2).watch())()), [caller]);
    await assert.rejects(page(2).then(), denied);
    await assert.rejects(nextOf(page(1).watch())(), denied);
    await assert.rejects(client.queryMany("post", ["p1", "p2"], "rank"), denied);
    // @ts-expect-error -- internal
    const hidden = client.find("post", {}).page({ query: "secret" });
    await assert.rejects(hidden.then(), { code: "not_found" });
    await assert.rejects(nextOf(hidden.watch())(), { code: "not_found" });
  }
  const reader = await cluster.connect({ auth: '[{"may":"query"}]' });
  assert.deepEqual(await reader.queryMany("post", ["p1"], "rank"), [1]);
  await assert.rejects(reader.find("post", {}).page().then(), denied);
});

test("a node may use internal queries", async () => {
  await using cluster = await clusterWith(2, 1);
  const own = cluster.node("node-1").find("post", { rank: 1 }).page({ query: "secret" });
  assert.deepEqual([await own, await nextOf(own.watch())()].map(resultsOf), [["p1"], ["p1"]]);
});

test("a live page follows its results and its count, and rests while other keys change", async () => {
  await using cluster = await clusterWith(5);
  const { client } = cluster;
  const found = client.find("post", {}, { limit: 3 });
  const next = nextOf(found.page({ query: "likes", count: true }).watch());
  await Promise.all([next(), nextOf(found.page({ query: "rank" }).watch())()]);
  await cluster.advance(1_000);
  let runCount = 0;
  onRank = () => void (runCount += 1);
  await client.get("post", "p4").like();
  await cluster.advance(1_000);
  onRank = undefined;
  assert.equal(runCount, 0);
  for (const at of upTo(3)) {
    await client.get("post", `p${at}`).like();
    assert.equal(resultsOf(await next())[at], 1);
  }
  await client.get("post", "p4").remove();
  assert.equal((await next()).count, 4);
  cluster.crash(cluster.primaryOf("post", "p0"));
  await client.get("post", "p0").like();
  assert.deepEqual(resultsOf(await next()), [2, 1, 1]);
});

test("handlers that search each other and themselves see the commits before theirs, and not their own", async () => {
  await using cluster = await clusterWith(2);
  const lists = keysTo(2).map((key) => cluster.client.get("post", key).setAndList(7));
  assert.deepEqual(await Promise.all(lists), [
    [0, 1],
    [14, 8],
  ]);
});

test("functions without state and tasks search without a grant", async () => {
  const cluster = await guardedCluster();
  const client = await cluster.connect({ auth: '[{"may":["call","query"],"functions":"site"}]' });
  assert.deepEqual(await client.get("site", "a").summary(), [["p1", "p2"], 3, "p0"]);
  const caller = { type: "function", functionName: "site", key: "a", principal: "ann" };
  assert.deepEqual(await client.get("site", "a").callers(), [caller]);
  await cluster.client.get("report", "r").begin();
  assert.equal(await nextOf(cluster.client.get("report", "r").watch("sum"))((sum) => sum > 0), 3);
});

test("a timeout or a signal ends the queries on all nodes", async () => {
  await using cluster = await clusterWith(0);
  for (const searcher of [cluster.client, cluster.node("node-1")] as Searcher<typeof functions>[]) {
    signals = [];
    const stuck = (options: object) =>
      searcher.queryMany("post", keysTo(6), "stuck", undefined, options);
    await assert.rejects(stuck({ timeoutMs: 300 }), { code: "deadline_exceeded" });
    const abort = new AbortController();
    cluster.time.timers.after(100, () => abort.abort());
    await assert.rejects(stuck({ signal: abort.signal }), { code: "cancelled" });
    await cluster.advance(1_000);
    assert.deepEqual(
      signals.map(({ aborted }) => aborted),
      upTo(12).map(() => true),
    );
  }
});

test("conditions and queries see migrated state", async () => {
  await using cluster = await clusterWith(2);
  const next = defineFunction({
    version: 2,
    state: { ...post.state, score: crdt.register(0) },
    migrate: (state) => state.score.set(state.rank.value + 10),
    index: { rank: (state) => state.score.value },
    handlers: {},
    queries: { rank: (ctx) => ctx.state.score.value },
  });
  for (const { id } of cluster.nodes) {
    await cluster.leave(id);
    await cluster.restart(id, { functions: { post: next } });
    await cluster.settled();
  }
  assert.deepEqual(
    resultsOf(await cluster.client.find("post", { rank: 11 }).page({ query: "rank" })),
    [11],
  );
});

test("a function passes a bad cursor back as its caller's mistake, and takes a blank one", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const home = cluster.client.get("site", "home");
  await assert.rejects(home.list("junk"), { code: "invalid_argument" });
  for (const cursor of ["", null]) assert.deepEqual(await home.list(cursor), []);
});
