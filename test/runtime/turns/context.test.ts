/** What `ctx` tells of its call, and what becomes of the failures of its promises. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  type HandlerContext,
  type LatticeError,
} from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { warningsTo } from "../../support/turn-stage.ts";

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
  const functions = { stock, order };
  const warnings: string[] = [];
  const logger = () => warningsTo(warnings);
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 2, logger });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(100);
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  const ending = client
    .get("order", "1")
    .run()
    .then(
      () => "done",
      (error: unknown) => (error as LatticeError).code,
    );
  const end = await time.settled(ending);
  await time.sleep(2_000);
  cluster.crash("a");
  return { end, warnings };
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
  "a computation": [(ctx) => void ctx.compute("no URL"), /ctx.compute/],
};

for (const [name, [run, message]] of Object.entries(forgotten)) {
  test(`the failure of ${name} is logged, and fails a handler that does not await it`, async () => {
    const { end, warnings } = await outcomeOf(run);
    assert.deepEqual([end, warnings.length], ["invalid_argument", 1]);
    assert.match(warnings[0]!, /did not await it/);
    assert.match(warnings[0]!, message);
  });
}

test("a sleep that the handler does not await is logged", async () => {
  const { end, warnings } = await outcomeOf((ctx) => void ctx.sleep(100));
  assert.deepEqual([end, warnings.length], ["done", 1]);
  assert.match(warnings[0]!, /ctx.sleep.*did not await it/);
});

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
