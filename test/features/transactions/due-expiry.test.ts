/** A call within a transaction that finds an `onExpire` due has that run first. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const log: string[] = [];

const shelf = defineFunction({
  state: { returned: crdt.counter() },
  handlers: { giveBack: (ctx) => ctx.state.returned.add(1) },
  queries: { returned: (ctx) => ctx.state.returned.value },
});
const hold = defineFunction({
  state: { owner: crdt.register("") },
  handlers: {
    take(ctx, owner: string) {
      log.push(`${owner} finds "${ctx.state.owner.value}"`);
      ctx.state.owner.set(owner);
      ctx.expireIn(1_000);
    },
  },
  async onExpire(ctx) {
    await ctx.get(shelf, "main").giveBack();
    log.push(`${ctx.state.owner.value} expires`);
  },
});
const guest = defineFunction({
  state: {},
  handlers: {
    async book(ctx, key: string) {
      log.push("bob begins");
      await ctx.get(hold, key).take("bob");
      ctx.fail("failed_precondition", "bob has changed his mind");
    },
  },
});

test("a due onExpire runs before a nested call, and stays although the caller refuses", async () => {
  await using cluster = await createTestCluster({
    functions: { shelf, hold, guest },
    partitions: 8,
  });
  const { client } = cluster;
  const primary = cluster.primaryOf("hold", "seat");
  const names = Array.from({ length: 99 }, (_, at) => `k${at}`);
  const bob = names.find((key) => cluster.primaryOf("guest", key) !== primary)!;
  await client.get("hold", "seat").take("ann");
  await cluster.advance(900);
  // The call arrives while the node stands still, and so meets the key before its timer has run.
  cluster.pause(primary);
  const refused = assert.rejects(client.get("guest", bob).book("seat"), { message: /his mind/ });
  await cluster.advance(200);
  cluster.resume(primary);
  await refused;
  await cluster.advance(5_000);
  assert.deepEqual(log, ['ann finds ""', "bob begins", "ann expires", 'bob finds ""']);
  assert.equal(await client.get("shelf", "main").returned(), 1);
});
