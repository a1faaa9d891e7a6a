/** Functions that opt out of the transactions of their callers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, refuse, script, tally, type Script } from "./scripts.ts";

test("a call of an autonomous function takes effect at once, and no refusal undoes it", async () => {
  await using s = await openScripts();
  const counted = s.client.get("tally", s.spreadOf("tally")[1]);
  const guess = script(async (ctx) => {
    await ctx.get(tally, s.spreadOf("tally")[1]).add(1);
    await s.outside(500);
    refuse(ctx);
  });
  for (const [before, handler] of (["run", "wrapped"] as const).entries()) {
    const refused = assert.rejects(s.at(s.keys[0])[handler](guess), {
      code: "failed_precondition",
    });
    await s.advance(100);
    assert.equal(await counted.count(), before + 1);
    await refused;
    assert.equal(await counted.count(), before + 1);
  }
});

test("an autonomous limiter also counts the guesses that repeat an idempotency key", async () => {
  await using s = await openScripts();
  const guess = script(async (ctx) => {
    await ctx.get(tally, "t").add(1);
    assert.fail("a bug");
  });
  const safe = s.at("safe").with({ idempotencyKey: "same" });
  for (let count = 0; count < 3; count++) await assert.rejects(safe.run(guess));
  assert.equal(await s.client.get("tally", "t").count(), 3);
});

test("the callers of an autonomous key hold no lock on it", async () => {
  await using s = await openScripts();
  const slow: Script = async (ctx) => {
    await ctx.get(tally, "hot").count();
    await ctx.get(tally, "hot").add(1);
    await s.outside(500);
  };
  assert.ok((await s.msOf(() => Promise.all(s.keys.map((key) => s.run(key, slow))))) < 1_000);
  assert.equal(await s.client.get("tally", "hot").count(), 3);
});

test("an autonomous handler reaches other keys only by sending", async () => {
  await using s = await openScripts();
  const run = (code: Script) => s.client.get("tally", "{t}a").run(script(code));
  const forbidden: Script[] = [
    (ctx) => ctx.get(box, "b").add(1),
    (ctx) => ctx.get(box, "b").count(),
    (ctx) => ctx.get(tally, "b").add(1),
    (ctx) => ctx.queryMany(box, ["b"], "count"),
    (ctx) => ctx.keys(box),
    (ctx) => ctx.find(box, {}),
    (ctx) => ctx.total(box, {}),
    (ctx) => ctx.transact(box, "{t}b").state.count.add(1),
  ];
  const refusal = { code: "invalid_argument", message: /autonomous/ };
  for (const code of forbidden) await assert.rejects(run(code), refusal, String(code));
  await assert.rejects(
    s.run("{t}b", (ctx) => ctx.transact(tally, "{t}a").state.count.add(1)),
    refusal,
  );
  await run((ctx) => ctx.send(box, "b").add(1));
  await s.settled();
  assert.deepEqual(await s.counts("b", "{t}b"), [1, 0]);
});
