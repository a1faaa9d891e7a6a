/** A handler that catches the failure of a call goes on, and only that call is undone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { adding, box, codeOf, openScripts, refuse, script, type Script } from "./scripts.ts";

const failures: Record<string, [Script, string]> = {
  refusal: [refuse, "failed_precondition"],
  bug: [() => assert.fail("a bug"), "handler_error"],
  timeout: [(ctx) => ctx.sleep(1_000), "deadline_exceeded"],
};

for (const [name, [end, code]] of Object.entries(failures)) {
  test(`a caught ${name} undoes that call and those below it, on one node and on three`, async () => {
    await using s = await openScripts();
    for (const [a, b, c] of [s.keys, ["{t}a", "{t}b", "{t}c"] as const]) {
      const failing = adding(0, async (ctx) => {
        await ctx.get(box, c).add(1);
        await end(ctx);
      });
      const catching = adding(0, async (ctx) => {
        await ctx.get(box, b).add(10);
        const caught = await ctx.get(box, b).with({ timeoutMs: 200 }).run(failing).catch(codeOf);
        await ctx.get(box, c).add(10);
        return `${caught} ${await ctx.get(box, b).count()}`;
      });
      assert.equal(await s.at(a).run(catching), `${code} 10`);
      assert.equal(await s.run("root", (ctx) => ctx.get(box, a).run(catching)), `${code} 20`);
      await s.advance(2_000);
      assert.deepEqual(await s.counts(a, b, c), [2, 20, 20]);
    }
  });
}

test("under transaction, only a refusal can be caught", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const ends = [];
  for (const [end] of Object.values(failures)) {
    const catching = adding(0, (ctx) =>
      ctx
        .get(box, b)
        .with({ timeoutMs: 200 })
        .run(adding(0, end))
        .catch(() => "caught"),
    );
    ends.push(await s.at(a).wrapped(catching).catch(codeOf));
  }
  assert.deepEqual(ends, ["caught", "handler_error", "deadline_exceeded"]);
  assert.deepEqual(await s.counts(a, b), [1, 0]);
});

for (const [when, lingerMs] of [
  ["before", 500],
  ["after", 0],
] as const) {
  test(`a call that was given up has no effect if it arrives ${when} its caller's end`, async () => {
    await using s = await openScripts();
    const [a, b, c] = s.keys;
    const late = s.primaryOf("box", b);
    const giveUp = adding(0, async (ctx) => {
      const below = adding(0, (called) => called.get(box, c).add(1));
      const caught = await ctx.get(box, b).with({ timeoutMs: 100 }).run(below).catch(codeOf);
      await s.outside(lingerMs);
      return caught;
    });
    s.pause(late);
    const call = s.at(a).run(giveUp);
    await s.advance(300);
    s.resume(late);
    assert.equal(await call, "deadline_exceeded");
    await s.advance(100);
    const waitedMs = await s.msOf(() => Promise.all([s.at(b).add(10), s.at(c).add(10)]));
    assert.ok(waitedMs < 1_000, `its keys stayed locked for ${waitedMs} ms`);
    assert.deepEqual(await s.counts(a, b, c), [1, 10, 10]);
  });
}

test("a call that has succeeded is undone if its answer comes too late", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const [near, far] = [s.primaryOf("box", a), s.primaryOf("box", b)];
  const unheard = adding(0, () => s.split([near], [far]));
  const caught = await s.run(a, async (ctx) => {
    ctx.state.count.add(1);
    const code = await ctx.get(box, b).with({ timeoutMs: 100 }).run(unheard).catch(codeOf);
    s.heal();
    await ctx.get(box, b).add(10);
    return code;
  });
  assert.deepEqual([caught, await s.counts(a, b)], ["deadline_exceeded", [1, 10]]);
});

test("a handler cannot catch the crash of a called key, and runs again", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const slow = adding(200);
  const call = s.at(a).run(script((ctx) => ctx.get(box, b).run(slow).catch(codeOf)));
  await s.advance(100);
  s.crash(s.primaryOf("box", b));
  assert.deepEqual([await call, await s.counts(b)], [undefined, [1]]);
});
