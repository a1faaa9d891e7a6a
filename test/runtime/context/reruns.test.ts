/** Up to its last effect, a second run observes what the first run observed. After that it runs live. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LatticeError } from "../../../src/entry/main.ts";
import { stallOf } from "../../../src/runtime/context/journal/endings.ts";
import { account, callIds, openShop, sloth, type Context } from "./shop.ts";

const minuteMs = 60_000;

test("an error that an effect has followed is replayed, and the answer after that is not", async (t) => {
  const seen: unknown[] = [];
  const shop = await openShop(
    t,
    async (ctx) => {
      const error: unknown = await ctx
        .get(account, "a")
        .add(1)
        .catch((thrown: unknown) => thrown);
      await ctx.get(account, "b").add(1);
      const isTaken = await ctx.get(account, "a").take();
      seen.push([error instanceof LatticeError && [error.reason, error.data], isTaken]);
      if (!isTaken) await ctx.sleep(minuteMs);
    },
    3,
  );
  await shop.close("a");
  await shop.run("timer");
  await shop.close("a", false);
  shop.cluster.crash(shop.cluster.primaryOf("order", "o"));
  await shop.cluster.advance(20_000);
  const refusal = ["closed", { key: "a" }];
  assert.deepEqual(seen, [
    [refusal, false],
    [refusal, true],
  ]);
  assert.deepEqual(await shop.entries("b"), [1]);
});

test("work that needs several deadlines ends, because its sleeps are replayed at once", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    for (let count = 0; count < 20; count++) {
      await ctx.sleep(900);
      await ctx.get(account, "a").add(count);
    }
  });
  await shop.run("timer");
  await shop.cluster.advance(minuteMs);
  assert.deepEqual(await shop.entries("a"), [...Array(20).keys()]);
});

test("work that only ever replays fails, and work that waits for a service does not", async (t) => {
  for (const isHanging of [false, true]) {
    const shop = await openShop(t, async (ctx) => {
      for (let count = 0; count < 20; count++) {
        await shop.cluster.time.sleep(isHanging && count === 1 ? minuteMs : 700);
        await ctx.get(account, "a").add(count);
      }
    });
    await shop.run("send");
    await shop.cluster.advance(3 * minuteMs);
    const messages = shop.failedSends().map(({ message }) => message);
    assert.match(messages.join(), isHanging ? /^$/ : /5 runs in a row.*raise the function's deadl/);
  }
});

test("a callee's id and a timer's do not depend on how many queries came before", async (t) => {
  const timerIds: string[] = [];
  const shop = await openShop(t, async (ctx: Context) => {
    for (const _ of timerIds) await ctx.get(account, "a").entries();
    timerIds.push(ctx.schedule("work", { inMs: minuteMs }));
    await ctx.get(account, "a").add(1);
  });
  await shop.close("a");
  await shop.run("idempotency key");
  await shop.retry("idempotency key");
  assert.deepEqual([callIds.length, new Set(callIds).size], [2, 1]);
  assert.deepEqual([timerIds.length, new Set(timerIds).size], [2, 1]);
});

test("an idempotency key that is used again gives new ids, also if the first timer is gone", async (t) => {
  const shop = await openShop(t, (ctx) => {
    const id = ctx.schedule("work", { inMs: minuteMs });
    ctx.cancelTimer(id);
    return Promise.resolve(id);
  });
  await shop.run("idempotency key");
  await shop.cluster.advance(15 * minuteMs);
  // The key drops its expired records with its next change.
  await shop.handle.task();
  await shop.cluster.advance(minuteMs);
  await shop.run("idempotency key");
  const ids = await shop.results();
  assert.deepEqual([ids.length, new Set(ids).size], [3, 3]);
});

test("a timer's default id does not replace a timer that already has that id", async (t) => {
  const ids: string[] = [];
  const shop = await openShop(t, (ctx, input) => {
    const id = input === 0 ? undefined : ids[0];
    ids.push(ctx.schedule("work", { inMs: minuteMs, id }));
    if (ids.length === 1) throw new Error("no mail");
    return Promise.resolve();
  });
  await shop.run("task");
  await shop.handle.work(1);
  await shop.retry("task");
  assert.deepEqual([ids.length, ids[1] === ids[0], ids[2] === ids[0]], [3, true, false]);
});

test("answers are not replayed for the sake of a call that turns out to be no effect", async (t) => {
  const shop = await openShop(
    t,
    async (ctx) => {
      const hasToken = await ctx.get(account, "tokens").take();
      if (hasToken) return "fresh";
      if (!(await ctx.get(account, "b").take())) await ctx.sleep(3_000);
      return "stale";
    },
    3,
  );
  await Promise.all([shop.close("tokens"), shop.close("b")]);
  await shop.run("timer");
  await shop.close("tokens", false);
  shop.cluster.crash(shop.cluster.primaryOf("order", "o"));
  await shop.cluster.advance(20_000);
  assert.deepEqual(await shop.results(), ["fresh"]);
});

test("after a crash, a handler still sees that its callee has missed a deadline", async (t) => {
  const shop = await openShop(
    t,
    async (ctx) => {
      await ctx.get(account, "a").add(ctx.now());
      await ctx
        .get(sloth, "s")
        .nap()
        .catch(() => undefined);
      await ctx.sleep(3_000);
    },
    3,
  );
  await shop.run("timer");
  shop.cluster.crash(shop.cluster.primaryOf("order", "o"));
  await shop.cluster.advance(minuteMs);
  assert.deepEqual(await shop.results(), [null]);
});

test("a run that was given little time does not count as one that only replays", () => {
  const turnOf = (replayedAt: number) => ({
    name: "order/o",
    operation: { name: "run", function: { settings: { deadlineMs: 10_000 } } },
    request: { arrivedAt: 0, address: {}, metadata: { outbox: true, caller: "", path: "" } },
    queuedMs: 19_000,
    deadlineAt: 20_000,
    journal: { opening: { stallCount: 4 }, replayedAt, hasAdvanced: false },
  });
  assert.equal(stallOf(turnOf(19_001) as never), undefined);
  assert.match(stallOf(turnOf(19_900) as never)!.message, /5 runs in a row/);
});
