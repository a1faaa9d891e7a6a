/** Queries that lead back to their own key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const user = defineFunction({
  state: { name: crdt.register("") },
  handlers: {
    rename: (ctx, name: string) => ctx.state.name.set(name),
    ownName: (ctx): Promise<string> => ctx.get(user, ctx.key).name(),
  },
  queries: {
    name: (ctx) => ctx.state.name.value,
    author: (ctx): Promise<string> => ctx.get(post, ctx.key).author(),
    forever: (ctx): Promise<string> => ctx.get(user, ctx.key).forever(),
  },
});
const post = defineFunction({
  state: {},
  handlers: {
    sign: transaction(async (ctx, name: string): Promise<string[]> => {
      const before = await ctx.get(user, "ann").author();
      await ctx.get(user, "ann").rename(name);
      return [before, await ctx.get(user, "ann").author()];
    }),
  },
  queries: { author: (ctx): Promise<string> => ctx.get(user, ctx.key).name() },
});

test("a query leads back to its own key, also if it is watched or part of a transaction", async () => {
  await using cluster = await createTestCluster({ functions: { user, post }, partitions: 4 });
  const ann = cluster.client.get("user", "ann");
  await ann.rename("Ann");
  assert.equal(await ann.author(), "Ann");
  const authors = ann.watch("author")[Symbol.asyncIterator]();
  assert.equal((await authors.next()).value, "Ann");
  assert.deepEqual(await cluster.client.get("post", "other").sign("Anne"), ["Ann", "Anne"]);
  assert.equal((await authors.next()).value, "Anne");
});

test("endless recursion ends at the limit of nesting, and a handler's key stays closed", async () => {
  await using cluster = await createTestCluster({ functions: { user, post }, nodes: 1 });
  const ann = cluster.client.get("user", "ann");
  await assert.rejects(ann.forever(), { code: "handler_error", message: /16 deep/ });
  await assert.rejects(ann.ownName(), { code: "handler_error", message: /wait for itself/ });
});
