/** `ctx.callId` is the same in every run and retry, unless an operator retries a handler that has itself refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, gateway, kinds, type Context } from "./shop.ts";

/** Calls through another key, and with the time in the input. */
const charge = (ctx: Context) => ctx.get(gateway, "front").pass("g");

/** Charges in each run, and then ends as the list says. A run beyond the list succeeds. */
function ending(...ends: ("throws" | "refuses")[]) {
  return async (ctx: Context, run: number): Promise<void> => {
    await charge(ctx);
    if (ends[run - 1] === "throws") throw new Error("no mail");
    if (ends[run - 1] === "refuses") ctx.fail("failed_precondition", "declined");
  };
}

for (const kind of kinds) {
  test(`${kind}: the retries after a bug keep all ids, and take effect once`, async (t) => {
    const work = await begin(t, kind, ending("throws", "throws"));
    await work.retry(2);
    assert.deepEqual(work.ids(), { own: "aaa", called: "aaa" });
    assert.equal(await work.cluster.client.get("gateway", "g").count(), 1);
  });

  test(`${kind}: the retries after a refusal of a called handler keep all ids`, async (t) => {
    const work = await begin(t, kind, (ctx) => ctx.get(gateway, "g").decline());
    await work.retry(2);
    assert.deepEqual(work.ids(), { own: "aaa", called: "aaa" });
  });
}

for (const kind of kinds.filter((each) => each !== "idempotency key")) {
  test(`${kind}: the runs after a missed deadline keep all ids`, async (t) => {
    const work = await begin(t, kind, async (ctx, run) => {
      await charge(ctx);
      if (run < 3) await ctx.sleep(10_000);
    });
    await work.cluster.advance(60_000);
    assert.deepEqual(work.ids(), { own: "aaa", called: "aaa" });
  });
}

for (const kind of ["send", "statelessSend", "event", "task"] as const) {
  test(`${kind}: each retry after its own refusal gives only that handler a new id`, async (t) => {
    const work = await begin(t, kind, ending("refuses", "refuses", "throws"));
    await work.retry(3);
    assert.deepEqual(work.ids(), { own: "abcc", called: "aaaa" });
  });
}

for (const kind of ["send", "statelessSend", "event", "timer", "expiry", "task"] as const) {
  test(`${kind}: a refusal after a bug gives the next retry a new id too`, async (t) => {
    const work = await begin(t, kind, ending("throws", "refuses", "refuses", "throws"));
    await work.retry(4);
    assert.deepEqual(work.ids(), { own: "aabcc", called: "aaaaa" });
  });
}

test("an idempotency key gives the same id after a refusal", async (t) => {
  const work = await begin(t, "idempotency key", ending("refuses", "refuses"));
  await work.retry(2);
  assert.deepEqual(work.ids(), { own: "aaa", called: "aaa" });
});

test("the run after a crash keeps all ids", async (t) => {
  const slowly = (ctx: Context) => charge(ctx).then(() => ctx.sleep(3_000));
  const { cluster, ids } = await begin(t, "timer", slowly, 3);
  cluster.crash(cluster.primaryOf("order", "o"));
  await cluster.advance(30_000);
  assert.deepEqual(ids(), { own: "aa", called: "aa" });
});

test("a called handler that misses its own deadline keeps its id", async (t) => {
  const work = await begin(t, "timer", (ctx) => ctx.get(gateway, "g").hang(ctx.now()), 3);
  await work.cluster.advance(30_000);
  assert.equal(work.ids().called, "aaa");
});

test("two equal calls of one run have different ids, which a retry keeps", async (t) => {
  const work = await begin(t, "send", (ctx, run) =>
    charge(ctx).then(() => ending("throws")(ctx, run)),
  );
  await work.retry(1);
  assert.equal(work.ids().called, "abab");
});
