/** What reruns cost in commits and records, and how a late attempt is kept out. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { pathOf } from "../../../src/runtime/turns/ask-path.ts";
import { openStage } from "../turns/stage.ts";
import { TurnStage } from "../../support/turn-stage.ts";

const define = defineFunction.with({ deadlineMs: 2_000 });
const lock = define({
  state: { isFree: crdt.register(false), count: crdt.counter() },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    free: (ctx) => ctx.state.isFree.set(true),
    take(ctx) {
      if (ctx.state.isFree.value) ctx.state.count.add(1);
      return ctx.state.isFree.value;
    },
  },
});
const job = define({
  state: { count: crdt.counter() },
  handlers: {
    plain: (ctx) => ctx.state.count.add(1),
    async nested(ctx) {
      for (const key of ["a", "b"]) await ctx.get(lock, key).add();
    },
    async asksFirst(ctx) {
      await ctx.get(lock, "a").take();
      await ctx.get(lock, "b").add();
    },
    async poll(ctx) {
      while (!(await ctx.get(lock, "a").take())) await ctx.sleep(200);
    },
    later: (ctx, handler: "nested" | "poll" | "hang"): void =>
      void ctx.schedule(handler, { inMs: 0, id: "it" }),
    cancel: (ctx): void => void ctx.cancelTimer("it"),
    post: (ctx, sleepMs: number): void => ctx.send(job, ctx.key).stamp(sleepMs),
    async stamp(ctx, sleepMs: number): Promise<void> {
      await ctx.get(lock, `at ${ctx.now()}`).add();
      await ctx.sleep(sleepMs);
    },
    async hang(ctx) {
      await ctx.get(lock, "a").add();
      if (ctx.state.count.value === 0) await ctx.sleep(5_000);
    },
  },
});

async function open(t: TestContext) {
  const stage = await openStage(t, { lock, job }, { ids: ["a"] });
  const { store } = stage.leaderOf("job/j").parts.turnServices;
  const commit = t.mock.method(store, "commit");
  const commitsOf = async (call: () => Promise<unknown>): Promise<number> => {
    commit.mock.resetCalls();
    await stage.done(call());
    await stage.time.sleep(1_000);
    return commit.mock.callCount();
  };
  return { ...stage, commitsOf, handle: stage.client.get("job", "j") };
}

test("calls that come one after another cost one commit each", async (t) => {
  const { commitsOf, handle } = await open(t);
  assert.equal(await commitsOf(() => handle.plain()), 1);
  assert.equal(await commitsOf(() => handle.nested()), 3);
  assert.equal(await commitsOf(() => handle.asksFirst()), 3);
  assert.equal(await commitsOf(() => handle.later("nested")), 4);
});

test("a timer that polls for an hour keeps few records, and none for long once it has ended", async (t) => {
  const { handle, client, done, time, recordsOf } = await open(t);
  await done(handle.later("poll"));
  await time.sleep(3_600_000);
  assert.ok(recordsOf("job/j").length < 40, `${recordsOf("job/j").length} records`);
  await done(client.get("lock", "a").free());
  await time.sleep(600_000);
  assert.deepEqual([...recordsOf("job/j"), ...recordsOf("lock/a")], []);
});

test("an attempt that arrives after its call was answered with no does not take effect", () => {
  const s = new TurnStage({ lock });
  const take = (runAt: number, retry: boolean) => {
    const place = { position: "-", parent: "", digest: "d", repeat: 1, ordinal: 1, rank: 1 };
    const path = pathOf({ ...place, runAt });
    return s.call("lock/a take", undefined, {
      caller: "c",
      number: 1,
      path,
      chain: ["job/j"],
      retry,
    }).end;
  };
  assert.equal(take(20, true), "false");
  s.call("lock/a free");
  assert.deepEqual([take(10, false), take(20, false), take(30, false)], ["false", "false", "true"]);
});

test("a timer that is cancelled between two runs is logged, if it has had an effect", async (t) => {
  for (const isCancelled of [true, false]) {
    const { handle, done, time, warnings } = await open(t);
    await done(handle.later("hang"));
    await time.sleep(1_000);
    await done(isCancelled ? handle.cancel() : handle.plain());
    await time.sleep(10_000);
    assert.equal(warnings.filter((line) => line.includes("was cancelled")).length, +isCancelled);
  }
});

test("a key does not pass a notice on to itself again and again", async (t) => {
  const { handle, done, time, leaderOf } = await open(t);
  const { background } = leaderOf("job/j").parts;
  const told = t.mock.method(background, "told");
  for (const sleepMs of [0, 5_000]) await done(handle.post(sleepMs));
  await time.sleep(300_000);
  assert.ok(told.mock.callCount() < 10, `${told.mock.callCount()} notices`);
});
