/** A key expires on time, but the work that it has accepted does not vanish with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal, type TaskEnd } from "../../../src/entry/main.ts";
import { forceRetryTaskOperation } from "../../../src/features/tasks/retry.ts";
import { failedQueryOf } from "../../../src/gateway/views/failed-query.ts";
import { failedOf } from "../../../src/gateway/views/failed.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const ttlMs = 10_000;

async function open(onExpire?: "keeps once" | "deletes" | "cancels") {
  const world = { isBroken: false, restarts: false, chargeCount: 0, expiryCount: 0 };
  const log = defineFunction({
    state: { lines: crdt.register<string[]>([]) },
    handlers: { add: (ctx, line: string) => ctx.state.lines.set([...ctx.state.lines.value, line]) },
    queries: { lines: (ctx) => ctx.state.lines.value },
  });
  const cart = defineFunction({
    ttlMs,
    state: { items: crdt.counter(), rows: crdt.table<Uint8Array, number>() },
    tasks: {
      async checkout(task) {
        await task.step("charge", () => void (world.chargeCount += 1));
        await task.waitFor("packed");
      },
      broken: () => Promise.reject(new Error("a bug")),
    },
    handlers: {
      add: (ctx, count: number) => ctx.state.items.add(count),
      grow: (ctx) => ctx.state.rows.set(1, new Uint8Array(600_000)),
      buy: (ctx) => void ctx.start("checkout", null, { id: "told", onEnd: "ended" }),
      buyQuietly: (ctx) => void ctx.start("checkout", null, { id: "quiet" }),
      fail: (ctx) => void ctx.start("broken", null, { id: "broken" }),
      pack: (ctx) => ctx.notify("quiet", "packed"),
      ended: internal((ctx, { status }: TaskEnd) => {
        assert.ok(!world.isBroken, "a bug");
        ctx.send(log, "all").add(`${status} with ${ctx.state.items.value}`);
        ctx.state.items.add(100);
        ctx.expireIn(Infinity);
        if (world.restarts) ctx.start("checkout", null, { id: "again", onEnd: "ended" });
      }),
      remind(ctx, { inMs, keepMs }: { inMs: number; keepMs?: number }) {
        ctx.schedule("ring", { inMs });
        if (keepMs !== undefined) ctx.expireIn(keepMs);
      },
      ring: (ctx) => ctx.send(log, "all").add("ring"),
      plan(ctx, { handler, inMs }: { handler: string; inMs: number }) {
        ctx.schedule(handler, { inMs, id: "plan" });
      },
      warn: (ctx) => void ctx.schedule("refund", { inMs: 0.8 * ttlMs, id: "plan" }),
      refund: (ctx) => ctx.send(log, "all").add(`refund of ${ctx.state.items.value}`),
      attend(ctx) {
        ctx.schedule("ring", { every: 2 * ttlMs });
        ctx.whileConnected("ring");
      },
      idle: (_ctx, _count: number) => undefined,
      clear: (ctx, _count: number) => ctx.delete(),
    },
    queries: { items: (ctx) => ctx.state.items.value },
    ...(onExpire && {
      onExpire(ctx: { delete(): void; expireIn(ms: number): void; cancelTimer(id: string): void }) {
        if (onExpire === "deletes") ctx.delete();
        else if (onExpire === "cancels") ctx.cancelTimer("plan");
        else if (world.expiryCount++ === 0) ctx.expireIn(ttlMs);
      },
    }),
  });
  const cluster = new VirtualCluster();
  const buggify = { lapsedKeptMs: 10_000, tombstoneMs: 10_000 };
  await cluster.form(["a"], { functions: { cart, log }, partitionCount: 1, buggify });
  const node = cluster.node("a");
  const run = <T>(work: Promise<T>) => cluster.settled(work);
  const key = node.get<typeof cart>("cart", "ann");
  const request = { path: ["failed"], query: "", principal: anybody } as never;
  const items = async () => (await run(failedOf(node, failedQueryOf(node, request, [])))).items;
  await run(key.add(2));
  return {
    cluster,
    node,
    world,
    key,
    run,
    items,
    lines: () => run(node.get<typeof log>("log", "all").lines()),
    failed: async () =>
      (await items()).map(({ kind, name, code }) => `${kind} ${name!} ${code!}`).sort(),
    async retryAll() {
      for (const { sender, id } of node.failedSends({})) await run(node.redeliver(sender, id));
      await cluster.sleep(1_000);
    },
    entity: () => node.parts.partitions.replica(0)!.glance("cart/ann"),
    [Symbol.asyncDispose]: () => cluster.end(),
  };
}

for (const size of ["small", "large"]) {
  test(`onEnd hears of the expiry once, sees a ${size} last state, and cannot revive it`, async () => {
    await using stage = await open();
    const { cluster, key, run } = stage;
    if (size === "large") await run(key.grow());
    await run(key.buy());
    await cluster.sleep(ttlMs + 1_000);
    assert.deepEqual([await stage.lines(), await run(key.items())], [["cancelled with 2"], 0]);
    await cluster.sleep(120_000);
    assert.deepEqual([(await stage.lines()).length, await stage.failed()], [1, []]);
    assert.equal(stage.entity()?.stateBytes ?? 0, 0);
  });
}

test("an onEnd that has failed is retried on the expired state, and leaves a later one alone", async () => {
  await using stage = await open();
  const { cluster, node, key, run, world } = stage;
  world.isBroken = true;
  await run(key.buy());
  await cluster.sleep(60_000);
  assert.deepEqual(await stage.failed(), ["send ended handler_error"]);
  world.isBroken = false;
  await run(key.add(7));
  for (const { sender, id } of node.failedSends({})) await run(node.redeliver(sender, id));
  await cluster.sleep(1_000);
  assert.deepEqual([await stage.lines(), await run(key.items())], [["cancelled with 2"], 7]);
});

test("a task without onEnd and a failed task outlast the expiry and the key's next life", async () => {
  await using stage = await open();
  const { cluster, key, run } = stage;
  await run(Promise.all([key.buyQuietly(), key.fail()]));
  const kept = ["task broken handler_error", "task checkout cancelled"];
  for (const count of [7, 8]) {
    await cluster.sleep(120_000);
    assert.deepEqual([await stage.failed(), await run(key.items())], [kept, 0]);
    await run(key.add(count));
    assert.deepEqual([await stage.failed(), await run(key.items())], [kept, count]);
  }
});

test("a task that has expired goes on after a forced retry, in an empty key that expires again", async () => {
  await using stage = await open();
  const { cluster, node, key, run, world } = stage;
  await run(key.buyQuietly());
  await cluster.sleep(60_000);
  const [{ id, needsForce } = assert.fail()] = await stage.items();
  assert.equal(needsForce, true);
  const token = id.slice("task:".length);
  await run(node.parts.caller.change("cart/ann", forceRetryTaskOperation, token));
  assert.deepEqual([await run(key.items()), await run(key.pack())], [0, true]);
  await cluster.sleep(120_000);
  assert.deepEqual([await stage.failed(), world.chargeCount], [[], 1]);
  assert.equal(stage.entity()?.stateBytes ?? 0, 0);
});

test("a call that arrives at the moment of the expiry ends the old tasks too", async () => {
  await using stage = await open();
  const { cluster, node, key, run } = stage;
  await run(Promise.all([key.buy(), key.buyQuietly()]));
  await cluster.sleep(1_000);
  const resume = node.parts.turns.pause();
  const call = key.with({ timeoutMs: 60_000 }).add(7);
  await cluster.sleep(ttlMs);
  resume();
  await run(call);
  await cluster.sleep(1_000);
  assert.deepEqual(
    [await stage.lines(), await stage.failed(), await run(key.items())],
    [["cancelled with 2"], ["task checkout cancelled"], 7],
  );
});

test("tasks go on if onExpire keeps their key, and end when it does not", async () => {
  await using stage = await open("keeps once");
  await stage.run(stage.key.buy());
  await stage.cluster.sleep(1.5 * ttlMs);
  assert.deepEqual(await stage.lines(), []);
  await stage.cluster.sleep(ttlMs);
  assert.deepEqual(await stage.lines(), ["cancelled with 2"]);
});

test("an onExpire that deletes its key loses no unfinished task", async () => {
  await using stage = await open("deletes");
  const { cluster, key, run } = stage;
  await run(Promise.all([key.buy(), key.buyQuietly()]));
  await cluster.sleep(120_000);
  assert.deepEqual(
    [await stage.lines(), await stage.failed()],
    [["cancelled with 2"], ["task checkout cancelled"]],
  );
  assert.ok(stage.entity()!.hasExpired(stage.node.parts.clusterNow()));
});

test("a task that onEnd starts on expired state is kept as failed, and does not run", async () => {
  await using stage = await open();
  stage.world.restarts = true;
  await stage.run(stage.key.buy());
  await stage.cluster.sleep(120_000);
  assert.deepEqual(
    [await stage.lines(), await stage.failed(), stage.world.chargeCount],
    [["cancelled with 2"], ["task checkout cancelled"], 1],
  );
});

test("a one-off timer is refused if it is due after ttlMs, unless the key was told to stay", async () => {
  await using stage = await open();
  const { cluster, key, run } = stage;
  const refusal = { code: "invalid_argument", message: /ttlMs of 10000 ms: call ctx.expireIn/ };
  await assert.rejects(run(key.remind({ inMs: ttlMs })), refusal);
  await run(key.remind({ inMs: 2 * ttlMs, keepMs: 4 * ttlMs }));
  await run(key.remind({ inMs: 3 * ttlMs }));
  await cluster.sleep(5 * ttlMs);
  assert.deepEqual(await stage.lines(), ["ring", "ring"]);
});

test("a timer within ttlMs fires even if its handler has written nothing", async () => {
  await using stage = await open();
  await stage.cluster.sleep(0.8 * ttlMs);
  await stage.run(stage.key.remind({ inMs: 0.5 * ttlMs }));
  await stage.cluster.sleep(ttlMs);
  assert.deepEqual(await stage.lines(), ["ring"]);
});

for (const onExpire of [undefined, "keeps once", "deletes"] as const) {
  test(`a timer that its key does not live to see is kept once (onExpire: ${onExpire})`, async () => {
    await using stage = await open(onExpire);
    const { cluster, key, run } = stage;
    stage.world.expiryCount = 1;
    await run(key.plan({ handler: "warn", inMs: 0.8 * ttlMs }));
    await cluster.sleep(120_000);
    await run(key.add(7));
    assert.deepEqual(await stage.failed(), ["timer refund cancelled"]);
    await stage.retryAll();
    assert.deepEqual(
      [await stage.lines(), await stage.failed(), await run(key.items())],
      [["refund of 2"], [], 7],
    );
  });
}

for (const first of ["add", "idle", "clear"] as const) {
  test(`an overdue timer is kept once if "${first}" is the first to reach its expired key`, async () => {
    await using stage = await open();
    const { cluster, node, key, run } = stage;
    await run(key.plan({ handler: "warn", inMs: 0.8 * ttlMs }));
    const resume = node.parts.turns.pause();
    const call = key.with({ timeoutMs: 60_000 })[first](7);
    await cluster.sleep(ttlMs + 1_000);
    resume();
    await run(call);
    await cluster.sleep(120_000);
    assert.deepEqual(await stage.failed(), ["timer warn cancelled"]);
    // What the retry schedules on the expired state is kept in turn.
    await stage.retryAll();
    assert.deepEqual(await stage.failed(), ["timer refund cancelled"]);
    await stage.retryAll();
    assert.deepEqual([await stage.lines(), await stage.failed()], [["refund of 2"], []]);
  });
}

test("a timer is kept if ctx.expireIn ends its key first", async () => {
  await using stage = await open();
  await stage.run(stage.key.remind({ inMs: 5_000, keepMs: 1_000 }));
  await stage.cluster.sleep(120_000);
  assert.deepEqual([await stage.lines(), await stage.failed()], [[], ["timer ring cancelled"]]);
});

test("repeating timers, whileConnected and what onExpire cancels leave no failed work", async () => {
  await using stage = await open("cancels");
  const { cluster, key, run } = stage;
  await run(Promise.all([key.attend(), key.plan({ handler: "warn", inMs: 0.8 * ttlMs })]));
  await cluster.sleep(120_000);
  assert.deepEqual([await stage.lines(), await stage.failed()], [[], []]);
  assert.equal(stage.entity()?.stateBytes ?? 0, 0);
});
