/** Background work that never ends in time is given up, unless something else is to blame. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  box,
  cart,
  codeOf,
  deadlineMs,
  openScripts,
  patient,
  relay,
  script,
  type Script,
} from "./scripts.ts";

test("work that misses five deadlines while it holds another key becomes failed work", async () => {
  await using s = await openScripts();
  const [a, b] = s.keys;
  const runs: string[] = [];
  const sleep: Script = (ctx) => ctx.sleep(2 * deadlineMs);
  const holding: Script = async (ctx) => {
    await ctx.get(box, `for ${ctx.key}`).add(1);
    await sleep(ctx);
  };
  const counted = (code: Script) => script((ctx) => (runs.push(ctx.key), code(ctx)));
  await s.run(a, (ctx) => {
    ctx.send(box, "send").run(counted(holding));
    ctx.send(relay, "stateless").run(counted(holding));
    ctx.send(box, "callee").run(counted((own) => own.get(box, b).run(script(sleep))));
    ctx
      .send(box, "callees")
      .run(
        counted((own) =>
          Promise.all(s.spreadOf("cart").map((key) => own.get(cart, key).run(script(sleep)))),
        ),
      );
    ctx.send(box, "alone").run(counted(sleep));
  });
  await s.run("timer", (ctx) => void ctx.schedule("run", { inMs: 10 }, counted(holding)));
  await s.advance(9 * deadlineMs);
  const failed = s.failedSends();
  assert.deepEqual(failed.map(({ target }) => target).sort(), [
    "box/callee",
    "box/callees",
    "box/send",
    "box/timer",
    "relay/stateless",
  ]);
  for (const { target, message } of failed) {
    assert.match(message, /nothing took effect: move the work into a task/);
    assert.equal(runs.filter((key) => target.endsWith(key)).length, 5, target);
  }
  assert.ok(runs.filter((key) => key === "alone").length > 5);
  assert.deepEqual(await s.counts("for send", "for stateless", "for timer"), [0, 0, 0]);
});

test("the deadlines that a send misses in the queue of a key do not count", async () => {
  await using s = await openScripts();
  const [a, b, c] = s.keys;
  const hold = script(async (ctx) => {
    await ctx.get(box, c).add(1);
    await ctx.sleep(8 * deadlineMs);
  });
  let runCount = 0;
  const work = script(async (ctx) => {
    runCount += 1;
    await ctx.get(box, b).add(1);
    await ctx.get(box, c).add(1);
  });
  await s.run(a, (ctx) => ctx.send(patient, "holder").run(hold));
  await s.advance(100);
  await s.run(a, (ctx) => ctx.send(box, a).run(work));
  await s.advance(10 * deadlineMs);
  assert.ok(runCount > 5);
  assert.deepEqual([s.failedSends(), await s.counts(b, c)], [[], [1, 2]]);
});

test("the deadlines that a send misses during an outage do not count", async () => {
  await using s = await openScripts({ replicas: 1, dataDir: true });
  const [a, b, c] = s.keys;
  const work = script(async (ctx) => {
    await ctx.get(box, b).add(1);
    const tryOnce = () => ctx.get(box, c).with({ timeoutMs: 500 }).add(1).catch(codeOf);
    while ((await tryOnce()) !== undefined) await ctx.sleep(1_000);
  });
  s.crash("node-3");
  await s.run(a, (ctx) => ctx.send(box, a).run(work));
  await s.advance(8 * deadlineMs);
  await s.restart("node-3");
  await s.advance(3 * deadlineMs);
  assert.deepEqual([s.failedSends(), await s.counts(b, c)], [[], [1, 1]]);
});

test("a callee's own deadline counts, and a slow callee that holds no key does not", async () => {
  await using s = await openScripts();
  const slow = script((ctx) => ctx.sleep(2 * deadlineMs));
  const holding = script(async (ctx) => {
    await ctx.get(box, "account").add(1);
    await ctx.get(box, "slow").run(slow);
  });
  await s.run("sender", (ctx) => {
    ctx.send(patient, "holder").run(holding);
    ctx.send(box, "mailer").run(script((own) => own.get(relay, "mail").run(slow)));
  });
  await s.advance(12 * deadlineMs);
  assert.deepEqual(
    s.failedSends().map(({ target }) => target),
    ["patient/holder"],
  );
});
