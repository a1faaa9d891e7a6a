/** Disks that hang or are very slow, and slow links, delay work, but neither stop it nor fail it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, internal, on, transaction } from "../../../src/entry/main.ts";
import { timing } from "../../../src/replication/timing.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const kinds = ["ask", "event", "expiry", "send", "task", "timer", "transaction"];
const bell = defineFunction({
  state: {},
  events: { rung: event<string>() },
  handlers: { ring: (ctx) => ctx.emit("rung", ctx.key) },
});
const journal = defineFunction({
  follows: [on(bell.events.rung, (key) => key, "heard")],
  acks: "durable",
  state: { done: crdt.list<string>() },
  handlers: {
    note: (ctx, kind: string) => ctx.state.done.push(kind),
    heard: (ctx, _key: string) => ctx.state.done.push("event"),
  },
  queries: { done: (ctx) => ctx.state.done.toArray().sort() },
});
const lease = defineFunction({
  ttlMs: 1_000,
  state: { count: crdt.counter() },
  handlers: { take: (ctx) => ctx.state.count.add(1) },
  onExpire: (ctx): void => ctx.send(journal, ctx.key).note("expiry"),
});
const work = defineFunction({
  state: { count: crdt.counter() },
  tasks: {
    check: (task) => task.step("look", () => 1),
  },
  handlers: {
    begin(ctx): void {
      ctx.send(bell, ctx.key).ring();
      ctx.send(journal, ctx.key).note("send");
      ctx.send(lease, ctx.key).take();
      ctx.schedule("tell", { inMs: 100 }, "timer");
      ctx.schedule("ask", { inMs: 200 });
      ctx.schedule("transact", { inMs: 300 });
      ctx.start("check", null, { onEnd: "checked" });
    },
    startTask: (ctx) => void ctx.start("check", null, { onEnd: "checked" }),
    checked: internal((ctx, { status }: { status: string }): void => {
      ctx.send(journal, ctx.key).note(status === "done" ? "task" : status);
    }),
    tell: (ctx, kind: string): void => ctx.send(journal, ctx.key).note(kind),
    ask: (ctx): Promise<void> => ctx.get(journal, ctx.key).note("ask"),
    transact: transaction(async (ctx): Promise<void> => {
      ctx.state.count.add(1);
      await ctx.get(journal, ctx.key).note("transaction");
    }),
  },
});
const functions = { bell, journal, lease, work };
/** Lets a test start work without waiting for the disks that it has slowed down. */
const inMemory = { acks: "majority" } as const;
const three = ["a", "b", "c"];
const keys = ["1", "2", "3", "4", "5", "6"];

async function started(ids: readonly string[]) {
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 8,
    hasDisks: true,
  });
  const { time } = cluster;
  const start = (id: string) => cluster.start(id, { join: ids, createWith: ids.length });
  ids.forEach(start);
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  const forAll = <T>(call: (key: string) => Promise<T>) =>
    time.settled(Promise.all(keys.map(call)));
  return {
    cluster,
    time,
    client,
    start,
    begin: (options = {}) => forAll((key) => client.get("work", key).with(options).begin()),
    startTasks: () => forAll((key) => client.get("work", key).with(inMemory).startTask()),
    noteDurably: () => forAll((key) => client.get("journal", key).note("call")),
    slowDown: (delayMs: number): void => {
      for (const disk of cluster.disks.values()) disk.changeDelayMs = delayMs;
    },
    expect: async (done: readonly string[]): Promise<void> => {
      const found = await forAll((key) =>
        client.get("journal", key).with({ acks: "majority" }).done(),
      );
      assert.deepEqual(found, Array(keys.length).fill([...done].sort()));
    },
  };
}

test("all kinds of work go on at once while one disk of three hangs, also after an election", async () => {
  const { cluster, time, start, begin, noteDurably, expect } = await started(three);
  cluster.disks.get("a")!.hang();
  await begin();
  await noteDurably();
  await time.sleep(2_000);
  await expect([...kinds, "call"]);
  cluster.crash("b");
  await time.sleep(2_000);
  start("b");
  await begin();
  await time.sleep(10_000);
  await expect([...kinds, ...kinds, "call"]);
});

test("a disk that hangs does not hold up two nodes that restart, and counts again when it is back", async () => {
  const { cluster, time, start, noteDurably, expect } = await started(three);
  cluster.disks.get("a")!.hang();
  await noteDurably();
  for (const id of ["b", "c"]) cluster.crash(id);
  for (const id of ["b", "c"]) start(id);
  await time.sleep(timing.diskHangsMs + 5_000);
  await noteDurably();
  cluster.disks.get("a")!.resume();
  await time.sleep(5_000);
  cluster.crash("b");
  await noteDurably();
  for (const id of ["a", "c"]) cluster.powerOff(id);
  for (const id of ["a", "b"]) start(id);
  await time.sleep(20_000);
  await expect(["call", "call", "call"]);
});

test("a disk that was hanging needs no room for a second copy", async () => {
  const { cluster, time, noteDurably, startTasks } = await started(["a"]);
  const disk = cluster.disks.get("a")!;
  disk.hang();
  await startTasks();
  await time.sleep(timing.diskHangsMs + 2_000);
  await assert.rejects(noteDurably(), { code: "unavailable", indeterminate: false });
  const logs = [...disk.root.names.keys()];
  disk.resume();
  await noteDurably();
  await time.sleep(20_000);
  assert.deepEqual([...disk.root.names.keys()], logs);
});

test("tasks and sends end on a busy node whose disk takes seconds for each write", async () => {
  const { time, client, slowDown, startTasks, expect } = await started(["a"]);
  slowDown(2_500);
  await startTasks();
  for (let second = 0; second < 90; second++) {
    const takes = keys.map((key) => client.get("lease", `x${key}`).with(inMemory).take());
    await time.settled(Promise.all(takes));
    await time.sleep(900);
  }
  await expect(["task"]);
});

for (const delayMs of [2_500, 11_000]) {
  test(`no work fails while each write takes ${delayMs} ms, after a primary has crashed`, async () => {
    const { cluster, time, start, slowDown, begin, expect } = await started(three);
    slowDown(delayMs);
    await begin(inMemory);
    await time.sleep(50);
    cluster.crash("a");
    await time.sleep(600_000);
    slowDown(0);
    start("a");
    await time.sleep(60_000);
    await expect(kinds);
  });
}

test("no work fails while a round trip between nodes takes three seconds", async () => {
  const { cluster, time, begin, expect } = await started(three);
  await begin();
  cluster.network.paths.setAllLinks({ delayMs: () => 1_500, bytesPerMs: 1_000_000 });
  await time.sleep(300_000);
  cluster.network.heal();
  await time.sleep(60_000);
  await expect(kinds);
});
