/** A handler runs again only with a reason, and its calls then keep their ids. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { box, openScripts, script } from "./scripts.ts";

test("parallel queries that share keys do not make their handler run again", async () => {
  let runCount = 0;
  const rate = defineFunction({ state: {}, queries: { now: () => 2 } });
  const product = defineFunction({
    state: {},
    queries: { price: (ctx) => ctx.get(rate, "eur").now() },
  });
  const order = defineFunction({
    state: {},
    queries: { sum: (ctx) => ctx.get(product, `${Number(ctx.key) % 2}`).price() },
  });
  const report = defineFunction({
    state: {},
    handlers: {
      make(ctx) {
        runCount += 1;
        return ctx.queryMany(order, ["1", "2", "3", "4", "5", "6"], "sum");
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { rate, product, order, report } });
  assert.deepEqual(await cluster.client.get("report", "r").make(), [2, 2, 2, 2, 2, 2]);
  assert.equal(runCount, 1);
});

test("handlers whose callees search and write learn to take the guard alone", async () => {
  await using s = await openScripts();
  let runCount = 0;
  const booking = script(async (ctx) => {
    await ctx.total(box);
    await s.outside(20);
    ctx.state.count.add(1);
  });
  const guest = script((ctx) => ((runCount += 1), ctx.get(box, ctx.key).wrapped(booking)));
  const round = () =>
    Promise.all(s.spreadOf("cart").map((key) => s.client.get("cart", key).run(guest)));
  await round();
  runCount = 0;
  await round();
  assert.equal(runCount, 3);
});

test("a call's id follows its input, whatever time that holds and whoever reads the clock", async () => {
  const ids = new Map<string, Set<string | undefined>>();
  const card = defineFunction({
    state: {},
    handlers: {
      charge(ctx, { invoice }: { invoice: string; at?: unknown }) {
        ids.set(invoice, (ids.get(invoice) ?? new Set()).add(ctx.callId));
      },
    },
  });
  let runCount = 0;
  const billing = defineFunction({
    state: {},
    handlers: {
      async bill(ctx) {
        const isFirst = ++runCount === 1;
        await ctx.get(card, "c").charge({ invoice: "fee" });
        const now = ctx.now();
        const at = [now + 60_000, Math.floor(now / 1_000), new Date(now).toISOString(), `n-${now}`];
        for (const invoice of isFirst ? ["a"] : ["b", "a"])
          await ctx.get(card, "c").charge({ invoice, at });
        if (isFirst) throw new Error("a passing fault");
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { card, billing } });
  const bill = () => cluster.client.get("billing", "b").with({ idempotencyKey: "once" }).bill();
  await assert.rejects(bill());
  await cluster.advance(5_000);
  await bill();
  const all = [...ids.values()].flatMap((some) => [...some]);
  assert.deepEqual([all.length, new Set(all).size], [3, 3]);
});

for (const what of ["start", "schedule"] as const) {
  test(`a transaction that by itself exceeds a key's limit with ctx.${what} is not retried`, async () => {
    const worker = defineFunction({
      state: { count: crdt.counter() },
      tasks: { work: () => Promise.resolve() },
      handlers: {
        start: (ctx): void => void ctx.start("work"),
        schedule: (ctx): void => void ctx.schedule("start", { inMs: 0 }),
      },
    });
    const boss = defineFunction({
      state: {},
      handlers: {
        async order(ctx) {
          try {
            for (let count = 0; count < 300; count++) await ctx.get(worker, "w")[what]();
            return "";
          } catch (error) {
            return (error as Error).message;
          }
        },
      },
    });
    await using cluster = await createTestCluster({ functions: { worker, boss }, nodes: 1 });
    assert.match(await cluster.client.get("boss", "b").order(), /can give a key 256/);
  });
}
