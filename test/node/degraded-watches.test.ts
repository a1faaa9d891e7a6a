/** Watchers of a node that goes on without a majority are shown what it does meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";

const jar = defineFunction({
  state: { coins: crdt.counter() },
  handlers: {
    drop(ctx) {
      ctx.state.coins.add(1);
    },
  },
  queries: { coins: (ctx) => ctx.state.coins.value },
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
