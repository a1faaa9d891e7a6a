/** Which locks a sleep releases, and where its handler stands in line afterwards. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { adding, box, openScripts, refuse, script } from "./scripts.ts";

test("a timeout that has lost its race releases nothing", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const reading = s.run(a, async (ctx) => {
    await Promise.race([ctx.get(box, b).count(), ctx.sleep(100)]);
    const before = await ctx.get(box, c).count();
    await s.outside(300);
    return (await ctx.get(box, c).count()) - before;
  });
  await s.advance(50);
  await s.at(c).add(1);
  assert.equal(await reading, 0);
});

test("pollers whose reads overlap do not starve the writer that they wait for", async () => {
  await using s = await openScripts();
  const pollers: Promise<unknown>[] = [];
  for (const key of ["p1", "p2", "p3", "p4", "p5"]) {
    pollers.push(
      s.run(key, async (ctx) => {
        while ((await ctx.get(box, "gate").count()) === 0) {
          await s.outside(20);
          await ctx.sleep(20);
        }
      }),
    );
    await s.advance(7);
  }
  assert.ok((await s.msOf(() => s.at("gate").add(1))) < 100);
  await Promise.all(pollers);
});

test("a change that is undone stays unseen, although a parallel call has read it and slept", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const regretting = script(async (ctx) => {
    await ctx.get(box, c).add(100);
    await s.outside(200);
    refuse(ctx);
  });
  const copying = script(async (ctx) => {
    await s.outside(50);
    ctx.state.count.add(await ctx.get(box, c).count());
    await ctx.sleep(10);
  });
  await s.run(a, async (ctx) => {
    await Promise.allSettled([ctx.get(box, b).run(regretting), ctx.get(box, "copy").run(copying)]);
    await ctx.get(box, b).run(adding());
  });
  assert.deepEqual(await s.counts(b, c, "copy"), [1, 0, 0]);
});
