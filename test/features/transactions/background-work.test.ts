/** Sends run as transactions, and those that never end in time are given up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { adding, box, deadlineMs, openScripts, refuse, relay, script } from "./scripts.ts";

for (const [whose, node] of [
  ["the sender's", "node-1"],
  ["its own", "node-2"],
  ["the called key's", "node-3"],
] as const) {
  test(`a send to a function without state takes effect once through a crash of ${whose} node`, async () => {
    await using s = await openScripts();
    const [a, , c] = s.keys;
    const bill = script(async (ctx) => [await ctx.get(box, c).add(1), await ctx.sleep(200)][0]);
    await s.run(a, (ctx) => ctx.send(relay, s.spreadOf("relay")[1]).run(bill));
    await s.advance(100);
    s.crash(node);
    await s.advance(30_000);
    assert.deepEqual([await s.counts(c), s.failedSends()], [[1], []]);
  });
}

test("a sent handler without state that refuses has no effect, and is kept as failed", async () => {
  await using s = await openScripts();
  const bill = script(async (ctx) => [await ctx.get(box, "b").add(1), refuse(ctx)]);
  await s.run("a", (ctx) => ctx.send(relay, "any").run(bill));
  await s.settled();
  assert.deepEqual([await s.counts("b"), s.failedSends().length], [[0], 1]);
});

test("a send that misses five deadlines while it holds another key becomes failed work", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const runCounts = { holding: 0, alone: 0 };
  const tooSlow = (name: keyof typeof runCounts) =>
    script(async (ctx) => {
      runCounts[name] += 1;
      if (name === "holding") await ctx.get(box, c).add(1);
      await ctx.sleep(2 * deadlineMs);
    });
  await s.run(a, (ctx) => ctx.send(box, b).run(tooSlow("holding")));
  await s.run(a, (ctx) => ctx.send(box, "alone").run(tooSlow("alone")));
  await s.advance(9 * deadlineMs);
  const [failed, ...others] = s.failedSends();
  assert.deepEqual([failed?.target, others], [`box/${b}`, []]);
  assert.match(failed!.message, /nothing took effect: move the work into a task/);
  assert.equal(runCounts.holding, 5);
  assert.ok(runCounts.alone > 5);
  assert.deepEqual(await s.counts(c), [0]);
});

test("the deadlines that a send misses in the queue of a key do not count", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  // Each send fits its deadline, but not together with those ahead of it.
  const keys = Array.from({ length: 16 }, (_, at) => `${b} ${at}`);
  const work = script(async (ctx) => {
    await ctx.get(box, `own ${ctx.key}`).add(1);
    await ctx.get(box, c).run(adding(0.4 * deadlineMs));
  });
  await s.run(a, (ctx) => keys.forEach((key) => ctx.send(box, key).run(work)));
  await s.advance(14 * deadlineMs);
  assert.deepEqual([s.failedSends(), await s.counts(c)], [[], [keys.length]]);
});

test("the deadlines that a send misses during an outage do not count", async () => {
  await using s = await openScripts({ replicas: 1, dataDir: true });
  const [a, , c] = s.keys;
  const work = script(async (ctx) => {
    await ctx.get(box, `{${a}} own`).add(1);
    await ctx.get(box, c).add(1);
  });
  s.crash("node-3");
  await s.run(a, (ctx) => ctx.send(box, a).run(work));
  await s.advance(12 * deadlineMs);
  await s.restart("node-3");
  await s.advance(3 * deadlineMs);
  assert.deepEqual([s.failedSends(), await s.counts(c)], [[], [1]]);
});
