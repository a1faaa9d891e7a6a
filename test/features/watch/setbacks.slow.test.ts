/** What ends a watch and what it waits through, how much it may ask for, and what a crash reruns. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { limits } from "../../../src/model/limits.ts";
import { slowTest, variants } from "../../support/is-thorough.ts";
import { nextOf } from "../../support/next-of.ts";
import { userNamed } from "../../support/user.ts";

const runs = new Map<string, number>();
const never = (): Promise<number> => new Promise(() => undefined);

const seat = defineFunction({
  deadlineMs: 1_000,
  state: { taken: crdt.counter(), id: crdt.register("") },
  index: { taken: ({ taken }) => taken.value, id: ({ id }) => id.value },
  handlers: {
    take: (ctx) => ctx.state.taken.add(1),
    label: (ctx, id: string) => ctx.state.id.set(id),
  },
  queries: {
    taken: (ctx, _padding?: string) => ctx.state.taken.value,
    hangs: never,
    mine: (ctx) => ctx.caller.principal === "ann" || ctx.fail("permission_denied", "not yours"),
  },
});

/** It has state, and does not follow its reads. */
const row = defineFunction({
  deadlineMs: 500,
  state: { looks: crdt.counter() },
  handlers: { look: (ctx) => ctx.state.looks.add(1) },
  queries: {
    wrapped: (ctx, key: string) =>
      ctx
        .get(seat, key)
        .with({ timeoutMs: 100 })
        .taken()
        .catch((cause: unknown) => Promise.reject(new Error("no seat", { cause }))),
    hangsBelow: (ctx) => ctx.get(seat, "k").hangs(),
  },
});

const plan = defineFunction({
  deadlineMs: 500,
  state: { looks: crdt.counter() },
  handlers: {},
  queries: {
    async get(ctx, key: string) {
      runs.set(key, (runs.get(key) ?? 0) + 1);
      return ctx.get(seat, key).taken();
    },
    many: async (ctx, key: string) => (await ctx.queryMany(seat, [key], "taken"))[0]!,
    total: async (ctx, _key: string) => (await ctx.total(seat, { sum: "taken" })).sum,
    async page(ctx, _key: string) {
      const { items } = await ctx.find(seat, {}).page({ query: "taken" });
      return items.reduce((sum, { result }) => sum + result, 0);
    },
    deep: (ctx, key: string) => ctx.get(row, ctx.key).wrapped(key),
    hangs: never,
    hangsBelow: (ctx) => ctx.get(row, "k").hangsBelow(),
  },
});

const functions = { seat, row, plan };
type Cluster = TestCluster<typeof functions>;

function keyOn(cluster: Cluster, name: keyof typeof functions, node: string): string {
  const keys = Array.from({ length: 200 }, (_, at) => `k${at}`);
  return keys.find((key) => cluster.primaryOf(name, key) === node)!;
}

const failuresOf = (cluster: Cluster, name: string): number =>
  cluster.nodes
    .flatMap((node) => node.stats().functions)
    .reduce((sum, stats) => sum + (stats.name === name ? stats.failures : 0), 0);

test("watches wait for a stalled node at any depth, and that is no failure", async () => {
  await using cluster = await createTestCluster({ functions });
  const [key, near] = [keyOn(cluster, "seat", "node-3"), keyOn(cluster, "row", "node-1")];
  const { client } = cluster;
  await client.get("seat", key).take();
  const host = client.get("plan", keyOn(cluster, "plan", "node-1"));
  cluster.pause("node-3");
  const queries = ["get", "many", "total", "page", "deep"] as const;
  const watches = [
    ...queries.map((query) => host.watch(query, key)),
    client.get("row", near).watch("wrapped", key),
  ];
  const values = Promise.all(watches.map((watch) => nextOf(watch)()));
  await cluster.advance(4_000);
  cluster.resume("node-3");
  assert.deepEqual(await values, [1, 1, 1, 1, 1, 1]);
  assert.deepEqual([failuresOf(cluster, "plan"), failuresOf(cluster, "row")], [0, 0]);
});

test("a query that never ends by itself ends its watch, at any depth", async () => {
  await using cluster = await createTestCluster({ functions });
  const { client } = cluster;
  await client.get("seat", "k").take();
  const watches = [
    client.get("seat", "k").watch("hangs"),
    client.get("row", "k").watch("hangsBelow"),
    client.get("plan", "k").watch("hangs"),
    client.get("plan", "k").watch("hangsBelow"),
    client.find("seat", {}).page({ query: "hangs" }).watch(),
  ];
  const ends = watches.map((watch) =>
    nextOf<unknown>(watch)().catch((error: unknown) => (error as LatticeError).code),
  );
  await cluster.advance(20_000);
  assert.deepEqual(new Set(await Promise.all(ends)), new Set(["deadline_exceeded"]));
  assert.equal(failuresOf(cluster, "plan") > 0, true);
});

test("each refusal of a watched query counts once, and a welcome watcher causes none", async () => {
  await using cluster = await createTestCluster({
    functions,
    auth: ({ token = "" }) => userNamed(token),
  });
  const mine = async (auth: string, key: string) =>
    nextOf((await cluster.connect({ auth })).get("seat", key).watch("mine"))();
  assert.equal(await mine("ann", "k"), true);
  assert.equal(failuresOf(cluster, "seat"), 0);
  for (const key of ["k", "other"])
    await assert.rejects(mine("bob", key), { code: "permission_denied" });
  assert.equal(failuresOf(cluster, "seat"), 2);
  assert.equal(await mine("ann", "other"), true);
});

for (const fault of ["crash", "leave"] as const) {
  test(`a ${fault} reruns only the watches that have read from that node`, async () => {
    await using cluster = await createTestCluster({ functions });
    const keys = cluster.nodes.map(({ id }) => keyOn(cluster, "seat", id));
    const host = cluster.client.get("plan", keyOn(cluster, "plan", "node-1"));
    const nexts = keys.map((key) => nextOf(host.watch("get", key)));
    await Promise.all(nexts.map((next) => next()));
    await cluster.advance(1_000);
    runs.clear();
    await cluster[fault]("node-3");
    await cluster.advance(20_000);
    assert.deepEqual([...runs.keys()], [keys[2]]);
    for (const key of keys) await cluster.client.get("seat", key).take();
    assert.deepEqual(await Promise.all(nexts.map((next) => next())), [1, 1, 1]);
  });
}

test("a read is repeated if its node crashes before it has reported it", async () => {
  await using cluster = await createTestCluster({ functions });
  const key = keyOn(cluster, "seat", "node-3");
  const host = cluster.client.get("plan", keyOn(cluster, "plan", "node-1"));
  const next = nextOf(host.watch("get", key));
  assert.equal(await next(), 0);
  cluster.crash("node-3");
  await cluster.client.get("seat", key).take();
  assert.equal(await next(), 1);
});

for (const direct of variants([true, false])) {
  test(`inputs are as large as those of calls, up to a total (direct: ${direct})`, async () => {
    await using cluster = await createTestCluster({ functions });
    const client = await cluster.connect({ direct });
    const ids = Array.from({ length: 1_024 }, (_, at) => String(at).padStart(36, "0"));
    await client.get("seat", "k").label(ids[1_000]!);
    const found = await nextOf(client.find("seat", { id: { in: ids } }).watch())();
    assert.deepEqual(
      found.map(({ key }) => key),
      ["k"],
    );
    const padding = "x".repeat(1_000_000);
    const watch = (at: number) =>
      nextOf(client.get("seat", "k").watch("taken", `${at}${padding}`))();
    const most = Math.floor(limits.watchInputsBytesMax / padding.length);
    for (let at = 0; at < most; at++) await watch(at);
    await assert.rejects(watch(most), { code: "too_large", message: /together/ });
  });
}

slowTest("more than 10,000 watches of one key get its changes", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const clients = await Promise.all(Array.from({ length: 11 }, () => cluster.connect()));
  const nexts = clients.flatMap((client) =>
    Array.from({ length: 920 }, () => nextOf(client.get("seat", "k").watch("taken"))),
  );
  const values = async () => new Set(await Promise.all(nexts.map((next) => next())));
  assert.deepEqual(await values(), new Set([0]));
  await cluster.client.get("seat", "k").take();
  assert.deepEqual(await values(), new Set([1]));
});
