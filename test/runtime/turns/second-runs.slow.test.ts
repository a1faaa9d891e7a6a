/** What a handler draws and calls stays the same when it runs again, and its records end afterwards. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  type HandlerContext,
  type QueryContext,
} from "../../../src/entry/main.ts";
import { openStage } from "./stage.ts";

const [minuteMs, dayMs] = [60_000, 86_400_000];
const state = { values: crdt.list<number>() };
type Context = HandlerContext<typeof state>;
const queries = {
  values: (ctx: QueryContext<typeof state>): number[] => ctx.state.values.toArray(),
};

/** What the handler `work` does before it ends or hangs. It returns the values that its own key stores. */
let script: (ctx: Context) => Promise<number[]> = () => Promise.resolve([]);
let hangs = false;
let runCount = 0;

const hasty = defineFunction({
  deadlineMs: 500,
  state,
  handlers: { work: (ctx): Promise<void> => ctx.sleep(hangs ? minuteMs : 0) },
});
const book = defineFunction({
  state,
  queries,
  handlers: {
    note: (ctx, value: number) => ctx.state.values.push(value),
    id: (ctx, value: number) => (ctx.state.values.push(value), ctx.callId!),
    relay: (ctx, to: string): Promise<unknown> => ctx.get(book, to).note(1),
    hurry: (ctx): Promise<void> => ctx.get(hasty, "h").work(),
    async pass(ctx, to: string): Promise<void> {
      await ctx.get(book, to).note(1);
      if (hangs) await ctx.sleep(minuteMs);
    },
  },
});
const job = defineFunction({
  deadlineMs: 5_000,
  state,
  queries,
  tasks: { charge: (task) => task.call("charge", "work") },
  handlers: {
    async work(ctx): Promise<void> {
      runCount += 1;
      const values = await script(ctx);
      if (hangs) await ctx.sleep(minuteMs);
      ctx.state.values.push(...values);
    },
    byTimer: (ctx): void => void ctx.schedule("work", { inMs: 0 }),
    bySend: (ctx): void => ctx.send(job, ctx.key).work(),
    byTask: (ctx): void => void ctx.start("charge", null, { id: "it" }),
    retry: (ctx): void => void ctx.retryTask("it"),
    everySecond: (ctx): void => void ctx.schedule("work", { every: 1_000 }),
  },
});

async function open(
  t: TestContext,
  work: typeof script,
  options: Parameters<typeof openStage>[2] = { ids: ["a"] },
) {
  [script, hangs, runCount] = [work, false, 0];
  const stage = await openStage(t, { book, hasty, job }, options);
  const { client, done, time } = stage;
  return {
    ...stage,
    handle: client.get("job", "j"),
    valuesOf: (key: string) => done(client.get("book", key).values()),
    /** Lets the handler miss its deadline for a time, and then end. */
    hang: async (begin: () => Promise<unknown>, ms = 7_000): Promise<void> => {
      hangs = true;
      await done(begin());
      await time.sleep(ms);
      hangs = false;
      await time.sleep(20_000);
      assert.ok(runCount > 1, "it ran once");
    },
  };
}

test("the time and a random number may choose the key that a handler calls", async (t) => {
  const keys = new Set<string>();
  const { handle, hang, valuesOf } = await open(t, async (ctx) => {
    for (const key of [`${ctx.now()}`, `${ctx.random()}`])
      await ctx.get(book, (keys.add(key), key)).note(1);
    return [];
  });
  await hang(() => handle.byTimer());
  assert.deepEqual(await Promise.all([...keys].map(valuesOf)), [[1], [1]]);
});

test("parallel calls share a time, although only one of them had arrived before a crash", async (t) => {
  let busy = "";
  const work = async (ctx: Context) => {
    const at = ctx.now();
    await Promise.all([busy, "idle"].map((key) => ctx.get(book, key).note(at)));
    return [at];
  };
  const { cluster, client, time, handle, done, valuesOf, leaderOf, keyOn } = await open(
    t,
    work,
    {},
  );
  const home = leaderOf("job/j").identity.id;
  busy = keyOn(home === "a" ? "b" : "a", "book");
  hangs = true;
  void client
    .get("book", busy)
    .with({ timeoutMs: 500 })
    .pass("other")
    .catch(() => undefined);
  await time.sleep(50);
  hangs = false;
  const call = handle.work();
  await time.sleep(200);
  cluster.crash(home);
  await done(call);
  const own = await done(handle.values());
  assert.deepEqual([await valuesOf(busy), await valuesOf("idle"), runCount], [own, own, 2]);
});

test("a loop gets all its times again in one more run, and then the present", async (t) => {
  const { handle, hang, done, valuesOf } = await open(t, async (ctx) => {
    const values = [];
    for (let round = 0; round < 100; round++) {
      values.push(ctx.now() + ctx.random());
      await ctx.get(book, "log").note(values.at(-1)!);
      await ctx.sleep(round % 3);
    }
    return [...values, ctx.now()];
  });
  await hang(() => handle.bySend(), 3_000);
  const own = await done(handle.values());
  assert.deepEqual([await valuesOf("log"), runCount], [own.slice(0, -1), 2]);
  assert.ok(own.at(-1)! - own[0]! >= 5_000, "the last time is old");
});

test("a key that its handler creates keeps what it has written before and after such a call", async (t) => {
  const work = async (ctx: Context) => {
    ctx.state.values.push(1);
    for (const _ of [1, 2]) await ctx.get(book, "log").note(ctx.now());
    return [2];
  };
  const { cluster, handle, done, leaderOf } = await open(t, work, {});
  await done(handle.work());
  cluster.crash(leaderOf("job/j").identity.id);
  assert.deepEqual(await done(handle.values()), [1, 2]);
});

test("a call that nobody awaits is still made, in order, also if its handler refuses", async (t) => {
  const work = (ctx: Context) => {
    void ctx.get(book, "log").note(Math.sign(ctx.now()));
    void ctx.get(book, "log").note(2);
    return ctx.fail("failed_precondition", "no");
  };
  const { handle, time, done, valuesOf } = await open(t, work, {});
  await assert.rejects(done(handle.work()), { code: "failed_precondition" });
  await time.sleep(100);
  assert.deepEqual(await valuesOf("log"), [1, 2]);
});

const changing = async (ctx: Context) => (await ctx.get(book, "log").note(runCount), []);

test("a client's call that changes its input fails, and the error names the cure", async (t) => {
  const { handle, done, valuesOf } = await open(t, changing);
  const call = () => done(handle.with({ idempotencyKey: "once" }).work());
  hangs = true;
  await assert.rejects(call());
  hangs = false;
  await assert.rejects(call(), {
    code: "handler_error",
    message: /use ctx.now\(\) and ctx.random\(\)/,
  });
  assert.deepEqual(await valuesOf("log"), [1]);
});

test("a timer's call that changes its input is a new one, which is logged and counted", async (t) => {
  const { cluster, handle, hang, valuesOf, warnings } = await open(t, changing);
  await hang(() => handle.byTimer(), 3_000);
  assert.deepEqual(await valuesOf("log"), [1, 2]);
  assert.equal(warnings.filter((line) => line.includes("one of its calls differs")).length, 1);
  const metrics = cluster.running()[0]!.parts.hooks.metrics.flatMap((some) => some());
  assert.equal(metrics.find(({ name }) => name === "changed_calls_total")?.value, 1);
});

/** Makes the second run do its parallel or sequential work in another order than the first. */
const ordered = <T>(items: T[]): T[] => (runCount === 1 ? items : items.toReversed());
const ways = {
  client: (handle: Handle): Promise<unknown> => handle.with({ idempotencyKey: "once" }).work(),
  send: (handle: Handle) => handle.bySend(),
  timer: (handle: Handle) => handle.byTimer(),
};
type Handle = Awaited<ReturnType<typeof open>>["handle"];

for (const [way, begin] of Object.entries(ways)) {
  const runTwice = async (t: TestContext, work: typeof script) => {
    const stage = await open(t, work);
    const { handle, time, done, warnings } = stage;
    hangs = true;
    const first = begin(handle).catch(() => undefined);
    await time.sleep(3_000);
    hangs = false;
    await done(first);
    if (way === "client") await done(begin(handle));
    await time.sleep(20_000);
    assert.deepEqual([await done(handle.values()), runCount, warnings], [[1], 2, []]);
    return stage;
  };

  test(`calls below a ${way} take effect once if they come in another order`, async (t) => {
    const { valuesOf } = await runTwice(t, async (ctx) => {
      if (runCount === 1) await ctx.get(book, "skipped").note(1);
      for (const key of ordered(["x", "y", "y", "z"])) await ctx.get(book, key).relay("all");
      for (const value of ordered([1, 2, 2, 3])) await ctx.get(book, "log").note(value);
      return [1];
    });
    assert.deepEqual(await valuesOf("all"), [1, 1, 1, 1]);
    assert.deepEqual(await valuesOf("log"), [1, 2, 2, 3]);
  });

  test(`parallel work below a ${way} goes on from the middle, in another order`, async (t) => {
    const ids = new Set<string>();
    const { valuesOf } = await runTwice(t, async (ctx) => {
      const pipeline = async (value: number, at: number) => {
        for (let step = 0; step <= 20 * at; step++) await ctx.get(book, "other").values();
        if (runCount > 1 || value === 1) ids.add(await ctx.get(book, "log").id(value));
      };
      await Promise.all(ordered([1, 2, 3]).map(pipeline));
      return [1];
    });
    assert.deepEqual([(await valuesOf("log")).toSorted(), ids.size], [[1, 2, 3], 3]);
  });
}

for (const way of ["byTimer", "bySend", "byTask"] as const) {
  test(`a handler ${way} is retried after a timeout two calls below it`, async (t) => {
    const { handle, hang, done, valuesOf } = await open(t, async (ctx) => {
      await ctx.get(book, "first").note(1);
      await ctx.get(book, "middle").hurry();
      return [1];
    });
    await hang(() => handle[way]());
    assert.deepEqual([await done(handle.values()), await valuesOf("first")], [[1], [1]]);
  });
}

test("calls take effect once if 0.6.0 has recorded the first run's under their positions", async (t) => {
  const { cluster, handle, hang, valuesOf } = await open(t, async (ctx) => {
    for (const value of runCount === 1 ? [1, 2, 1] : [1, 2, 1, 1])
      await ctx.get(book, "log").note(value);
    await ctx.get(book, "middle").pass("deep");
    return [];
  });
  const { caller } = cluster.running()[0]!.parts;
  const positions = ["1", "2", "3", "4", "4.1"];
  const ask = caller.ask.bind(caller);
  t.mock.method(caller, "ask", (...[request, done]: Parameters<typeof ask>) => {
    if (runCount !== 1 || request.metadata.chain.length === 0) return ask(request, done);
    const path = positions.shift()!;
    return ask({ ...request, metadata: { ...request.metadata, path } }, done);
  });
  await hang(() => handle.bySend(), 3_000);
  assert.deepEqual([await valuesOf("log"), await valuesOf("deep")], [[1, 2, 1, 1], [1]]);
});

test("an ask that takes the position of an earlier run's ask has another id", async (t) => {
  const ids = new Set<string>();
  const { handle, hang } = await open(t, async (ctx) => {
    const values = runCount === 1 ? [1] : [2, 1];
    for (const id of await Promise.all(values.map((one) => ctx.get(book, "log").id(one))))
      ids.add(id);
    return [];
  });
  await hang(() => handle.bySend(), 3_000);
  assert.equal(ids.size, 2);
});

/** Two calls of one key, because a key drops its only record no sooner than it is changed. */
const deep = async (ctx: Context) => {
  for (const value of [1, 2]) await ctx.get(book, "first").note(value);
  await ctx.get(book, "deep").note(ctx.now() * 0);
  await ctx.get(book, "middle").pass("deep");
  return [1];
};

for (const way of ["byTimer", "bySend", "byTask"] as const) {
  test(`the calls of a handler ${way} outlast a week without its cluster, and end with it`, async (t) => {
    const stage = await open(t, deep, { ids: ["a"], hasDisks: true });
    const { cluster, time, done, recordsOf } = stage;
    hangs = true;
    await done(stage.handle[way]());
    await time.sleep(2_000);
    cluster.crash("a");
    await done(stage.client.close());
    time.jump(7 * dayMs);
    cluster.start("a", { join: [] });
    await time.sleep(minuteMs);
    hangs = false;
    await time.sleep(15 * minuteMs);
    const node = cluster.running()[0]!;
    const valuesOf = (name: string, key: string) => done(node.get<typeof book>(name, key).values());
    const all = [
      await valuesOf("job", "j"),
      await valuesOf("book", "first"),
      await valuesOf("book", "deep"),
    ];
    assert.deepEqual(all, [[1], [1, 2], [0, 1]]);
    for (const name of ["job/j", "book/first", "book/middle", "book/deep"])
      assert.deepEqual(
        recordsOf(name).filter(({ path }) => path !== ""),
        [],
        name,
      );
  });
}

test("the records of a repeating timer do not pile up, also where it calls other keys each time", async (t) => {
  const { handle, time, done, recordsOf, valuesOf } = await open(t, async (ctx) => {
    await ctx.get(book, "middle").pass(`${ctx.now() && runCount}`);
    await ctx.get(book, "first").note(1);
    return [];
  });
  await done(handle.everySecond());
  await time.sleep(150_500);
  assert.equal((await valuesOf("first")).length, 150);
  const counts = ["job/j", "book/first", "book/middle", "book/1"].map(
    (name) => recordsOf(name).length,
  );
  assert.deepEqual(counts, [1, 1, 1, 0]);
});

test("the records of a timer that has failed end with it", async (t) => {
  const { handle, time, done, recordsOf } = await open(t, async (ctx) => {
    await ctx.get(book, "first").note(1);
    return ctx.fail("failed_precondition", "no");
  });
  await done(handle.byTimer());
  await time.sleep(2 * minuteMs);
  assert.deepEqual(recordsOf("book/first"), []);
});

test("a failed task.call that is retried later does not repeat its calls", async (t) => {
  const { handle, time, done, valuesOf, recordsOf } = await open(t, async (ctx) => {
    for (const value of [1, 2]) await ctx.get(book, "first").note(value);
    if (runCount === 1) throw new Error("a bug");
    return [1];
  });
  await done(handle.byTask());
  await time.sleep(15 * minuteMs);
  await done(handle.retry());
  await time.sleep(2 * minuteMs);
  assert.deepEqual([await done(handle.values()), await valuesOf("first")], [[1], [1, 2]]);
  assert.deepEqual(recordsOf("book/first"), []);
});
