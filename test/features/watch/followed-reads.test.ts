/** A watched query of a function with state follows what it reads from other keys. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const group = defineFunction({
  state: { owed: crdt.counter() },
  index: { owed: ({ owed }) => owed.value },
  handlers: { spend: (ctx) => ctx.state.owed.add(1) },
  queries: { owed: (ctx) => ctx.state.owed.value },
});
const person = defineFunction({
  state: {},
  queries: {
    get: (ctx) => ctx.get(group, "trip").owed(),
    many: async (ctx) => (await ctx.queryMany(group, ["trip", "flat"], "owed"))[0],
    total: async (ctx) => (await ctx.total(group)).count,
  },
});

for (const query of ["get", "many", "total"] as const) {
  test(`a watch follows a read by ${query}`, async () => {
    await using cluster = await createTestCluster({ functions: { group, person }, nodes: 1 });
    const shown: unknown[] = [];
    for await (const result of cluster.client.get("person", "ann").watch(query)) {
      if (shown.push(result) === 2) break;
      await cluster.client.get("group", "trip").spend();
    }
    assert.deepEqual(shown, [0, 1]);
  });
}
