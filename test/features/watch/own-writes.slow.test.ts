/** A caller sees its own writes in its watches: `awaitWatches` and `watch.sync()`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type Watch } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";

const score = defineFunction({
  whenSplit: "serve",
  state: { points: crdt.counter() },
  index: { points: (state) => state.points.value },
  handlers: { add: (ctx, points: number) => ctx.state.points.add(points) },
  deadlineMs: 60_000,
  queries: {
    points: (ctx) => ctx.state.points.value,
    never: () => new Promise<void>(() => undefined),
  },
});
let runCount = 0;
const referee = defineFunction({
  handlers: {
    async award(ctx, key: string) {
      await ctx.get(score, key).add(1);
    },
    async regret(ctx, key: string) {
      await ctx.get(score, key).add(1);
      ctx.fail("failed_precondition", "too late");
    },
  },
  queries: {
    points(ctx, key: string) {
      runCount += 1;
      return ctx.get(score, key).points();
    },
  },
});
const functions = { score, referee };
type Cluster = TestCluster<typeof functions>;

/** Starts a cluster whose nodes are further from each other than from their clients. */
async function start(): Promise<Cluster> {
  const cluster = await createTestCluster({ functions });
  const link = { delayMs: () => 10, bytesPerMs: 1_000_000 };
  for (const from of cluster.nodes) {
    for (const to of cluster.nodes)
      if (from !== to) cluster.network.paths.setLink(from.id, to.id, link);
  }
  return cluster;
}

/** Runs a loop over a watch, as a page would, and collects its values. */
function shown<T>(watch: Watch<T>): T[] {
  const values: T[] = [];
  void (async () => {
    for await (const value of watch) values.push(value);
  })();
  return values;
}

/** Returns a client that stays with one node, and a key whose watches that node must forward. */
async function stay(cluster: Cluster) {
  const client = await cluster.connect({ direct: false });
  for (let n = 0; ; n += 1) {
    const key = String(n);
    const { hops } = await client.get("score", key).with({ reply: "full" }).points();
    if (hops === 2) return { client, key, [Symbol.asyncDispose]: () => client.close() };
  }
}

const existing = (client: Cluster["client"]) =>
  Promise.resolve({ client, key: "a", [Symbol.asyncDispose]: () => Promise.resolve() });

const callers = {
  "a client": (cluster: Cluster) => existing(cluster.client),
  "a client that stays with one node": stay,
  "a node": (cluster: Cluster) => existing(cluster.nodes[0] as unknown as Cluster["client"]),
};

for (const [who, connect] of Object.entries(callers)) {
  test(`every kind of watch of ${who} has a call's effect when the call returns`, async () => {
    await using cluster = await start();
    await using caller = await connect(cluster);
    const { client, key } = caller;
    const game = client.get("score", key);
    const state = shown(game.watch());
    const query = shown(game.watch("points"));
    const list = shown(client.find("score", {}).watch());
    const page = shown(client.find("score", {}).page({ query: "points" }).watch());
    const following = shown(client.get("referee", "r").watch("points", key));
    let points = 0;
    for (const acks of [undefined, 1, "all", 1, undefined] as const) {
      const startedAt = cluster.time.now;
      await game.with({ awaitWatches: true, acks }).add(1);
      points += 1;
      const seen = [
        state.at(-1)?.points,
        query.at(-1),
        following.at(-1),
        list.at(-1)?.[0]?.values.points,
        page.at(-1)?.items[0]?.result,
      ];
      assert.deepEqual(
        seen,
        seen.map(() => points),
        `acks ${acks}`,
      );
      assert.ok(cluster.time.now - startedAt < 1_000);
    }
  });

  test(`a sync of ${who} overrides the rate limit for its own watch only`, async () => {
    await using cluster = await start();
    await using caller = await connect(cluster);
    const { client, key } = caller;
    const game = client.get("score", key).with({ maxUpdatesPerSecond: 1 });
    const watch = game.watch("points");
    const [own, other] = [shown(watch), shown(game.watch("points"))];
    await cluster.advance(200);
    for (const points of [1, 0, 1]) {
      await game.add(points);
      assert.equal(await watch.sync(), true);
    }
    assert.deepEqual([own, other], [[0, 1, 2], [0]]);
    await cluster.advance(1_000);
    assert.deepEqual(other, [0, 2]);
  });
}

test("a sync follows its watch to the next primary", async () => {
  await using cluster = await start();
  await using caller = await stay(cluster);
  const { client, key } = caller;
  const watches = [client, cluster.client].map((one) => one.get("score", key).watch("points"));
  const values = watches.map(shown);
  await client.get("score", key).add(1);
  const synced = Promise.all(watches.map((watch) => watch.sync()));
  cluster.crash(cluster.primaryOf("score", key));
  assert.deepEqual(await synced, [true, true]);
  assert.deepEqual(
    values.map((one) => one.at(-1)),
    [1, 1],
  );
});

test("a primary that is cut off does not vouch for its value", async () => {
  await using cluster = await start();
  const watch = cluster.client.get("score", "a").watch("points");
  const values = shown(watch);
  await watch.sync();
  const [primary, ...others] = cluster.ownersOf("score", "a");
  cluster.split([primary!], others);
  const startedAt = cluster.time.now;
  const isCurrent = await watch.sync();
  assert.ok(!isCurrent || cluster.time.now - startedAt > 500, "it has waited for a new primary");
  await cluster.node(others[0]!).get("score", "a").add(1);
  assert.ok(!(await watch.sync()) || values.at(-1) === 1);
});

test("with the client's option, overlapping calls wait, and so does one that fails after a nested commit", async () => {
  await using cluster = await start();
  await using client = await cluster.connect({ awaitWatches: true });
  const list = shown(client.find("score", {}).watch());
  const judge = client.get("referee", "r");
  await Promise.all(
    ["a", "b", "c", "d", "e", "f"].map(async (key, at) => {
      await cluster.advance(at * 15);
      if (at % 2 === 0) await judge.award(key);
      else await assert.rejects(judge.regret(key), { code: "failed_precondition" });
      assert.ok(list.at(-1)?.some((match) => match.key === key));
    }),
  );
});

test("the wait for a watch that does not answer ends without failing the call", async () => {
  await using cluster = await start();
  await using client = await cluster.connect({ awaitWatches: true });
  const game = client.get("score", "a");
  const secondsOf = async (call: Promise<unknown>): Promise<number> => {
    const startedAt = cluster.time.now;
    await call;
    return Math.round((cluster.time.now - startedAt) / 1_000);
  };
  const busy = client.get("score", "busy");
  game.broadcasts()[Symbol.asyncIterator]();
  busy.with({ awaitWatches: false }).watch("never")[Symbol.asyncIterator]();
  assert.equal(await secondsOf(game.add(1)), 0);
  busy.watch("never")[Symbol.asyncIterator]();
  assert.equal(await secondsOf(game.add(1)), 5);
  assert.equal(await secondsOf(game.with({ timeoutMs: 2_000 }).add(1)), 2);
  const stop = new AbortController();
  void cluster.advance(1_000).then(() => stop.abort());
  assert.equal(await secondsOf(game.with({ signal: stop.signal }).add(1)), 1);
  assert.equal(await secondsOf(game.with({ awaitWatches: false }).add(1)), 0);
  assert.equal(await secondsOf(game.points()), 0);
});

test("a sync does not run a query that no call has touched, and outlasts a frozen node", async () => {
  await using cluster = await start();
  await using caller = await stay(cluster);
  const { client, key } = caller;
  const watch = client.get("referee", "r").watch("points", key);
  const values = shown(watch);
  await cluster.advance(2_000);
  const countBefore = runCount;
  await client.get("score", "other").add(1);
  assert.equal(await watch.sync(), true);
  assert.equal(runCount, countBefore);

  const primary = cluster.primaryOf("score", key);
  const third = cluster.nodes.find((node) => node.id !== primary && node.status().watches === 0)!;
  cluster.pause(third.id);
  await client.get("score", key).add(1);
  assert.deepEqual([await watch.sync(), values], [true, [0, 1]]);
  cluster.resume(third.id);
});

test("a node that is cut off does not vouch for a query that reads other keys", async () => {
  await using cluster = await start();
  await using client = await cluster.connect({ direct: false });
  const watch = client.get("referee", "r").watch("points", "a");
  const values = shown(watch);
  await watch.sync();
  const host = cluster.nodes.find((node) => node.status().watches === 1)!;
  const others = cluster.nodes.filter((node) => node !== host);
  cluster.split(
    [host.id],
    others.map(({ id }) => id),
  );
  assert.equal(await watch.sync(), false);
  await cluster.advance(15_000);
  await others[0]!.get("score", "a").add(1);
  assert.equal(await watch.sync(), values.at(-1) === 1);

  const late = client.get("referee", "late").watch("points", "a");
  const lateValues = shown(late);
  assert.equal(await late.sync(), lateValues.at(-1) === 1, "a watch that has not run yet");
});
