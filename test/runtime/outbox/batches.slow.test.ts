/** Many calls under way from one key to another. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { noBytes } from "../../../src/model/empty.ts";
import { batchOperation, encodeBatch } from "../../../src/runtime/outbox/batch-messages.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";
import { callRaw, dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, n) => n);
const isRefused = (n: number): boolean => n % 10 === 3;

/** A till and a ledger on different nodes. `during` is called in each run of the target's handler. */
async function open(seed = 1) {
  const runs: { n: number; at: number; callId: string | undefined; traceId: string | undefined }[] =
    [];
  const script: { during?: (n: number) => Promise<unknown> | undefined; refuses?: boolean } = {};
  const ledger = defineFunction({
    whenSplit: "serve",
    state: { booked: crdt.register("") },
    deadlineMs: 5_000,
    handlers: {
      book(ctx, n: number) {
        runs.push({ n, at: now(), callId: ctx.callId, traceId: ctx.trace.traceId });
        if (script.refuses && isRefused(n)) ctx.fail("failed_precondition", `not ${n}`);
        ctx.state.booked.set(`${ctx.state.booked.value} ${n}`);
        return script.during?.(n)?.then(() => undefined);
      },
    },
    queries: { booked: (ctx) => ctx.state.booked.value.split(" ").slice(1).map(Number) },
  });
  const printer = defineFunction({
    handlers: {
      async print(_ctx, n: number) {
        await script.during?.(n);
      },
    },
  });
  const till = defineFunction({
    state: { sales: crdt.counter() },
    handlers: {
      sell(ctx, numbers: number[]) {
        for (const n of numbers) ctx.send(ledger, "all").book(n);
      },
      print(ctx, numbers: number[]) {
        for (const n of numbers) ctx.send(printer, "all").print(n);
      },
    },
  });
  const functions = { ledger, printer, till };
  const cluster = await createTestCluster({ functions, seed, partitions: 16 });
  const now = (): number => cluster.time.clock.now();
  const target = cluster.primaryOf("ledger", "all");
  const key = upTo(99)
    .map(String)
    .find((at) => cluster.primaryOf("till", at) !== target)!;
  const { timers } = cluster.time.node("test");
  return {
    cluster,
    runs,
    script,
    target,
    sender: cluster.primaryOf("till", key),
    till: cluster.client.get("till", key),
    booked: () => cluster.client.get("ledger", "all").booked(),
    failed: () => cluster.nodes.flatMap((node) => (node.isRunning ? node.failedSends() : [])),
    sleep: (ms: number) => new Promise<void>((resolve) => timers.after(ms, resolve)),
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

type Stage = Awaited<ReturnType<typeof open>>;

test("waiting calls run without a round trip between them, even after refusals", async () => {
  await using s = await open();
  s.script.refuses = true;
  await s.till.sell(upTo(200));
  await s.cluster.advance(1_000);
  assert.deepEqual(
    s.runs.map(({ n }) => n),
    upTo(200),
  );
  assert.equal(new Set(s.runs.map(({ at }) => at)).size, 1);
  assert.equal(new Set(s.runs.map(({ callId }) => callId)).size, 200);
  assert.equal(s.failed().length, 20);
});

test("each call of a batch stays in its own trace", async () => {
  await using s = await open();
  s.script.during = (n) => (n === 0 ? s.sleep(1_000) : undefined);
  const traces = ["a", "b", "c", "d"].map((digit) => digit.repeat(32));
  for (const [n, trace] of traces.entries()) {
    await s.till.with({ traceparent: `00-${trace}-${"1".repeat(16)}-01` }).sell([n]);
  }
  await s.cluster.advance(2_000);
  assert.deepEqual(
    s.runs.map(({ traceId }) => traceId),
    traces,
  );
});

const others = ({ cluster }: Stage, node: string): string[] =>
  cluster.nodes.map(({ id }) => id).filter((id) => id !== node);

const faults: Record<string, (s: Stage) => unknown> = {
  "the target crashes": (s) => s.cluster.crash(s.target),
  "the sender crashes": (s) => s.cluster.crash(s.sender),
  "the target leaves": (s) => s.cluster.leave(s.target),
  "the sender leaves": (s) => s.cluster.leave(s.sender),
  "the link breaks": (s) => s.cluster.network.reset(s.sender, s.target),
  "the target is cut off": (s) => s.cluster.split([s.target], others(s, s.target)),
  "the sender is cut off": (s) => s.cluster.split([s.sender], others(s, s.sender)),
};

for (const [fault, strike] of Object.entries(faults)) {
  test(`each call ends once and in order when, in mid-batch, ${fault}`, async () => {
    await using s = await open();
    s.script.refuses = true;
    s.script.during = () => s.sleep(1);
    await s.till.sell(upTo(60));
    while (s.runs.length < 30) await s.cluster.advance(1);
    // A refusal stands, even if the handler would now accept the call.
    s.script.refuses = false;
    await strike(s);
    await s.cluster.advance(20_000);
    s.cluster.heal();
    await s.cluster.advance(30_000);
    assert.deepEqual(
      await s.booked(),
      upTo(60).filter((n) => n >= 30 || !isRefused(n)),
    );
    assert.equal(s.failed().length, 3);
  });
}

/** Has the calls 1, 2 and 3 delivered. The last of them lingers in its outbox. */
async function linger(s: Stage): Promise<void> {
  for (const n of [1, 2, 3]) await s.till.sell([n]);
  await s.cluster.advance(50);
  assert.equal(s.runs.length, 3);
}

for (const fault of ["the sender crashes", "the sender is cut off"]) {
  test(`delivered calls that linger in their outbox do not run again when ${fault}`, async () => {
    await using s = await open();
    await linger(s);
    await faults[fault]!(s);
    await s.cluster.advance(20_000);
    s.cluster.heal();
    await s.cluster.advance(30_000);
    await s.till.sell([4]);
    await s.cluster.advance(1_000);
    assert.deepEqual(await s.booked(), [1, 2, 3, 4]);
    const running = s.cluster.nodes.filter(({ isRunning }) => isRunning);
    assert.ok(running.some((node) => node.status().counters.outboxRedelivered > 0));
  });
}

test("a call to a function without state that lingers does not run again when the sender crashes", async () => {
  await using s = await open();
  await linger(s);
  const printed: number[] = [];
  s.script.during = (n) => void printed.push(n);
  await s.till.print([7]);
  await s.cluster.advance(30);
  await faults["the sender crashes"]!(s);
  await s.cluster.advance(20_000);
  assert.deepEqual(printed, [7]);
});

test("slow handlers each get their whole deadline, and run once", async () => {
  await using s = await open();
  s.script.during = () => s.sleep(4_000);
  await s.till.sell(upTo(10));
  await s.cluster.advance(41_000);
  assert.deepEqual(await s.booked(), upTo(10));
  assert.equal(s.runs.length, 10);
});

test("no call overtakes one that has to be retried", async () => {
  await using s = await open();
  s.script.during = (n) => (n === 2 && s.runs.length < 5 ? s.sleep(6_000) : undefined);
  await s.till.sell(upTo(5));
  await s.cluster.advance(15_000);
  assert.deepEqual(
    s.runs.map(({ n }) => n),
    [0, 1, 2, 2, 2, 3, 4],
  );
  assert.deepEqual(await s.booked(), upTo(5));
});

test("a function without state runs the calls of a batch one after another", async () => {
  await using s = await open();
  const printed: number[] = [];
  s.script.during = (n) => s.sleep(20 - n).then(() => printed.push(n));
  await s.till.print(upTo(20));
  await s.cluster.leave(s.sender);
  await s.cluster.advance(5_000);
  assert.deepEqual(printed, upTo(20));
});

test("a client cannot send a batch, in which it could name any principal", async () => {
  const cluster = new VirtualCluster();
  const ledger = defineFunction({ state: {}, handlers: { book: () => undefined } });
  await cluster.form(["a"], { functions: { ledger } });
  const peer = await dialClient(cluster, "client", "a");
  const input = encodeBatch([{ number: 1, operation: "book", input: noBytes, principal: "ann" }]);
  const answer = await callRaw(cluster, peer, {
    functionName: "ledger",
    operation: batchOperation,
    input,
  });
  assert.match(JSON.stringify(answer), /reserved for nodes/);
});

test("a send is retried if its handler's own call timed out in a queue", async () => {
  const stock = defineFunction({
    state: { taken: crdt.counter() },
    handlers: { count: (ctx) => ctx.sleep(3_000), take: (ctx) => ctx.state.taken.add(1) },
    queries: { taken: (ctx) => ctx.state.taken.value },
  });
  const shop = defineFunction({
    state: {},
    handlers: { sell: (ctx) => ctx.get(stock, "1").with({ timeoutMs: 500 }).take() },
  });
  const till = defineFunction({
    state: {},
    handlers: {
      ring(ctx) {
        ctx.send(stock, "1").count();
        ctx.send(shop, "1").sell();
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { stock, shop, till }, nodes: 1 });
  await cluster.client.get("till", "1").ring();
  await cluster.advance(20_000);
  assert.equal(await cluster.client.get("stock", "1").taken(), 1);
});
