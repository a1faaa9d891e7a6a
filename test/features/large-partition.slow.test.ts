/** The features on a partition that is several slices large. Work is counted, not timed. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { jobsFeature } from "../../src/features/jobs/feature.ts";
import { stepOperation } from "../../src/features/jobs/step.ts";
import { listIn, writeList } from "../../src/features/jobs/stored-list.ts";
import { memoryFeature } from "../../src/features/memory/feature.ts";
import { PartitionIndex } from "../../src/features/search/partition-index.ts";
import { noBytes } from "../../src/model/empty.ts";
import type { JobStep } from "../../src/model/job.ts";
import { KeyStore } from "../../src/replication/keys/key-store.ts";
import { reportOf } from "../../src/node/reports/reports.ts";
import { Replica } from "../../src/replication/replica.ts";
import { limits } from "../../src/replication/timing.ts";
import type { Runtime } from "../../src/runtime/feature.ts";
import { countPerTurn } from "../support/count-per-turn.ts";
import { openBank } from "./bucket/bank.ts";

const keyCount = 2 * limits.sliceKeys + 500;
const tally = defineFunction({
  cache: true,
  state: { count: crdt.counter() },
  events: { rung: event<null>() },
  handlers: {
    add: (ctx): void => ctx.state.count.add(1),
    ring: (ctx): void => ctx.emit("rung", null),
    expire(ctx): void {
      ctx.state.count.add(1);
      ctx.expireIn(1_000);
    },
  },
});
const indexed = defineFunction({
  ttlMs: 20_000,
  state: { count: crdt.counter() },
  index: { count: (state) => state.count.value },
  handlers: { add: (ctx): void => ctx.state.count.add(1) },
});

async function open(t: TestContext, { hasBucket = false, name = "tally" } = {}) {
  const bank = await openBank({ partitionCount: 1 }, { tally, indexed });
  const { time } = bank;
  await bank.start(["a"], hasBucket ? {} : { bucket: undefined });
  const node = bank.node();
  const get = (at: number) => node.get<typeof tally>(name, String(at));
  for (let from = 0; from < keyCount; from += 500) {
    const length = Math.min(500, keyCount - from);
    await time.settled(Promise.all(Array.from({ length }, (_, at) => get(from + at).add())));
  }
  t.after(() => bank.assertNoDefects());

  const count = <T extends object>(owner: T, method: keyof T & string) =>
    countPerTurn(t, node.parts.foundation.platform.timers, owner, method);
  return { bank, time, node, get, count };
}

function assertSliced({ all, most }: { all: number; most: number }): void {
  assert.ok(all >= keyCount && most < 1.5 * limits.sliceKeys, `${most} of ${all} keys in one step`);
}

test("a save finds the changed keys in slices, and a start looks for pending sends in slices", async (t) => {
  const { bank, time, count } = await open(t, { hasBucket: true });
  await time.sleep(30_000);
  const whole = count(KeyStore.prototype, "touchedAfter");
  const looks = count(KeyStore.prototype, "touched");
  await time.settled(bank.get("ann").deposit(5));
  await time.sleep(30_000);
  assert.equal(whole.all, 0);
  assertSliced(looks);
  await bank.stop(["a"]);
  const walks = count(KeyStore.prototype, "summaries");
  await bank.start(["b"]);
  assert.deepEqual([walks.all, await time.settled(bank.get("ann").balance())], [0, 5]);
});

test("the steps of a job share one list of the keys, and the next job makes its own", async (t) => {
  const { time, node, get, count } = await open(t);
  const { requests, clusterNow } = node.parts;
  async function run(id: string, prefix: string) {
    const job = { action: "call", functionName: "tally", handler: "add", id, prefix } as const;
    const how = { principal: "", input: noBytes, isDryRun: false, isOneKey: false };
    await node.parts.feature(jobsFeature)!.listKeys({ ...job, ...how }, false);
    let changed = 0;
    for (let after: string | null = ""; after !== null;) {
      const cursor: JobStep = { since: clusterNow(), partition: 0, after, limit: 16 };
      const step = { ...job, ...how, ...cursor };
      const result = await requests.ask("a", stepOperation, step, { timeoutMs: 60_000 });
      changed += result.changed;
      after = result.next;
    }
    return changed;
  }
  const listings = count(Replica.prototype, "entityNames");
  assert.equal(await time.settled(run("one", "10")), 111);
  assert.equal(listings.all, 2);
  await time.settled(get(10_999).add());
  assert.equal(await time.settled(run("two", "10")), 112);

  const { caller, foundation } = node.parts;
  const runtime = { caller, clusterNow, platform: foundation.platform } as unknown as Runtime;
  const million = Array.from({ length: 1_000_000 }, (_, at) => at);
  await time.settled(writeList(runtime, "latticework.job/large", million));
  const stored = node.parts.partitions.replica(0)!.glance("latticework.job/large");
  assert.equal(listIn(stored)?.length, million.length);
});

test("the sweep looks for expired keys in slices", async (t) => {
  const { time, node, get, count } = await open(t);
  await time.settled(get(keyCount).expire());
  const looks = count(Replica.prototype, "awakeEntity");
  await time.sleep(65_000);
  assertSliced(looks);
  assert.ok(node.parts.partitions.replica(0)!.glance(`tally/${keyCount}`)!.lapsedAt > 0);
});

test("a cache is counted in slices before its oldest keys make room", async (t) => {
  const { time, node, count } = await open(t);
  const { caches } = node.parts.feature(memoryFeature)!;
  const looks = count(Replica.prototype, "stateBytes");
  caches.makeRoom("a", 0.61);
  await time.sleep(1_000);
  assertSliced(looks);
  const evictedCount = keyCount - Math.floor((keyCount * 0.6) / 0.61);
  const has = (at: number) => node.parts.partitions.replica(0)!.stateBytes(`tally/${at}`) > 0;
  assert.deepEqual([has(evictedCount - 1), has(evictedCount)], [false, true]);
});

test("statistics and the list of failed sends visit no key", async (t) => {
  const { time, node, get, count } = await open(t);
  await time.settled(get(0).ring());
  const walks = [count(Replica.prototype, "awakeEntities"), count(KeyStore.prototype, "summaries")];
  assert.equal(node.stats({ function: "tally" }).functions[0]!.events!.kept, 1);
  assert.deepEqual(node.failedSends({}), []);
  assert.deepEqual(
    walks.map(({ all }) => all),
    [0, 0],
  );
});

test("a status visits no key, unless there are some of a removed function", async (t) => {
  const { time, node, count } = await open(t);
  const walks = count(Replica.prototype, "entityNames");
  assert.deepEqual([node.status().undefinedFunctions, walks.all], [[], 0]);
  await time.settled(node.reload({ indexed }));
  assert.deepEqual(node.status().undefinedFunctions, [{ name: "tally", entities: keyCount }]);
});

test("the reports on removed functions and on changed kinds let calls run in between", async (t) => {
  const { time, node } = await open(t);
  await time.settled(node.reload({ indexed }));
  const { timers } = node.parts.foundation.platform;
  // Each key takes time, so that a slice of the event loop ends.
  const has = node.registry.has.bind(node.registry);
  Reflect.set(node.registry, "has", (name: string) => (time.jump(0.01), has(name)));
  const looks = countPerTurn(t, timers, node.registry, "has");
  const health = await time.settled(reportOf(node.parts, "a", "health"));
  assert.deepEqual(health!.status.undefinedFunctions, [{ name: "tally", entities: keyCount }]);
  await time.settled(node.reload({ indexed, tally }));
  await time.settled(reportOf(node.parts, "a", "changedKinds"));
  assertSliced({ all: looks.all / 2, most: looks.most });
});

test("an index drops its expired keys in slices", async (t) => {
  const { bank, time, count } = await open(t, { name: "indexed" });
  const total = () =>
    time.settled(
      Promise.resolve(bank.searcher<{ indexed: typeof indexed }>().total("indexed", {})),
    );
  assert.equal((await total()).count, keyCount);
  const slices = count(PartitionIndex.prototype, "noteExpired");
  await time.sleep(21_000);
  assert.equal((await total()).count, 0);
  assert.ok(slices.all >= 3);
});
