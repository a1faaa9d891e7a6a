/** What handlers and queries refuse, and what is refused to them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const hits = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    hit(ctx) {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

const facade = defineFunction({
  handlers: { hit: (ctx) => ctx.get(hits, ctx.key).hit() },
  queries: {
    hits: (ctx) => ctx.get(hits, ctx.key).hit(),
    count: (ctx) => ctx.get(hits, ctx.key).count(),
  },
});

const page = defineFunction({
  state: { text: crdt.register("") },
  handlers: {
    write(ctx, text: string) {
      ctx.state.text.set(text);
    },
    read: (ctx) => ctx.get(hits, ctx.key).hit(),
  },
  queries: {
    text(ctx) {
      if (ctx.state.text.value !== "") return ctx.state.text.value;
      return ctx.fail("not_found", `no page ${ctx.key}`, { page: ctx.key });
    },
    count: (ctx) => ctx.get(hits, ctx.key).count(),
    counted: (ctx) => ctx.get(hits, ctx.key).hit(),
    /** Nobody waits for what it asks. */
    noted(ctx) {
      void ctx.get(hits, ctx.key).hit();
      return "noted";
    },
    viaHandler: (ctx) => ctx.get(facade, ctx.key).hit(),
    viaQuery: (ctx) => ctx.get(facade, ctx.key).hits(),
  },
});
const functions = { hits, facade, page };

test("a query calls queries only: nothing that it leads to changes anything", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const { client } = cluster;
  const home = client.get("page", "home");
  const refused = {
    code: "invalid_argument",
    message: /a query can only call queries, and hit of \w+ is a handler: make \w+ a handler/,
  };
  for (const readFrom of ["primary", "any", 3] as const) {
    const handle = home.with({ readFrom, timeoutMs: 2_000 });
    await assert.rejects(handle.counted(), refused);
    await assert.rejects(handle.noted(), refused);
    await assert.rejects(handle.viaHandler(), refused);
    // Its own mistake is that of the other function, which its log tells.
    await assert.rejects(handle.viaQuery(), {
      code: "handler_error",
      message: /can only call queries/,
    });
    assert.equal(await handle.count(), 0);
  }
  await assert.rejects(client.get("facade", "home").hits(), refused);
  assert.equal(await client.get("facade", "home").count(), 0);
  assert.equal(await home.read(), 1, "a handler may");
  assert.equal(await client.get("facade", "home").hit(), 2);
});

test("a query refuses as a handler does, wherever it runs", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 4, seed: 2 });
  const node = cluster.node("node-1");
  const sources = [cluster.client, await cluster.connect({ session: true }), node, node.session()];
  for (const source of sources) {
    for (const readFrom of ["primary", "any", "linearizable", 2, 3] as const) {
      const handle = source.get("page", "home").with({ readFrom, timeoutMs: 2_000 });
      await assert.rejects(handle.text(), {
        code: "not_found",
        data: { page: "home" },
        indeterminate: false,
        message: /no page home$/,
      });
    }
  }
  await cluster.client.get("page", "home").write("hello");
  assert.equal(await cluster.client.get("page", "home").with({ readFrom: 2 }).text(), "hello");
});
