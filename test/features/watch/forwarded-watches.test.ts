/** Watches of clients that stay with one node, as those do that came through an application's server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { maxWatches } from "../../../src/client/watches.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";

const score = defineFunction({
  state: { points: crdt.counter() },
  handlers: {
    win(ctx) {
      ctx.state.points.add(1);
    },
  },
  queries: { atLeast: (ctx, points: number) => ctx.state.points.value >= points },
});
const functions = { score };

/** A client that stays with one node, and a key that another one leads. */
async function stay(cluster: TestCluster<typeof functions>) {
  const client = await cluster.connect({ direct: false });
  for (let key = 0; ; key += 1) {
    const game = client.get("score", String(key));
    const { hops, node: primary } = await game.with({ reply: "full" }).win();
    if (hops === 2) return { client, game, primary };
  }
}

test("a client that stays with one node watches what others lead, also when their primary dies", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 4, seed: 5 });
  const { client, game, primary } = await stay(cluster);
  const states = game.watch()[Symbol.asyncIterator]();
  const results = game.watch("atLeast", 3)[Symbol.asyncIterator]();
  assert.deepEqual(await states.next(), { value: { points: 1 }, done: false });
  assert.deepEqual(await results.next(), { value: false, done: false });
  await game.win();
  assert.deepEqual(await states.next(), { value: { points: 2 }, done: false });
  cluster.crash(primary);
  await game.win();
  assert.deepEqual(await states.next(), { value: { points: 3 }, done: false });
  assert.deepEqual(await results.next(), { value: true, done: false });
  await client.close();
});

test("many such watches of one key are one at its primary", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 5 });
  const { game, primary } = await stay(cluster);
  const counts = (): number[] => cluster.nodes.map((node) => node.status().watches);
  const watched = Array.from({ length: 20 }, () => game.watch()[Symbol.asyncIterator]());
  for (const values of watched) await values.next();
  await cluster.advance(100);
  assert.equal(cluster.node(primary).status().watches, 1);
  assert.deepEqual(counts().sort(), [0, 1, 20]);
  for (const values of watched) await values.return?.();
  await game.win();
  assert.deepEqual(counts(), [0, 0, 0]);
});

test("a node forwards more watches than one client may have", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 2, seed: 5 });
  const other = cluster.nodes.find(({ id }) => id !== cluster.primaryOf("score", "a"))!;
  const firsts = Array.from({ length: maxWatches + 1 }, (_, points) =>
    other.get("score", "a").watch("atLeast", points)[Symbol.asyncIterator]().next(),
  );
  assert.deepEqual((await Promise.all(firsts)).at(-1), { value: false, done: false });
});

test("closing a test cluster ends the watches of all its clients", async () => {
  const cluster = await createTestCluster({ functions, nodes: 3, seed: 5 });
  const states = (await stay(cluster)).game.watch()[Symbol.asyncIterator]();
  await states.next();
  await cluster.close();
  assert.equal((await states.next()).done, true);
});
