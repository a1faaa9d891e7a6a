/** An `onExpire` that meets other calls neither deadlocks, starves, nor is overtaken. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  transaction,
  type StatelessContext,
} from "../../../src/entry/main.ts";
import { TimerDelivery } from "../../../src/features/timers/timer-delivery.ts";
import { openStage } from "../../runtime/turns/stage.ts";

const ttlMs = 60_000;
const kinds = ["plain", "atomic", "joint"] as const;
type Kind = (typeof kinds)[number];
type Name = readonly [Kind | "hall", key: string];

const state = { other: crdt.register<Name | null>(null), told: crdt.counter() };
const common = defineFunction.with({ ttlMs });

async function tell(ctx: StatelessContext, name: Name | null): Promise<void> {
  await ctx.sleep(20);
  if (name !== null) await ctx.get(functions[name[0]] as typeof hall, name[1]).tell();
  await ctx.sleep(20);
}

const hall = defineFunction({
  state,
  handlers: {
    tell: (ctx) => ctx.state.told.add(1),
    async visit(ctx, [restMs, name]: readonly [number, Name]): Promise<void> {
      await ctx.get(hall, "door").told();
      await ctx.sleep(restMs);
      await tell(ctx, name);
    },
    hold: transaction(async (ctx, [key, ms]: readonly [string, number]): Promise<void> => {
      await ctx.get(hall, key).told();
      await ctx.sleep(ms);
    }),
  },
  queries: { told: (ctx) => ctx.state.told.value },
});
const plain = common({
  state,
  handlers: {
    meet: (ctx, name: Name) => ctx.state.other.set(name),
    tell: (ctx) => ctx.state.told.add(1),
  },
  onExpire: (ctx): Promise<void> => tell(ctx, ctx.state.other.value),
});
const atomic = common({
  state,
  handlers: {
    meet: (ctx, name: Name) => ctx.state.other.set(name),
    tell: (ctx) => ctx.state.told.add(1),
  },
  onExpire: transaction((ctx): Promise<void> => tell(ctx, ctx.state.other.value)),
});
const joint = common({
  state,
  handlers: {
    meet: (ctx, name: Name) => ctx.state.other.set(name),
    tell: (ctx) => ctx.state.told.add(1),
  },
  onExpire(ctx): void {
    const name = ctx.state.other.value;
    if (name !== null) ctx.transact(functions[name[0]] as typeof hall, name[1]).state.told.add(1);
  },
});
const functions = { hall, plain, atomic, joint };

async function open(t: TestContext) {
  const stage = await openStage(t, functions);
  const at = ([kind, key]: Name) => stage.client.get(kind as "plain", key);
  return {
    ...stage,
    at,
    hallAt: (key: string) => stage.client.get("hall", key),
    failedCount: () =>
      stage.cluster.running().reduce((sum, node) => sum + node.status().counters.timersFailed, 0),
  };
}

for (const [first, second] of [
  ...kinds.map((kind) => [kind, kind] as const),
  ["plain", "atomic"] as const,
]) {
  test(`of two onExpire handlers that need each other, ${first} and ${second}, one is kept as failed`, async (t) => {
    const { at, time, done, failedCount } = await open(t);
    const [ann, bob]: [Name, Name] = [
      [first, "{t}ann"],
      [second, "{t}bob"],
    ];
    await done(Promise.all([at(ann).meet(bob), at(bob).meet(ann)]));
    await time.sleep(ttlMs + 45_000);
    assert.equal(failedCount(), 1);
    await done(Promise.all([at(ann).tell(), at(bob).tell()]));
  });
}

for (const kind of kinds) {
  test(`an onExpire (${kind}) and the older plain calls that are in a cycle with it all succeed soon`, async (t) => {
    const { at, hallAt, time, done, failedCount } = await open(t);
    const ann: Name = [kind, "{t}ann"];
    await done(at(ann).meet(["hall", "{t}lobby"]));
    await time.sleep(ttlMs - 200);
    const startedAt = time.now;
    await done(Promise.all([1, 2, 3].map(() => hallAt("{t}lobby").visit([400, ann]))));
    assert.ok(time.now - startedAt < 3_000, `it took ${time.now - startedAt} ms`);
    assert.deepEqual([await done(hallAt("{t}lobby").told()), failedCount()], [1, 0]);
  });

  test(`an onExpire (${kind}) gets a key that transactions keep busy`, async (t) => {
    const { at, hallAt, time, done, failedCount } = await open(t);
    await done(at([kind, "{t}ann"]).meet(["hall", "{t}shop"]));
    await time.sleep(ttlMs - 500);
    let isOver = false as boolean;
    const tills = ["1", "2", "3"].map(async (till, n) => {
      while (!isOver) await hallAt(till).hold(["{t}shop", 100 + 37 * n]);
    });
    await time.sleep(3_000);
    const told = await done(hallAt("{t}shop").told());
    isOver = true;
    await done(Promise.all(tills));
    assert.deepEqual([told, failedCount()], [1, 0]);
  });
}

test("a call does not overtake the onExpire that it waits for, when that has to run again", async (t) => {
  const { at, hallAt, time, done } = await open(t);
  // Only calls make the two run. That of bob is older, and takes the lobby from that of ann.
  t.mock.method(TimerDelivery.prototype, "update", () => undefined);
  const [ann, bob]: [Name, Name] = [
    ["atomic", "ann"],
    ["plain", "bob"],
  ];
  for (const name of [bob, ann]) await done(at(name).meet(["hall", "lobby"]));
  await time.sleep(ttlMs + 100);
  const visiting = hallAt("desk").visit([0, ann]);
  await time.sleep(40);
  await done(Promise.all([visiting, at(bob).tell()]));
  assert.equal(await done(hallAt("lobby").told()), 2);
});
