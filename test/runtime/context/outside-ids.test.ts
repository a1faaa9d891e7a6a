/** A callee that has shown its `ctx.callId` to an outside service gets the same id in every run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { account, callers, callIds, gateway, openShop, type Context } from "./shop.ts";

const charges = {
  "the time in its input": (ctx: Context) => ctx.get(gateway, "g").charge(ctx.now()),
  "a random key": (ctx: Context) => ctx.get(gateway, String(ctx.random())).charge(0),
  "a caller in between": (ctx: Context) => ctx.get(gateway, "front").pass("g"),
};

for (const [what, charge] of Object.entries(charges)) {
  for (const nodes of [1, 3]) {
    test(`a call with ${what} keeps its id after a missed deadline (${nodes} nodes)`, async (t) => {
      const work = async (ctx: Context) => {
        await charge(ctx);
        if (callIds.length < 3) await ctx.sleep(10_000);
      };
      const shop = await openShop(t, work, nodes);
      await shop.run("timer");
      await shop.cluster.advance(30_000);
      assert.deepEqual([callIds.length, new Set(callIds).size], [3, 1]);
    });
  }

  test(`a call with ${what} keeps its id after a crash`, async (t) => {
    const work = async (ctx: Context) => {
      await charge(ctx);
      await ctx.sleep(3_000);
    };
    const shop = await openShop(t, work, 3);
    await shop.run("send");
    shop.cluster.crash(shop.cluster.primaryOf("order", "o"));
    await shop.cluster.advance(30_000);
    assert.deepEqual([callIds.length, new Set(callIds).size], [2, 1]);
  });

  for (const caller of callers) {
    test(`a call with ${what} keeps its id in the retries of a ${caller}, unless an operator begins them`, async (t) => {
      const shop = await openShop(t, async (ctx) => {
        await ctx.get(account, "fee").take();
        await charge(ctx);
        if (callIds.length < 3) throw new Error("no mail");
      });
      await shop.run(caller);
      await shop.retry(caller);
      await shop.retry(caller);
      const idCount = caller === "send" || caller === "timer" ? 3 : 1;
      assert.deepEqual([callIds.length, new Set(callIds).size], [3, idCount]);
      assert.deepEqual(await shop.entries("fee"), [1]);
    });
  }
}

for (const nodes of [1, 3]) {
  test(`a call that misses its own deadline keeps its id (${nodes} nodes)`, async (t) => {
    const work = (ctx: Context) => ctx.get(gateway, "slow").hang(ctx.now());
    const shop = await openShop(t, work, nodes);
    await shop.run("timer");
    await shop.cluster.advance(30_000);
    assert.deepEqual([callIds.length, new Set(callIds).size], [3, 1]);
  });
}

test("a retry gets a new time if the call's input does not contain it", async (t) => {
  const times: number[] = [];
  const shop = await openShop(t, async (ctx) => {
    times.push(ctx.now());
    await ctx.get(gateway, "g").charge(0);
    if (times.length === 1) throw new Error("too early");
  });
  await shop.run("idempotency key");
  await shop.retry("idempotency key");
  assert.deepEqual([times.length, new Set(times).size, new Set(callIds).size], [2, 2, 1]);
});

test("a call keeps its id although the retry first makes an undone call again", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    const at = ctx.now();
    await ctx.get(account, "stock").take();
    try {
      await ctx.get(gateway, "slow").hang(at);
    } catch (error) {
      await ctx.get(account, "stock").close(false);
      throw error;
    }
  });
  await shop.run("send");
  await shop.cluster.advance(30_000);
  assert.deepEqual([callIds.length, new Set(callIds).size], [3, 1]);
});

for (const caller of callers) {
  test(`the retry of a ${caller} gets a new time if the callee has refused the old one`, async (t) => {
    const times: number[] = [];
    const shop = await openShop(t, (ctx) => {
      times.push(ctx.now());
      return ctx.get(account, "to").add(times.at(-1)!);
    });
    await shop.close("to");
    await shop.run(caller);
    await shop.close("to", false);
    await shop.retry(caller);
    assert.ok((await shop.entries("to"))[0]! > times[0]!);
  });
}

test("an operator's retry of a timer without effects gets a new time", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    await ctx.get(gateway, "g").charge(ctx.now());
    if (callIds.length === 1) throw new Error("no mail");
  });
  await shop.run("timer");
  await shop.retry("timer");
  assert.deepEqual([callIds.length, new Set(callIds).size], [2, 2]);
});

test("a timer's id stays in a retry that gets past a call that had failed", async (t) => {
  const ids: string[] = [];
  const shop = await openShop(t, async (ctx) => {
    ids.push(ctx.schedule("work", { inMs: 3_600_000 }));
    await ctx
      .get(account, "cache")
      .add(1)
      .catch(() => undefined);
    await ctx.get(account, ids.at(-1)!).add(1);
    if (ids.length === 1) throw new Error("no mail");
  });
  await shop.close("cache");
  await shop.run("idempotency key");
  await shop.close("cache", false);
  await shop.retry("idempotency key");
  assert.deepEqual([new Set(ids).size, await shop.entries(ids[0]!)], [1, [1]]);
});
