/** Work with an idempotency key gets new ids for its timers in each run. They must not change the `ctx.callId` of its calls. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

/** Returns how many ids a charge has in the two runs of an order. */
async function idCountOf(passesId: boolean): Promise<number> {
  const ids = new Set<string | undefined>();
  let runCount = 0;
  const card = defineFunction({
    state: {},
    handlers: { charge: (ctx, _note: string) => void ids.add(ctx.callId) },
  });
  const stock = defineFunction({
    state: {},
    handlers: {
      take: (ctx): string =>
        passesId || runCount === 2 ? ctx.schedule("refill", { inMs: 1_000 }) : "enough",
      refill: () => undefined,
    },
  });
  const order = defineFunction({
    state: {},
    handlers: {
      async place(ctx) {
        runCount += 1;
        const id = await ctx.get(stock, "a").take();
        await ctx.get(card, "a").charge(passesId ? `timer ${id}` : "order");
        if (runCount === 1) throw new Error("a passing fault");
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { card, stock, order } });
  const place = () => cluster.client.get("order", "a").with({ idempotencyKey: "once" }).place();
  await assert.rejects(place());
  await place();
  return ids.size;
}

test("a call keeps its id if an earlier call sets a timer in only one of the runs", async () => {
  assert.equal(await idCountOf(false), 1);
});

test("a call keeps its id if its input holds the id of a timer", async () => {
  assert.equal(await idCountOf(true), 1);
});
