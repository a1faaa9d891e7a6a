/** Functions that serve during a split take part in transactions whenever they have a majority. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, cart, openScripts, refuse, script, type Script } from "./scripts.ts";

test("with a majority, a function that serves in a split commits with its calls, or not at all", async () => {
  await using s = await openScripts();
  const [a, b] = s.spreadOf("cart");
  s.split(["node-1", "node-2"], ["node-3"]);
  await s.advance(15_000);
  const at = (key: string) => s.node("node-1").get("cart", key);
  const add = (end?: Script) =>
    at(a).run(
      script(async (ctx) => {
        ctx.state.count.add(1);
        await Promise.all([ctx.get(cart, b).add(1), ctx.get(box, s.keys[1]).add(1)]);
        end?.(ctx);
      }),
    );
  await assert.rejects(add(refuse), { code: "failed_precondition" });
  await add();
  const other = s.node("node-1").get("box", s.keys[1]);
  assert.deepEqual([await at(a).count(), await at(b).count(), await other.count()], [1, 1, 1]);
});

test("without a majority, it can read and send, but cannot call a handler", async () => {
  await using s = await openScripts();
  const [a, b] = s.spreadOf("cart");
  await s.client.get("cart", b).add(5);
  await s.settled();
  s.split(...s.nodes.map(({ id }) => [id]));
  await s.advance(15_000);
  const run = (code: Script) => s.node("node-1").get("cart", a).run(script(code));
  await run(async (ctx) => {
    ctx.state.count.add(await ctx.get(cart, b).count());
    ctx.send(cart, b).add(1);
  });
  await assert.rejects(
    run((ctx) => (ctx.state.count.add(100), ctx.get(cart, b).add(100))),
    { code: "unavailable" },
  );
  s.heal();
  await s.advance(15_000);
  await s.settled();
  assert.deepEqual(
    await Promise.all([a, b].map((key) => s.client.get("cart", key).count())),
    [5, 6],
  );
});

test("a handler with a majority reads a key that has none, unless it is wrapped in transaction", async () => {
  await using s = await openScripts({ nodes: 5 });
  const near = ["node-1", "node-2", "node-3"];
  const keyWith = (name: "box" | "cart", nearCount: number) =>
    Array.from({ length: 99 }, (_, at) => `k${at}`).find(
      (key) => s.ownersOf(name, key).filter((id) => near.includes(id)).length === nearCount,
    )!;
  const [root, price] = [keyWith("box", 2), keyWith("cart", 1)];
  await s.client.get("cart", price).add(5);
  await s.settled();
  s.split(near, ["node-4", "node-5"]);
  await s.advance(15_000);
  const read = script((ctx) => ctx.get(cart, price).count());
  const reader = s.node("node-1").get("box", root);
  assert.equal(await reader.run(read), 5);
  await assert.rejects(reader.wrapped(read), { message: /has no majority/ });
});
