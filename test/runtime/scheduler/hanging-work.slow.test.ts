/** Each kind of background work: what hangs delays no other key, is reported, and can be ended. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineSink } from "../../../src/connectors/sink.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { event, on } from "../../../src/definition/events.ts";
import { internal } from "../../../src/definition/internal.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { discardOperation } from "../../../src/features/failed-sends/failed-send-operations.ts";
import { cancelTaskOperation, removeTaskOperation } from "../../../src/features/tasks/context.ts";
import { cancelTimerOperation } from "../../../src/features/timers/cancel-timer.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { pendingWorkOf } from "../../../src/node/reports/pending-work.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { intervene } from "../../../src/runtime/calls/interventions.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

/** Starts a node on which the work of every key but `healthy` hangs. */
async function stage(concurrency?: number) {
  const runs: string[] = [];
  const work = async ({ key }: { readonly key: string }, signal: AbortSignal): Promise<void> => {
    runs.push(key);
    if (key !== "healthy") await new Promise((end) => signal.addEventListener("abort", end));
  };
  const out = defineSink({ to: { publish: work }, concurrency });
  const news = defineFunction({
    state: {},
    events: { told: event<number>() },
    handlers: { event: (ctx) => ctx.emit("told", 1) },
  });
  const mail = defineFunction({
    state: { count: crdt.counter() },
    follows: [on(news.events.told, (_, key) => key, "work")],
    tasks: { idle: () => Promise.resolve(), call: (task) => task.call("step", "work") },
    handlers: {
      work: (ctx) => work(ctx, ctx.signal),
      ended: internal((ctx) => work(ctx, ctx.signal)),
      timer: (ctx) => void ctx.schedule("work", { every: 1_000, id: "id" }),
      call: (ctx) => void ctx.start("call", null, { id: "id" }),
      onEnd: (ctx) => void ctx.start("idle", null, { id: "id", onEnd: "ended" }),
      pile(ctx) {
        ctx.schedule("work", { every: 1_000, id: "id" });
        for (let n = 0; n < 5; n += 1) ctx.start("idle", null, { onEnd: "ended" });
      },
      expiry(ctx) {
        ctx.state.count.add(1);
        ctx.expireIn(100);
      },
    },
    onExpire: (ctx) => work(ctx, ctx.signal),
  });
  const user = defineFunction({
    state: {},
    handlers: {
      send: (ctx) => ctx.send(mail, ctx.key).work(),
      publish: (ctx) => ctx.send(out, ctx.key).put(1),
    },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { mail, news, out, user } });
  const node = cluster.node("a");
  const begin = async (name: string, handler: string, keys: readonly string[]): Promise<void> => {
    const handles = keys.map((key) => node.get(name, key) as unknown as Handlers);
    await cluster.settled(Promise.all(handles.map((handle) => handle[handler]!())));
    await cluster.sleep(2_000);
  };
  return { cluster, node, runs, begin };
}

type Handlers = Record<string, () => Promise<unknown>>;
const crowd = Array.from({ length: 600 }, (_, n) => `k${n}`);

for (const [name, kind, advice, operation] of [
  ["user", "send", /`discard`/, discardOperation],
  ["news", "event", /`discard`/, discardOperation],
  ["mail", "timer", /cancel --timer/, cancelTimerOperation],
  ["mail", "expiry", /skip it/, cancelTimerOperation],
  ["mail", "call", /cancel --task/, cancelTaskOperation],
  ["mail", "onEnd", /--force/, removeTaskOperation],
] as const) {
  test(`a hanging ${kind} on many keys delays no other key, and status names the way out`, async () => {
    const { cluster, node, runs, begin } = await stage();
    await begin(name, kind, crowd);
    await begin(name, kind, ["healthy"]);
    assert.ok(runs.includes("healthy"));

    await cluster.sleep(100_000);
    const { troubles } = await cluster.settled(overviewOf(node, anybody));
    const trouble = troubles.find(({ what }) => what.includes("missed its deadline"))!;
    assert.match(trouble.advice!, advice);
    const [, holder = "", , named] = trouble.command!;
    const { sends, timers, tasks } = pendingWorkOf(node.parts, holder);
    const id = named ?? [...sends, ...timers, ...tasks][0]!.id;
    await cluster.settled(intervene(node.parts, holder, operation, id));
    runs.length = 0;
    await cluster.sleep(45_000);
    const ended = crowd.filter((key) => !runs.includes(key)).map((key) => `${name}/${key}`);
    assert.deepEqual(ended, [holder]);
    await cluster.end();
  });
}

test("a timer is cancelled ahead of the hanging calls that are queued for its key", async () => {
  const { cluster, node, begin } = await stage();
  await begin("mail", "pile", ["ann"]);
  assert.ok(await cluster.settled(intervene(node.parts, "mail/ann", cancelTimerOperation, "id")));
  await cluster.end();
});

test("a receiver that hangs for many keys of a sink delays no other key", async () => {
  const { cluster, runs, begin } = await stage();
  await begin("user", "publish", crowd);
  assert.ok(runs.length <= 3 * 64, "the receiver is not flooded");
  await cluster.sleep(10_000);
  await begin("user", "publish", ["healthy"]);
  assert.ok(runs.includes("healthy"));
  await cluster.end();
});

test("a sink never exceeds the concurrency that it was given", async () => {
  const { cluster, runs, begin } = await stage(5);
  await begin("user", "publish", crowd.slice(0, 20));
  assert.equal(runs.length, 5);
  await cluster.end();
});
