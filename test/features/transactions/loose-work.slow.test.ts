/** A transaction commits whole or not at all, whatever its handlers leave running. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import { noop } from "../../../src/model/empty.ts";
import { code, openSeats, seat, type Context } from "./seats.ts";
import { outcomeOf } from "./wallets.ts";
import { outliveRejections } from "../../support/outlive-rejections.ts";

type Body = (ctx: Context) => unknown;

const credit = (ctx: Context) => ctx.get(seat, "to").add(1);
const pauses: Record<string, Body> = {
  "a query": (ctx) => ctx.get(seat, "to").price(),
  "a search": (ctx) => ctx.total(seat),
  queryMany: (ctx) => ctx.queryMany(seat, ["to"], "price"),
  holderOf: (ctx) => ctx.holderOf(seat, "name", "x"),
  "a sleep": (ctx) => ctx.sleep(5),
  "two sleeps": (ctx) => ctx.sleep(5).then(() => ctx.sleep(5)),
  "some microtasks": async () => {
    for (let count = 0; count < 20; count++) await Promise.resolve();
  },
};

const cutOff: Record<string, Body> = {
  "a refusal in a helper that nobody awaits": async (ctx) => {
    void (async () => ctx.get(seat, "to").refuse())();
    await ctx.sleep(100);
  },
  "a refusal in a chain that nobody awaits": async (ctx) => {
    void ctx.get(seat, "to").refuse().then(noop);
    await ctx.sleep(100);
  },
  "a helper that refuses after the handler has returned": (ctx) =>
    void (async () => ctx.fail("not_found", await ctx.get(seat, "to").guest()))(),
  "a bug after the handler has returned": (ctx) =>
    void (async () => assert.fail(await ctx.get(seat, "to").guest()))(),
  "a bug after a sleep": (ctx) => void (async () => (await ctx.sleep(5), assert.fail("a bug")))(),
  "a refusal that a helper wraps in its own error": async (ctx) => {
    void ctx
      .get(seat, "to")
      .refuse()
      .catch((cause: unknown) => Promise.reject(new Error("no", { cause })));
    await ctx.sleep(100);
  },
  "a write after a sleep": (ctx) => {
    const { price } = ctx.state;
    void ctx.sleep(5).then(() => price.add(1));
  },
  "a send after a sleep": (ctx) => void ctx.sleep(5).then(() => ctx.send(seat, "to").add(1)),
  "a loop that never ends": (ctx) =>
    void (async () => {
      for (;;) await ctx.sleep(5);
    })(),
};

const whole: Record<string, Body> = {
  "a query that loses a race": (ctx) =>
    Promise.race([ctx.get(seat, "other").price(), ctx.sleep(0)]).then(() => credit(ctx)),
  "reads that go on after losing a race": async (ctx) => {
    await credit(ctx);
    await Promise.race([
      ctx.total(seat).then(() => ctx.get(seat, "other").price()),
      Promise.resolve(),
    ]);
  },
  "a timeout that would refuse": (ctx) =>
    Promise.race([credit(ctx), ctx.sleep(200_000).then(() => ctx.fail("not_found", "too slow"))]),
  "a timeout that would throw": (ctx) =>
    Promise.race([credit(ctx), (async () => (await ctx.sleep(9_000), assert.fail("too slow")))()]),
  "calls beside a refusal that is caught": (ctx) =>
    Promise.all([ctx.get(seat, "p").refuse(), ctx.get(seat, "q").refuse(), credit(ctx)]).catch(
      noop,
    ),
  "a refusal that is caught late": async (ctx) => {
    const helper = (async () => ctx.get(seat, "p").refuse())();
    await ctx.sleep(100);
    await helper.catch(() => credit(ctx));
  },
};

for (const nodeCount of [1, 3]) {
  describe(`work that a handler leaves running on ${nodeCount} node(s)`, () => {
    /** Runs a debit and then `body`, in the root and in a called handler. Returns how each has ended. */
    async function endsOf(t: TestContext, bodies: Record<string, Body>) {
      outliveRejections(t);
      const { get, run, prices, atDesk } = await openSeats(nodeCount);
      const ends: Record<string, string> = {};
      for (const [name, body] of Object.entries(bodies)) {
        const debit = code((ctx) => (ctx.state.price.add(-1), body(ctx)));
        const ways = {
          root: () => get("from").atomically(debit),
          called: () => atDesk((ctx) => ctx.get(seat, "from").plainly(debit)),
        };
        for (const [way, call] of Object.entries(ways)) {
          const before = await prices(["from", "to"]);
          const outcome = await run(outcomeOf(call()));
          const changes = (await prices(["from", "to"])).map((price, at) => price - before[at]!);
          ends[`${name}, ${way}`] = `${outcome} ${changes.join()}`;
        }
      }
      return ends;
    }
    const allAre = (ends: Record<string, string>, end: string) =>
      assert.deepEqual(
        Object.entries(ends).filter(([, each]) => each !== end),
        [],
      );

    it("fails the transaction if it goes on to call a handler", async (t) => {
      const bodies = Object.entries(pauses).map(([name, pause]): [string, Body] => [
        name,
        (ctx) => void (async () => (await pause(ctx), credit(ctx)))().catch(noop),
      ]);
      allAre(await endsOf(t, Object.fromEntries(bodies)), "invalid_argument 0,0");
    });

    it("fails it if it is cut off in another way", async (t) => {
      allAre(await endsOf(t, cutOff), "invalid_argument 0,0");
    });

    it("is not blamed for the bugs of other transactions", async (t) => {
      outliveRejections(t);
      const { run, atDesk } = await openSeats(nodeCount);
      const leave = (isBuggy: boolean) =>
        atDesk((ctx) => void (async () => assert.ok(!(await ctx.total(seat), isBuggy)))());
      const ends = await run(
        Promise.all([true, false, true, false].map((one) => outcomeOf(leave(one)))),
      );
      assert.deepEqual(ends, ["invalid_argument", "ok", "invalid_argument", "ok"]);
    });

    it("is logged if it goes on after the commit", async () => {
      const { get, run, time, logs } = await openSeats(nodeCount);
      const late = code(
        (ctx) =>
          void time
            .sleep(1_000)
            .then(() => credit(ctx))
            .catch(noop),
      );
      await run(get("from").atomically(late));
      await time.sleep(2_000);
      assert.equal(logs.filter((line) => line.includes("is cut off")).length, 1);
    });

    it("fails nothing if it only reads, or its refusal is caught", async (t) => {
      allAre(await endsOf(t, whole), "ok -1,1");
    });
  });
}
