/** Uses what version 0.7.0 added and the tests of its pages leave out. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { createTestCluster } from "latticework/testing";

const define = defineFunction.with({ strict: true });
const shop = define({
  state: { name: crdt.register(""), sales: crdt.table<number, number>() },
  index: { name: ({ name }) => name.value },
  handlers: {
    start(ctx, name: string) {
      ctx.state.name.set(name);
      for (let day = 0; day < 1_500; day++) ctx.state.sales.set(day, 1);
    },
  },
  queries: { dayCount: (ctx) => ctx.state.sales.range({ limit: Infinity }).length },
});

test("searches have contains, notIn, first and toArray, and a range may have no limit", async () => {
  await using cluster = await createTestCluster({ functions: { shop } });
  const { client } = cluster;
  await client.get("shop", "a").start("Tea House");
  await client.get("shop", "b").start("Bakery");
  assert.equal((await client.find("shop", { name: { contains: "house" } }).first())?.key, "a");
  const others = await client.find("shop", { name: { notIn: ["Tea House"] } }).toArray();
  assert.deepEqual(others.map(({ key }) => key), ["b"]);
  assert.equal(await client.get("shop", "a").dayCount(), 1_500);
});
