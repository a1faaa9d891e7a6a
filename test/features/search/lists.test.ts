/** Arrays, `in`, `ne`, offsets and tags in whole clusters. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Scanner } from "../../../src/features/search/scan.ts";
import { Replica } from "../../../src/replication/replica.ts";
import { Routes } from "../../../src/runtime/cluster/routes.ts";
import { collect } from "../../support/collect.ts";
import { nextOf } from "../../support/next-of.ts";

const post = defineFunction({
  state: { at: crdt.register(0), tags: crdt.register<string[]>([]) },
  index: { at: ({ at }) => at.value, tag: ({ tags }) => tags.value },
  handlers: {
    set({ state }, [at, tags]: [number, string[]]) {
      state.at.set(at);
      state.tags.set(tags);
    },
  },
});

async function filled(nodes = 3) {
  const cluster = await createTestCluster({ functions: { post }, nodes });
  const set = (at: number) =>
    cluster.client.get("post", `{${at % 20}}${at}`).set([at, at % 2 === 0 ? ["a", "b", "a"] : []]);
  await Promise.all(Array.from({ length: 200 }, (_, at) => set(at)));
  return cluster;
}

const timesOf = (matches: readonly { values: { at: number } }[]) =>
  matches.map(({ values }) => values.at);

for (const nodes of [1, 3]) {
  test(`offsets and counts take each key once, on ${nodes} nodes`, async () => {
    await using cluster = await filled(nodes);
    const { client } = cluster;
    const from = (offset: number) =>
      client.find(
        "post",
        { tag: { in: ["a", "b"] }, at: { ne: 0 } },
        { order: "at", offset, limit: 2 },
      );
    const { items, count } = await from(10).page({ count: true });
    assert.deepEqual([timesOf(items), count], [[22, 24], 99]);
    assert.deepEqual(await from(500).page({ count: true }), { items: [], count: 99 });
    const next = nextOf(from(1).watch());
    assert.deepEqual(timesOf(await next()), [4, 6]);
    await cluster.advance(2_000);
    await client.get("post", "new").set([1, ["c", "b"]]);
    assert.deepEqual(timesOf(await next()), [2, 4]);
    const total = await client.total("post", { by: "tag" });
    const groups = total.groups.map((group) => `${group.value ?? "none"} ${group.count}`);
    assert.deepEqual([total.count, groups], [201, ["none 100", "a 100", "b 101", "c 1"]]);
  });
}

test("an offset applies once to a loop over large matches", async () => {
  await using cluster = await createTestCluster({ functions: { post }, nodes: 1 });
  const { client } = cluster;
  for (let at = 0; at < 7; at++)
    await client.get("post", `p${at}`).set([at, Array<string>(10_000).fill("a")]);
  const matches = client.find("post", { tag: "a" }, { order: "tag", offset: 1 });
  assert.deepEqual(timesOf(await collect(matches)), [1, 2, 3, 4, 5, 6]);
  assert.throws(
    () => client.find("post", { tag: { in: undefined } } as never),
    /tag.in is undefined/,
  );
});

test("first asks each node for one match, and toArray reads all pages", async (t) => {
  await using cluster = await createTestCluster({ functions: { post }, nodes: 1 });
  const { client } = cluster;
  const times = [0, 1, 2, 3, 4, 5, 6];
  for (const at of times)
    await client.get("post", `p${at}`).set([at, Array<string>(10_000).fill("a")]);
  await client.total("post");
  const { mock } = t.mock.method(Scanner.prototype, "scan");
  const matches = client.find("post", {}, { order: "at" });
  assert.equal((await matches.first())?.key, "p0");
  assert.deepEqual(
    mock.calls.map(({ arguments: [, query] }) => query.type === "find" && query.limit),
    [1],
  );
  assert.deepEqual(timesOf(await matches.toArray()), times);
  assert.ok(mock.callCount() > 2);
});

test("a first or toArray that fails unawaited fails its handler, and is no unhandled rejection", async () => {
  const careless = defineFunction({
    handlers: {
      async search(ctx) {
        const refused = ctx.find(post, { at: { contains: 1 } } as never);
        void refused.first();
        void refused.toArray();
        return (await ctx.find(post, {}).toArray()).length;
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { post, careless }, nodes: 1 });
  await assert.rejects(cluster.client.get("careless", "a").search(), /await each call/);
  await cluster.advance(100);
});

test("a search visits no partitions, and one within a tag asks one node", async (t) => {
  await using cluster = await filled();
  await cluster.settled();
  const node = cluster.node("node-1");
  for (let round = 0; round < 2; round++) await node.total("post");
  const spies = [
    t.mock.getter(Replica.prototype, "showsAll"),
    t.mock.method(Routes.prototype, "primaryOf"),
  ];
  await node.total("post");
  assert.deepEqual(
    spies.map(({ mock }) => mock.callCount()),
    [0, 0],
  );
  const { mock } = t.mock.method(Scanner.prototype, "scan");
  assert.equal((await node.total("post", { prefix: "{7}" })).count, 10);
  assert.equal((await collect(node.keys("post", { prefix: "{7}" }))).length, 10);
  assert.equal(mock.callCount(), 2);
});

test("each key counts once while partitions move, and their old rows are freed", async () => {
  await using cluster = await filled();
  await cluster.leave("node-3");
  assert.equal((await cluster.client.total("post")).count, 200);
  await cluster.restart("node-3");
  for (let round = 0; round < 30; round++) {
    assert.equal((await cluster.client.total("post", { where: { tag: "a" } })).count, 100);
    await cluster.advance(20);
  }
  await cluster.advance(10_000);
  const counts = cluster.nodes.map((node) => node.stats().functions[0]!.index!.keys);
  assert.equal(
    counts.reduce((a, b) => a + b),
    200,
  );
});
