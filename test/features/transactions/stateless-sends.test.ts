/** A send to a function without state runs as a transaction. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, refuse, relay, script } from "./scripts.ts";

for (const [whose, node] of [
  ["the sender's", "node-1"],
  ["its own", "node-2"],
  ["the called key's", "node-3"],
] as const) {
  test(`a send to a function without state takes effect once through a crash of ${whose} node`, async () => {
    await using s = await openScripts();
    const [a, , c] = s.keys;
    const bill = script(async (ctx) => {
      await ctx.get(box, c).add(1);
      await ctx.sleep(200);
    });
    await s.run(a, (ctx) => ctx.send(relay, s.spreadOf("relay")[1]).run(bill));
    await s.advance(100);
    s.crash(node);
    await s.advance(30_000);
    assert.deepEqual([await s.counts(c), s.failedSends()], [[1], []]);
  });
}

test("a sent handler without state that refuses has no effect, and is kept as failed", async () => {
  await using s = await openScripts();
  const bill = script(async (ctx) => {
    await ctx.get(box, "b").add(1);
    refuse(ctx);
  });
  await s.run("a", (ctx) => ctx.send(relay, "any").run(bill));
  await s.settled();
  assert.deepEqual([await s.counts("b"), s.failedSends().length], [[0], 1]);
});
