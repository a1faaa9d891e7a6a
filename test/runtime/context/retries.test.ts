/** A retry neither repeats an effect that stands, nor counts on one that was undone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { account, callers, callIds, openShop, till, type Context } from "./shop.ts";

async function transfer(ctx: Context): Promise<void> {
  await ctx.get(account, "fee").add(1);
  await ctx.get(account, "from").add(-10);
  try {
    await ctx.get(account, "to").add(10);
  } catch (error) {
    await ctx.get(account, "from").add(10);
    await ctx.get(account, "log").add(ctx.now());
    throw error;
  }
}

for (const caller of callers) {
  test(`the retries of a ${caller} skip the fee, and repeat the debit that was refunded`, async (t) => {
    const shop = await openShop(t, transfer);
    await shop.close("to");
    await shop.run(caller);
    await shop.retry(caller);
    await shop.close("to", false);
    await shop.retry(caller);
    const entries = await Promise.all(["fee", "from", "to"].map(shop.entries));
    assert.deepEqual(entries, [[1], [-10, 10, -10, 10, -10], [10]]);
    assert.equal((await shop.results()).length, 1);
  });
}

for (const caller of ["send", "timer"] as const) {
  test(`a failed ${caller} is remembered although later ones have called the same keys`, async (t) => {
    const ids: string[] = [];
    const shop = await openShop(t, async (ctx) => {
      ids.push(ctx.callId!);
      await ctx.get(account, "relay").relay("to");
    });
    await shop.close("to");
    await shop.run(caller);
    await shop.close("to", false);
    for (let count = 0; count < 3; count++) await shop.run(caller);
    await shop.cluster.skip(7 * 86_400_000);
    await shop.retry(caller);
    assert.deepEqual(await shop.entries("fees"), [1, 1, 1, 1]);
    assert.deepEqual(await shop.entries("to"), [1, 1, 1, 1]);
    assert.equal(new Set(ids).size, 5, "the retry has a new callId");
  });
}

test("of two equal sends that have failed, each retry continues its own", async (t) => {
  const shop = await openShop(t, (ctx) => ctx.get(account, "relay").relay("to"));
  await shop.close("to");
  await shop.run("send");
  await shop.run("send");
  await shop.close("to", false);
  await shop.retry("send");
  assert.deepEqual(await Promise.all(["fees", "to"].map(shop.entries)), [
    [1, 1],
    [1, 1],
  ]);
});

test("a call that was refused keeps its id in a retry, and one that was undone gets another", async (t) => {
  const shop = await openShop(t, transfer);
  await shop.close("to");
  await shop.run("task");
  await shop.close("to", false);
  await shop.retry("task");
  const [, debit, credit, , , debitAgain, creditAgain] = callIds;
  assert.notEqual(debitAgain, debit);
  assert.equal(creditAgain, credit);
});

test("a retry reads the new time, unless an effect has the old one", async (t) => {
  for (const passesTime of [false, true]) {
    const times: number[] = [];
    const shop = await openShop(t, async (ctx) => {
      const now = ctx.now();
      times.push(now);
      await ctx.get(account, "visits").add(passesTime ? now : 1);
      await ctx.get(account, "to").add(1);
      return now;
    });
    await shop.close("to");
    await shop.run("send");
    await shop.close("to", false);
    await shop.retry("send");
    assert.equal((await shop.entries("visits")).length, 1);
    assert.equal((await shop.results())[0] === times[0], passesTime);
  }
});

test("a retry calls the key that a random number has chosen before", async (t) => {
  const keys = new Set<string>();
  const shop = await openShop(t, async (ctx) => {
    const key = String(ctx.random());
    keys.add(key);
    await ctx.get(account, key).add(1);
    await ctx.get(account, "to").add(1);
  });
  await shop.close("to");
  await shop.run("idempotency key");
  await shop.close("to", false);
  await shop.retry("idempotency key");
  assert.deepEqual((await Promise.all([...keys].map(shop.entries))).flat(), [1]);
  assert.deepEqual(await shop.entries("to"), [1]);
});

test("a refusal by the time ends, although the failed run has logged it", async (t) => {
  let opensAt = Infinity;
  const shop = await openShop(t, async (ctx) => {
    if (ctx.now() >= opensAt) return ctx.get(account, "to").take();
    await ctx.get(account, "log").add(1);
    return ctx.fail("failed_precondition", "too early");
  });
  await shop.run("idempotency key");
  opensAt = shop.cluster.time.wallNow - 100;
  await shop.retry("idempotency key");
  assert.deepEqual(await shop.results(), [true]);
});

test("an undo after a no, or after the failure of an outside service, is recognized", async (t) => {
  for (const isOutside of [false, true]) {
    let isDown = true;
    const shop = await openShop(t, async (ctx) => {
      await ctx.get(account, "from").add(-10);
      if (isOutside ? !isDown : await ctx.get(account, "to").take()) return;
      await ctx.get(account, "from").add(10);
      if (!isOutside) ctx.fail("failed_precondition", "no luck");
      throw new Error("no luck");
    });
    await shop.close("to");
    await shop.run("send");
    isDown = false;
    await shop.close("to", false);
    await shop.retry("send");
    assert.deepEqual(await shop.entries("from"), [-10, 10, -10]);
    assert.equal((await shop.results()).length, 1);
  }
});

test("two changes of one key before a bug are no undo, even after a poll", async (t) => {
  let isBroken = true;
  const shop = await openShop(t, async (ctx) => {
    await ctx.get(account, "from").add(-10);
    while (!(await ctx.get(account, "lock").take())) await ctx.sleep(100);
    await ctx.get(account, "from").add(-1);
    if (isBroken) throw new Error("a bad release");
  });
  await shop.close("lock");
  await shop.run("send");
  await shop.close("lock", false);
  await shop.cluster.advance(1_000);
  isBroken = false;
  await shop.retry("send");
  assert.deepEqual(await Promise.all(["from", "lock"].map(shop.entries)), [[-10, -1], [1]]);
  assert.equal((await shop.results()).length, 1);
});

test("an undo whose outcome is unknown is finished before the retry", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    await ctx.get(account, "from").add(-10);
    try {
      await ctx.get(account, "to").add(10);
    } catch (error) {
      void ctx.get(account, "from").add(10);
      throw error;
    }
  });
  await shop.close("to");
  await shop.run("task");
  await shop.close("to", false);
  await shop.retry("task");
  assert.deepEqual(await Promise.all(["from", "to"].map(shop.entries)), [[-10, 10, -10], [10]]);
});

test("a transaction that has said no is asked again", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    if (!(await ctx.get(till, "t").take("stock"))) ctx.fail("failed_precondition", "sold out");
  });
  await shop.close("stock");
  await shop.run("task");
  await shop.close("stock", false);
  await shop.retry("task");
  assert.deepEqual(await shop.entries("stock"), [1]);
});

test("a routine no between two charges does not make the second a refund", async (t) => {
  for (const refuses of [false, true]) {
    let isDown = true;
    const shop = await openShop(t, async (ctx) => {
      for (const price of [-1, -2])
        if (!(await ctx.get(account, "vouchers").take())) await ctx.get(account, "from").add(price);
      if (isDown && refuses) ctx.fail("failed_precondition", "the service is down");
      if (isDown) throw new Error("the service is down");
    });
    await shop.close("vouchers");
    await shop.run("idempotency key");
    isDown = false;
    await shop.retry("idempotency key");
    assert.deepEqual([await shop.entries("from"), await shop.results()], [[-1, -2], [null]]);
  }
});

test("in an operator's retry, a call that was refused has a new id", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    for (const key of ["fee", "to"]) await ctx.get(account, key).add(1);
  });
  await shop.close("to");
  await shop.run("timer");
  await shop.retry("timer");
  assert.deepEqual([callIds.length, new Set(callIds).size], [3, 3]);
});

test("a batch that has gone on after a failure has undone nothing", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    const errors: unknown[] = [];
    for (const wage of [1, 2, 3]) {
      try {
        await ctx.get(account, `worker-${wage}`).add(wage);
        await ctx.get(account, "company").add(-wage);
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
  });
  await shop.close("worker-2");
  await shop.run("send");
  await shop.retry("send");
  await shop.close("worker-2", false);
  await shop.retry("send");
  assert.deepEqual(await shop.entries("company"), [-1, -3, -2]);
});

test("a key that has said no is asked again, although it has consulted a function without state", async (t) => {
  const shop = await openShop(t, async (ctx) => {
    if (!(await ctx.get(account, "gate").consult())) throw new Error("not yet");
  });
  await shop.close("gate");
  await shop.run("timer");
  await shop.close("gate", false);
  await shop.retry("timer");
  assert.deepEqual(await shop.results(), [null]);
});
