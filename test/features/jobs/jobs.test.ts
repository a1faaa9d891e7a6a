/** The steps of jobs on simulated nodes. `cli/jobs.system.test.ts` tests the commands that drive them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { jobsFeature } from "../../../src/features/jobs/feature.ts";
import type { AdmittedJob } from "../../../src/features/jobs/job-turn.ts";
import { stepOperation } from "../../../src/features/jobs/step.ts";
import { listIn, readList, writeList } from "../../../src/features/jobs/stored-list.ts";
import { memoryFeature } from "../../../src/features/memory/feature.ts";
import { noBytes } from "../../../src/model/empty.ts";
import { jobRememberedMs, type JobStep } from "../../../src/model/job.ts";
import type { Runtime } from "../../../src/runtime/feature.ts";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from "../../../src/testing/simulated-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";

const ttlMs = 300_000;
const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const item = defineFunction({
  ttlMs,
  acks: 1,
  state: { count: crdt.counter() },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    async report(ctx) {
      ctx.state.count.add(1);
      await ctx.get(tally, "all").add();
    },
    copy(ctx): void {
      ctx.state.count.add(1);
      ctx.send(item, `new ${ctx.key}`).add();
    },
    async remove(ctx) {
      await ctx.sleep(500);
      ctx.delete();
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
const withRows = defineFunction({
  ttlMs,
  cache: true,
  version: 2,
  state: { count: crdt.counter(), rows: crdt.table<number, number>() },
  migrate: (state) => state.rows.set(0, state.count.value),
  handlers: {},
  queries: { count: (ctx) => ctx.state.rows.get(0) ?? 0 },
});
const saved = defineFunction({
  acks: "durable",
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const functions = { item, tally, saved };
const keys = Array.from({ length: 100 }, (_, n) => `k${n}`);
const plainStep = {
  action: "migrate",
  functionName: "item",
  prefix: "",
  handler: "",
  id: "one",
  principal: "",
  input: noBytes,
  isDryRun: false,
  isOneKey: false,
  limit: 3,
} as const;

async function stage(ids: readonly string[], options: Partial<SimulatedClusterOptions> = {}) {
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 16,
    ...options,
  });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(15_000);
  const node = cluster.life("a").node!;
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  await time.settled(Promise.all(keys.map((key) => client.get("item", key).add())));
  await time.sleep(100);
  const walk = async (job: Partial<AdmittedJob & JobStep>) => {
    const { requests, routes, clusterNow } = node.parts;
    const sums = { keys: 0, changed: 0, failed: 0, expired: 0 };
    for (let partition = 0; partition < cluster.partitionCount; partition++) {
      for (let after: string | null = ""; after !== null;) {
        const step: AdmittedJob & JobStep = {
          ...plainStep,
          since: clusterNow(),
          ...job,
          partition,
          after,
        };
        const result = await requests.ask(routes.primaryOf(partition), stepOperation, step, {
          timeoutMs: 60_000,
        });
        for (const name of ["keys", "changed", "failed", "expired"] as const)
          sums[name] += result[name];
        after = result.next;
      }
    }
    return sums;
  };
  const counts = async () => [
    ...new Set(await time.settled(Promise.all(keys.map((key) => client.get("item", key).count())))),
  ];
  const run = (job: Parameters<typeof walk>[0] = {}) => time.settled(walk(job));
  const upgrade = () => node.reload({ item: withRows, tally });
  const list = (job: Partial<AdmittedJob>, isResumed = false) =>
    time.settled(node.parts.feature(jobsFeature)!.listKeys({ ...plainStep, ...job }, isResumed));
  return { cluster, time, node, client, walk, run, list, counts, upgrade };
}

test("a handler and its calls take effect once, though a node dies and the job starts over", async () => {
  for (const seed of [1, 3]) {
    const { cluster, time, client, walk, run, counts } = await stage(["a", "b", "c"], { seed });
    const job = { action: "call", handler: "report" } as const;
    const count = () => time.settled(client.get("tally", "all").count());
    const interrupted = walk(job).catch(() => undefined);
    while ((await count()) < 20 * seed);
    cluster.crash("b");
    await time.settled(interrupted);
    await time.sleep(60_000);
    assert.equal((await run(job)).failed, 0);
    assert.deepEqual([await counts(), await count()], [[2], 100]);
  }
});

test("a key does not count as failed because the disk is slow", async () => {
  const { cluster, time, run, list, client } = await stage(["a"], { hasDisks: true });
  const job = { action: "call", handler: "add", functionName: "saved" } as const;
  await time.settled(client.get("saved", "one").add());
  await list(job);
  cluster.disks.get("a")!.changeDelayMs = 8_000;
  await assert.rejects(run(job), { code: "unavailable" });
  cluster.disks.get("a")!.changeDelayMs = 0;
  await time.sleep(20_000);
  assert.equal((await run(job)).failed, 0);
  assert.equal(await time.settled(client.get("saved", "one").count()), 2);
});

test("a key does not count as failed because the disk hangs", async () => {
  const { cluster, time, run, list, client } = await stage(["a"], { hasDisks: true });
  const job = { action: "call", handler: "add", functionName: "saved" } as const;
  const one = client.get("saved", "one");
  await time.settled(one.add());
  await list(job);
  cluster.disks.get("a")!.changeDelayMs = 60_000;
  await assert.rejects(time.settled(client.get("saved", "other").add()));
  await time.sleep(25_000);
  await assert.rejects(run(job), { code: "unavailable" });
  cluster.disks.get("a")!.changeDelayMs = 0;
  await time.sleep(120_000);
  assert.equal((await run(job)).failed, 0);
  assert.equal(await time.settled(one.count()), 2);
});

test("a handler runs on the keys that existed at the start, whatever has happened since", async () => {
  const cold = { hasDisks: true, coldKeys: true, buggify: { evictAlways: true } };
  const { cluster, time, node, client, run, list, counts } = await stage(["a", "b", "c"], cold);
  const add = (key: string) => time.settled(client.get("item", key).add());
  const job = { action: "call", handler: "copy" } as const;
  await add("deleted");
  await time.settled(client.get("item", "deleted").remove());
  await time.sleep(5_000);
  const readCount = node.figures().coldReads!.count;
  await list(job);
  assert.equal(node.figures().coldReads!.count, readCount);
  for (const key of [...keys, "deleted", "young"]) await add(key);
  await time.settled(client.get("item", "k0").remove());
  for (const key of ["k0", "k0"]) await add(key);
  cluster.crash("b");
  await time.sleep(60_000);
  assert.equal((await run(job)).changed, 100);
  await time.sleep(5_000);
  // As a resumed job does, now that all copies exist.
  await list(job, true);
  assert.deepEqual(await run(job), { keys: 100, changed: 0, failed: 0, expired: 0 });
  assert.deepEqual(await counts(), [3]);
});

slowTest(
  "a partition that was empty at the start is not visited, and the lists go after a day",
  async () => {
    const { time, node, client, run, list } = await stage(["a"]);
    const job = { action: "call", functionName: "tally", handler: "add" } as const;
    const add = (key: string) => time.settled(client.get("tally", key).add());
    const lists = () =>
      [...node.parts.partitions.held()]
        .flatMap(([, replica]) => [...replica.entityNames()])
        .filter((name) => name.startsWith("latticework.job/"));
    await add("old");
    await list(job);
    assert.equal(lists().length, 2);
    for (const key of keys) await add(key);
    await list(job);
    assert.equal((await run(job)).keys, 1);
    await time.sleep(jobRememberedMs + 2 * 3_600_000);
    assert.deepEqual(lists(), []);
  },
);

test("a list of several parts is read whole, and not at all while its last part is missing", async () => {
  const { time, node } = await stage(["a"]);
  const { caller, clusterNow, partitions, foundation } = node.parts;
  const runtime = { caller, clusterNow, platform: foundation.platform } as unknown as Runtime;
  const numbers = Array.from({ length: 70_000 }, (_, n) => 2 ** 52 + n);
  const name = "latticework.job/test";
  let callCount = 0;
  const change: typeof runtime.caller.change = (...words) =>
    ++callCount < 3 ? runtime.caller.change(...words) : Promise.reject(new Error("cut off"));
  const failing = { ...runtime, caller: { change } } as typeof runtime;
  const others = numbers.map((number) => -number);
  await assert.rejects(time.settled(writeList(failing, name, others)), { code: "unavailable" });
  assert.equal(await time.settled(readList(runtime, name)), undefined);
  await time.settled(writeList(runtime, name, numbers));
  const entity = partitions.replica(partitions.partitionOf(name))!.glance(name);
  assert.deepEqual(listIn(entity), numbers);
});

test("a job is remembered longer than other calls, and refused once keys may have forgotten it", async () => {
  const { time, node, client, run } = await stage(["a"]);
  await time.settled(client.get("tally", "all").add());
  const job = { action: "call", functionName: "tally", handler: "add" } as const;
  await run(job);
  await time.sleep(20 * 60_000);
  await time.settled(client.get("tally", "all").add());
  assert.equal((await run(job)).changed, 0);
  assert.equal((await run({ ...job, id: "two" })).changed, 1);
  const since = node.parts.clusterNow() - jobRememberedMs - 1;
  await assert.rejects(run({ ...job, since }), { code: "failed_precondition" });
});

test("a handler does not bring back a key that is deleted while it waits", async () => {
  const { time, client, run } = await stage(["a"]);
  const removed = client.get("item", "k0").remove();
  await time.sleep(10);
  await run({ action: "call", handler: "add", prefix: "k0" });
  await time.settled(removed);
  assert.equal(await time.settled(client.get("item", "k0").count()), 0);
});

test("cold keys are called and migrated, and expire when they would have", async () => {
  const cold = { hasDisks: true, coldKeys: true, buggify: { evictAlways: true } };
  const { time, node, run, counts, upgrade } = await stage(["a"], cold);
  await time.sleep(ttlMs / 2);
  const readCount = node.figures().coldReads!.count;
  await run({ action: "call", handler: "add" });
  assert.ok(node.figures().coldReads!.count >= readCount + 100);
  await upgrade();
  assert.deepEqual([(await run()).changed, (await run()).changed], [100, 0]);
  assert.deepEqual(await counts(), [2]);
  await time.sleep(ttlMs / 2);
  assert.deepEqual(await counts(), [0]);
});

test("the migration that a query stores does not renew the key", async () => {
  const { time, run, counts, upgrade } = await stage(["a"]);
  await upgrade();
  await time.sleep(ttlMs / 2);
  assert.deepEqual(await counts(), [1]);
  await time.sleep(ttlMs / 2);
  assert.deepEqual([await counts(), (await run()).changed], [[0], 0]);
});

test("a migration is no use of a cached key", async (t) => {
  const { node, run, counts, upgrade } = await stage(["a"]);
  const used = t.mock.method(node.parts.feature(memoryFeature)!.caches, "used");
  await upgrade();
  await run();
  assert.equal(used.mock.callCount(), 0);
  await counts();
  assert.equal(used.mock.callCount(), 100);
});

test("expired state is migrated and deleted, but not called or revived", async () => {
  const { time, run, counts, upgrade } = await stage(["a"]);
  await time.sleep(2 * ttlMs);
  assert.equal((await run({ action: "call", handler: "add" })).keys, 0);
  await upgrade();
  assert.deepEqual(await run(), { keys: 100, changed: 100, failed: 0, expired: 100 });
  assert.deepEqual(await counts(), [0]);
  await run({ action: "delete", prefix: "k1" });
  assert.deepEqual(await run(), { keys: 89, changed: 0, failed: 0, expired: 89 });
});

test("a partition without a majority is not counted", async () => {
  const { cluster, time, run } = await stage(["a", "b", "c"]);
  cluster.pause("b");
  cluster.pause("c");
  await time.sleep(30_000);
  await assert.rejects(run({ isDryRun: true }), { code: "unavailable" });
});
