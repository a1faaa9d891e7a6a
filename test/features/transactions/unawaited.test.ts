/** Work that a handler has begun and does not await. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { adding, box, openScripts, refuse, script, type Script } from "./scripts.ts";
import { outliveRejections } from "../../support/outlive-rejections.ts";

test("a handler waits for a call that it has not awaited, and commits with it", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  await s.at(a).run(adding(0, (ctx) => void ctx.get(box, b).run(adding(200))));
  assert.deepEqual(await s.counts(a, b), [1, 1]);
});

test("a handler fails if work that it began fails and nothing handles that", async (t) => {
  outliveRejections(t);
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const failing: Script = (ctx) => ctx.get(box, b).run(adding(50, refuse));
  const helper: Script = async (ctx) => {
    await ctx.get(box, c).add(1);
    await failing(ctx);
  };
  const careless: Script[] = [
    (ctx) => void failing(ctx),
    (ctx) => void helper(ctx),
    (ctx) => (void failing(ctx), ctx.sleep(200)),
    (ctx) => (void helper(ctx), ctx.sleep(200)),
  ];
  for (const code of careless)
    await assert.rejects(s.at(a).run(adding(0, code)), { code: "invalid_argument" }, String(code));
  await assert.rejects(s.client.get("relay", "any").run(script(careless[0]!)), {
    code: "invalid_argument",
  });
  assert.deepEqual(await s.counts(a, b, c), [0, 0, 0]);

  await s.at(a).run(adding(0, (ctx) => void (helper(ctx) as Promise<void>).catch(() => 0)));
  assert.deepEqual(await s.counts(a, b, c), [1, 0, 1]);
});

test("a race handles its losers", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const races: [string, (ctx: Parameters<Script>[0]) => Promise<unknown>[], number[]][] = [
    [
      "a call loses to a sleep",
      (ctx) => [ctx.get(box, b).run(adding(900)), ctx.sleep(100)],
      [0, 0],
    ],
    ["a sleep loses to a call", (ctx) => [ctx.get(box, b).add(1), ctx.sleep(900)], [1, 0]],
    [
      "a call that refuses loses to another",
      (ctx) => [ctx.get(box, b).run(adding(100, refuse)), ctx.get(box, c).add(1)],
      [1, 1],
    ],
  ];
  for (const [name, racers, counts] of races) {
    assert.ok((await s.msOf(() => s.run(a, (ctx) => Promise.race(racers(ctx))))) < 300, name);
    await s.advance(1_000);
    assert.deepEqual(await s.counts(b, c), counts, name);
  }
});
