/** Watchers and editors of a node that goes on without a majority are shown what it does meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const jar = defineFunction({
  whenSplit: "serve",
  state: { coins: crdt.counter() },
  handlers: {
    drop(ctx) {
      ctx.state.coins.add(1);
    },
  },
  queries: { coins: (ctx) => ctx.state.coins.value },
});

const note = defineFunction({
  whenSplit: "serve",
  state: { body: crdt.text() },
  documents: { read: true, write: true },
  handlers: {
    sign({ state }) {
      state.body.insert(state.body.length, ", Ann");
    },
  },
});

test("states and queries that are watched follow the changes of a lone survivor", async () => {
  await using cluster = await createTestCluster({ functions: { jar }, nodes: 2, seed: 1 });
  const kitchen = cluster.client.get("jar", "kitchen");
  await kitchen.drop();
  const seen = { state: 0, query: 0 };
  const ended = Promise.allSettled([
    (async () => {
      for await (const { coins } of kitchen.watch()) if ((seen.state = coins) === 3) break;
    })(),
    (async () => {
      for await (const coins of kitchen.watch("coins")) if ((seen.query = coins) === 3) break;
    })(),
  ]);
  cluster.crash(cluster.primaryOf("jar", "kitchen"));
  await cluster.advance(15_000);

  for (const coins of [2, 3]) {
    await kitchen.drop();
    await cluster.advance(100);
    assert.deepEqual(seen, { state: coins, query: coins });
  }
  await ended;
});

test("editors are shown what another editor and a handler write on a lone survivor", async () => {
  await using cluster = await createTestCluster({ functions: { note }, nodes: 2, seed: 1 });
  const { client } = cluster;
  const writer = await client.open("note", "letter");
  const reader = await client.open("note", "letter");
  writer.state.body.insert(0, "Best");
  await writer.saved();
  cluster.crash(cluster.primaryOf("note", "letter"));
  await cluster.advance(15_000);

  writer.state.body.insert(4, " wishes");
  await writer.saved();
  await cluster.advance(100);
  assert.equal(reader.state.body.toJSON(), "Best wishes");
  await client.get("note", "letter").sign();
  await cluster.advance(100);
  assert.equal(reader.state.body.toJSON(), "Best wishes, Ann");
});
