/** A call has one input: more arguments are refused wherever a call is made. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, pipe, type HandlerContext } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const state = { items: crdt.set<string>() };
const cart = defineFunction({
  state,
  handlers: {
    add(ctx, item: string) {
      ctx.state.items.add(item);
      return item;
    },
  },
  queries: { items: (ctx) => [...ctx.state.items.values()].sort() },
});

/** As JavaScript calls it. */
function loosely(run: unknown, ...given: unknown[]): Promise<unknown> {
  return (run as (...given: unknown[]) => Promise<unknown>)(...given);
}

const mistakes: Record<string, (ctx: HandlerContext<typeof state>) => unknown> = {
  ask: (ctx) => loosely(ctx.get(cart, "a").add, "tea", 5),
  sent: (ctx) => loosely(ctx.send(cart, "a").add, "tea", 5),
  get: (ctx) => loosely(ctx.get, cart, "a", "add", "tea"),
  send: (ctx) => loosely(ctx.send, cart, "a", "add", "tea"),
  follow: (ctx) => loosely(ctx.follow, cart, "a", "run"),
  schedule: (ctx) => loosely(ctx.schedule, "run", { inMs: 1 }, "tea", 5),
  whileConnected: (ctx) => loosely(ctx.whileConnected, "run", "tea", 5),
  emit: (ctx) => loosely(Reflect.get(ctx, "emit"), "added", "tea", 5),
};
const shop = defineFunction({
  state,
  events: { added: event<string>() },
  handlers: {
    run: (ctx, mistake: string) => void mistakes[mistake]!(ctx),
    async all(ctx) {
      ["sent"].forEach(ctx.send(cart, "a").add);
      await Promise.all(["asked"].map(ctx.get(cart, "a").add));
    },
  },
});
const functions = { cart, shop };
const refused = { code: "invalid_argument", message: /too many arguments/ };

test("a second argument is refused by clients, nodes, pipes and watches", async () => {
  await using cluster = await createTestCluster({ functions });
  for (const handle of [cluster.client.get("cart", "a"), cluster.node("node-1").get("cart", "a")]) {
    for (const extra of [[5], [0, ["milk"]], [undefined, 5], [{ timeoutMs: 1 }]])
      await assert.rejects(loosely(handle.add, "tea", ...extra), refused);
    await assert.rejects(loosely(pipe(handle.add, handle.add), "tea", 5), refused);
    assert.throws(() => loosely(Reflect.get(handle, "watch"), "items", 1, 2), refused);
    assert.deepEqual(await handle.items(), []);
  }
});

test("a handler that passes too many arguments fails, though it awaits nothing", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  for (const mistake of Object.keys(mistakes))
    await assert.rejects(cluster.client.get("shop", "a").run(mistake), refused, mistake);
});

test("a method of a handle can be the callback of map and forEach", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const { add, items } = cluster.client.get("cart", "a");
  await Promise.all([...["a", "b"].map(add), ...["c"].map(pipe(add, add))]);
  const callback: (item: string) => unknown = add;
  new Set(["d"]).forEach(callback);
  new Map([[1, "e"]]).forEach(callback);
  await loosely(add, "f", undefined);
  await cluster.client.get("shop", "a").all();
  await cluster.settled();
  assert.deepEqual(await items(), ["a", "asked", "b", "c", "d", "e", "f", "sent"]);
});
