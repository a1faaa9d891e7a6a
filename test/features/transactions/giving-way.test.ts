/** Which of two handlers that want the same keys runs again, and under which id. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { box, openScripts, refuse, script, type Script } from "./scripts.ts";

test("an older handler waits for a younger holder that waits for no lock, so each runs once", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const mails: string[] = [];
  const order =
    (beforeMs: number): Script =>
    async (ctx) => {
      await ctx.get(box, `own ${ctx.key}`).add(1);
      await s.outside(beforeMs);
      await ctx.get(box, c).add(1);
      mails.push(ctx.key);
      await s.outside(500);
    };
  const older = s.run(a, order(200));
  await s.advance(50);
  await Promise.all([older, s.run(b, order(0))]);
  assert.deepEqual(mails, [b, a]);
  assert.deepEqual(await s.counts(c), [2]);
});

for (const [when, olderMs, youngerMs] of [
  ["before", 300, 100],
  ["after", 100, 300],
] as const) {
  test(`a younger holder runs again, with the same ids, if it begins to wait ${when} the older one`, async () => {
    await using s = await openScripts();
    const [a, b, c] = s.keys;
    const ids: Record<string, unknown[]> = { older: [], younger: [], called: [] };
    const called = script((ctx) => void ids["called"]!.push(ctx.callId));
    const cross = (name: string, first: string, ms: number, second: string) =>
      s.run(name, async (ctx) => {
        ids[name]!.push(ctx.callId);
        if (name === "younger") await ctx.get(box, c).run(called);
        await ctx.get(box, first).add(1);
        await s.outside(ms);
        await ctx.get(box, second).add(1);
      });
    const older = cross("older", a, olderMs, b);
    await s.advance(50);
    assert.ok(
      (await s.msOf(() => Promise.all([older, cross("younger", b, youngerMs, a)]))) < 2_000,
    );
    assert.deepEqual(await s.counts(a, b), [2, 2]);
    const all = Object.values(ids);
    assert.deepEqual(
      all.map(({ length }) => length),
      [1, 2, 2],
    );
    assert.equal(new Set(all.flat()).size, 3);
  });
}

test("an operator's retry gives a new id only to a handler that has itself refused", async () => {
  await using s = await openScripts();
  const idCountsAfter = async (end: Script) => {
    const [own, called] = [new Set(), new Set()];
    const charge = script((ctx) => void called.add(ctx.callId));
    let runCount = 0;
    const pay = script(async (ctx) => {
      own.add(ctx.callId);
      await ctx.get(box, s.keys[1]).run(charge);
      if (++runCount === 1) await end(ctx);
    });
    await s.run("sender", (ctx) => ctx.send(box, s.keys[0]).run(pay));
    await s.settled();
    for (const { sender, id } of s.failedSends()) await s.nodes[0]!.redeliver(sender, id);
    await s.settled();
    assert.equal(runCount, 2);
    return [own.size, called.size];
  };
  assert.deepEqual(await idCountsAfter(refuse), [2, 1]);
  assert.deepEqual(await idCountsAfter(() => assert.fail("a bug")), [1, 1]);
  assert.deepEqual(await idCountsAfter((ctx) => ctx.get(box, "x").run(script(refuse))), [1, 1]);
});

test("ctx.transact waits for a key that a transaction holds, and sees its changes", async () => {
  await using s = await openScripts();
  let holderRunCount = 0;
  const root = s.keys.find((key) => s.primaryOf("box", key) !== s.primaryOf("box", "{t}b"))!;
  const holding = s.run(root, async (ctx) => {
    holderRunCount += 1;
    await ctx.get(box, "{t}b").add(5);
    await s.outside(500);
  });
  await s.advance(50);
  const waitedMs = await s.msOf(() =>
    s.run("{t}a", (ctx) => ctx.state.count.add(ctx.transact(box, "{t}b").state.count.value)),
  );
  await holding;
  assert.ok(waitedMs > 400 && waitedMs < 500, `it took ${waitedMs} ms`);
  assert.deepEqual([holderRunCount, await s.counts("{t}a", "{t}b")], [1, [5, 5]]);
});
