/** What `ctx` tells of its call, and what becomes of the failures of its promises. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type HandlerContext } from "../../../src/entry/main.ts";
import { TurnStage } from "../../support/turn-stage.ts";

const state = { count: crdt.counter() };
type Context = HandlerContext<typeof state>;

const stock = defineFunction({
  state,
  handlers: {
    reserve: (ctx) => ctx.fail("failed_precondition", "sold out"),
    add: (ctx) => ctx.state.count.add(1),
    large: () => "x".repeat(2 ** 21),
  },
});

/** How a call of this handler ends, and what is logged. */
async function outcomeOf(run: (ctx: Context) => unknown) {
  const order = defineFunction({ state, deadlineMs: 1_000, handlers: { run } });
  const stage = new TurnStage({ stock, order });
  const call = stage.call("order/1 run");
  for (const ms of [0, 10, 10, 2_000, 10]) await stage.pass(ms);
  return { end: call.end, warnings: stage.warnings };
}

const forgotten: Record<string, readonly [(ctx: Context) => unknown, RegExp]> = {
  "a refused call": [(ctx) => void ctx.get(stock, "tea").reserve(), /stock\/tea reserve.*sold out/],
  "a call that is refused while the handler runs": [
    async (ctx) => {
      void ctx.get(stock, "tea").reserve();
      await ctx.sleep(5);
    },
    /sold out/,
  ],
  "a refused call with a then": [
    (ctx) => void ctx.get(stock, "tea").reserve().then(String),
    /sold out/,
  ],
  "a call with a bad input": [
    (ctx) => void (ctx.get(stock, "tea").add as (input: unknown) => unknown)(new Date(0)),
    /Date is not a value/,
  ],
  "a sleep": [(ctx) => void ctx.sleep(100), /ctx.sleep/],
  "a computation": [(ctx) => void ctx.compute("no URL"), /ctx.compute/],
};

for (const [name, [run, message]] of Object.entries(forgotten)) {
  test(`the failure of ${name} is logged if the handler does not await it`, async () => {
    const { end, warnings } = await outcomeOf(run);
    assert.deepEqual([end, warnings.length], ["done", 1]);
    assert.match(warnings[0]!, /did not await it/);
    assert.match(warnings[0]!, message);
  });
}

test("nothing is logged of failures that are handled, however late, nor of calls that succeed", async () => {
  const handled = await outcomeOf(async (ctx) => {
    const tea = ctx.get(stock, "tea");
    const early = tea.reserve();
    await Promise.race([ctx.sleep(5), ctx.sleep(500)]);
    await Promise.allSettled([early, tea.reserve(), tea.reserve().then(String)]);
    void tea.reserve().catch(() => undefined);
    void tea.add();
  });
  assert.deepEqual(handled, { end: "done", warnings: [] });
  const cutOff = await outcomeOf(async (ctx) => {
    void ctx.sleep(5_000);
    await ctx.sleep(5_000);
  });
  assert.deepEqual(cutOff, { end: "deadline_exceeded", warnings: [] });
});

test("the log says how to pass on a refusal that came through ctx.get", async () => {
  const refused = await outcomeOf((ctx) => ctx.get(stock, "tea").reserve());
  assert.equal(refused.end, "handler_error");
  assert.match(refused.warnings.join(), /failed_precondition.*ctx\.fail\(error\.code,/);
  const large = await outcomeOf((ctx) => ctx.get(stock, "tea").large());
  assert.equal(large.end, "handler_error");
  assert.match(large.warnings.join(), /too_large.*ctx\.fail\("invalid_argument",/);
});

test("afterCommit can ask which call it belongs to, and can log", async () => {
  const { warnings } = await outcomeOf((ctx) => {
    ctx.afterCommit(() => {
      const { key, caller, callId, trace, log, now, random } = ctx;
      log.warn(`${key} ${caller.type}`, { callId, trace, at: now(), dice: random() });
    });
  });
  assert.equal(warnings.length, 1);
  assert.match(warnings[0]!, /^1 client/);
});
