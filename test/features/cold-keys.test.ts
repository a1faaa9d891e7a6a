/** Tasks, searches, backups and reports on cold keys: they stay right, and leave the keys cold. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { isActive } from "../../src/cli/state/restore-plan.ts";
import { searcherOf } from "../../src/client/searcher.ts";
import { crdt, defineFunction, internal, type Task } from "../../src/entry/main.ts";
import type { ImageEntry } from "../../src/features/backup/state-entry.ts";
import type { Cut } from "../../src/features/backup/take-cut.ts";
import { allVouched } from "../../src/features/search/ahead/standby.ts";
import { PartitionIndex } from "../../src/features/search/partition-index.ts";
import { SortedList } from "../../src/features/search/query/sorted-list.ts";
import { lineOf } from "../../src/features/backup/lines/state-lines.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { taskCountsOf } from "../../src/node/reports/task-list.ts";
import { undefinedFunctionsOf } from "../../src/node/undefined-functions.ts";
import { logSizes } from "../../src/storage/disk-log.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { sum } from "../../src/views/sum.ts";
import { collect } from "../support/collect.ts";

const napMs = 200_000;
const keys = Array.from({ length: 12 }, (_, at) => `k${at + 10}`);
type Plan = "sleep" | "wait" | "fail";

function release({ task = "work", isIndexed = false } = {}) {
  const order = defineFunction({
    state: { note: crdt.register(""), ended: crdt.counter() },
    index: isIndexed ? { length: ({ note }) => note.value.length } : undefined,
    tasks: {
      async [task](run: Task, plan: Plan) {
        if (plan === "fail") throw new Error("declined");
        await (plan === "sleep" ? run.sleep("nap", napMs) : run.waitFor("approval"));
      },
    },
    handlers: {
      write: (ctx, length: number) => ctx.state.note.set("x".repeat(length)),
      expire: (ctx) => ctx.expireIn(napMs),
      start: (ctx, plan: Plan) => ctx.start(task, plan, { id: "one", onEnd: "end" }),
      approve: (ctx) => ctx.notify("one", "approval"),
      cancel: (ctx) => ctx.cancelTask("one"),
      end: internal((ctx) => ctx.state.ended.add(1)),
    },
    queries: {
      ended: ({ state }) => state.ended.value,
      length: ({ state }) => state.note.value.length,
    },
  });
  return { order };
}

const search = ({ reader }: LatticeNode) => searcherOf<ReturnType<typeof release>>(reader);
const indexedCount = async (node: LatticeNode) => (await search(node).total("order")).count;

async function started(ids: readonly string[], functions = release()) {
  const buggify = { evictAlways: true, taskIdleMs: 100 };
  const options = { functions, seed: 1, partitionCount: 8, verifyFrames: false, buggify };
  const cluster = await SimulatedCluster.create({ ...options, hasDisks: true, coldKeys: true });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(ids.length === 1 ? 1_000 : 45_000);
  const node = (): LatticeNode => cluster.running()[0]!;
  const order = (key: string) => node().get<typeof functions.order>("order", key);
  async function each<T>(some: string[], call: (one: ReturnType<typeof order>) => Promise<T>) {
    const results = await time.settled(Promise.all(some.map((key) => call(order(key)))));
    await time.sleep(3_000);
    return results;
  }
  async function taskCounts() {
    const asked = cluster.running().map(({ parts }) => taskCountsOf(parts));
    const kinds = (await time.settled(Promise.all(asked))).flat();
    const of = (status: "waiting" | "stuck" | "failed") => sum(kinds, (kind) => kind[status]);
    return { waiting: of("waiting"), stuck: of("stuck"), failed: of("failed") };
  }
  function assertCold(): void {
    for (const { partitions } of cluster.running().map(({ parts }) => parts)) {
      for (const name of keys.map((key) => `order/${key}`))
        assert.ok(partitions.replica(partitions.partitionOf(name))!.isCold(name), name);
    }
  }
  async function read({ id, holders }: Cut): Promise<ImageEntry[]> {
    const wanted = { functions: undefined, after: "", form: "images", cut: id } as const;
    const slices = holders.map((holder, partition) =>
      collect(cluster.life(holder).node!.readPartition(partition, wanted)),
    );
    return (await time.settled(Promise.all(slices))).flat(2) as ImageEntry[];
  }
  async function failOver(): Promise<void> {
    cluster.crash("a");
    await time.sleep(20_000);
  }
  const readCount = () => node().parts.foundation.disk!.coldReadCount;
  return { cluster, time, node, each, taskCounts, assertCold, read, failOver, readCount };
}

describe("tasks of cold keys", () => {
  it("are counted, woken, notified and cancelled after a failover", async () => {
    const { time, each, taskCounts, assertCold, failOver } = await started(["a", "b", "c"]);
    await each(keys.slice(0, 4), (order) => order.start("sleep"));
    await each(keys.slice(4, 10), (order) => order.start("wait"));
    await each(keys.slice(10), (order) => order.start("fail"));
    assertCold();
    await failOver();
    assert.deepEqual(await taskCounts(), { waiting: 10, stuck: 0, failed: 2 });
    assertCold();
    await each(keys.slice(4, 7), (order) => order.approve());
    await each(keys.slice(7, 10), (order) => order.cancel());
    assert.equal((await taskCounts()).waiting, 4);
    await time.sleep(napMs);
    assert.deepEqual(await taskCounts(), { waiting: 0, stuck: 0, failed: 2 });
    assert.deepEqual(new Set(await each(keys, (order) => order.ended())), new Set([1]));
  });

  it("are found after a restart, without reading the keys that have none", async () => {
    const { cluster, time, each, taskCounts, assertCold, readCount } = await started(["a"]);
    await each(keys, (order) => order.write(100));
    await each(keys.slice(0, 3), (order) => order.start("wait"));
    await time.sleep(120_000);
    cluster.crash("a");
    cluster.start("a", { join: [] });
    await time.sleep(10_000);
    assert.deepEqual([(await taskCounts()).waiting, readCount()], [3, 3]);
    assertCold();
  });

  it("are read by a deploy only if it removes or restores their code", async () => {
    const { time, node, each, taskCounts, assertCold, readCount } = await started(["a"]);
    await each(keys, (order) => order.start("wait"));
    const before = readCount();
    await time.settled(node().reload(release()));
    assert.deepEqual([(await taskCounts()).waiting, readCount()], [12, before]);
    await time.settled(node().reload(release({ task: "other" })));
    assert.equal(node().status().stuckTasks?.withoutCode, 12);
    assert.deepEqual(await taskCounts(), { waiting: 0, stuck: 12, failed: 0 });
    await time.settled(node().reload(release()));
    assert.equal(node().status().stuckTasks, undefined);
    assert.deepEqual(await taskCounts(), { waiting: 12, stuck: 0, failed: 0 });
    assertCold();
  });
});

describe("searches of cold keys", () => {
  it("are complete after a failover, and leave out what has expired", async () => {
    const indexed = release({ isIndexed: true });
    const { time, node, each, assertCold, failOver } = await started(["a", "b", "c"], indexed);
    await each(keys, (order) => order.write(1_000));
    await each(keys.slice(6), (order) => order.expire());
    await failOver();
    assert.equal(await time.settled(indexedCount(node())), 12);
    assertCold();
    await time.sleep(napMs);
    assert.equal(await time.settled(indexedCount(node())), 6);
    assert.deepEqual(await time.settled(collect(search(node()).keys("order"))), keys.slice(0, 6));
    const page = search(node()).find("order", {}, { limit: 1 }).page({ query: "length" });
    assert.deepEqual((await time.settled(page.then())).items, [{ key: keys[0], result: 1_000 }]);
  });

  it("read each key once for a new index, and none for lists and reports", async () => {
    const { time, node, each, assertCold, readCount } = await started(["a"]);
    await each(keys, (order) => order.write(1_000));
    const before = readCount();
    assert.deepEqual(await time.settled(collect(search(node()).keys("order"))), keys);
    await time.settled(node().reload({ other: release().order }));
    assert.deepEqual(undefinedFunctionsOf(node().parts), [{ name: "order", entities: 12 }]);
    assert.equal(readCount(), before);
    await time.settled(node().reload(release({ isIndexed: true })));
    assert.equal(await time.settled(indexedCount(node())), 12);
    assert.equal(readCount(), before + 12);
    assertCold();
  });

  it("index few large keys in one slice", async () => {
    const { node, each, readCount } = await started(["a"], release({ isIndexed: true }));
    await each(keys, (order) => order.write(300_000));
    const { registry, partitions } = node().parts;
    const [, replica] = [...partitions.held()].find(([, { entityCount }]) => entityCount > 1)!;
    const target = {
      partition: 0,
      expiring: new SortedList<PartitionIndex>(),
      excerpts: {
        *of() {
          yield undefined;
        },
        save: () => undefined,
      },
      code: { registered: registry.find("order"), defersChanges: false, twin: undefined },
      standby: { round: 0, vouchedFor: () => allVouched },
      checked: { take: () => undefined },
      stored: () => ({}),
      store: () => undefined,
    };
    const before = readCount();
    new PartitionIndex(replica, target).update(0, 512);
    assert.equal(readCount(), before + 1);
  });
});

describe("a backup of cold keys", () => {
  it("is taken after a failover, and restores their state and tasks", async () => {
    const source = await started(["a", "b", "c"]);
    await source.each(keys, (order) => order.write(1_000));
    await source.each(keys.slice(6), (order) => order.start("wait"));
    await source.failOver();
    const entries = await source.read(await source.time.settled(source.node().backups.takeCut()));
    source.assertCold();

    const { time, node, each, taskCounts, assertCold } = await started(["a"]);
    for (const entry of entries)
      await time.settled(node().restoreKey(entry, { step: "reserve", backup: "b" }));
    for (const entry of entries.filter((one) => isActive(lineOf(one))))
      await time.settled(node().restoreKey(entry, { step: "fill", backup: "b" }));
    await time.sleep(10_000);
    assertCold();
    assert.equal((await taskCounts()).waiting, 6);
    assert.deepEqual(new Set(await each(keys, (order) => order.length())), new Set([1_000]));
  });

  it("stays readable while its partitions move away and the log is cleaned", async (t) => {
    const { segmentBytes } = logSizes;
    t.after(() => Object.assign(logSizes, { segmentBytes }));
    Object.assign(logSizes, { segmentBytes: 16_384 });
    const { cluster, time, node, each, read } = await started(["a"]);
    await each(keys, (order) => order.write(1_000));
    const expected = await read(await time.settled(node().backups.takeCut()));
    const cut = await time.settled(node().backups.takeCut());
    for (const id of ["b", "c", "d", "e"]) cluster.start(id, { join: ["a"] });
    for (let round = 0; round < 10; round++) {
      node().backups.keepCut(cut.id);
      await each(keys.slice(6), (order) => order.write(20_000 + round));
      await time.sleep(20_000);
    }
    assert.ok(cut.holders.some((_, at) => !node().parts.partitions.isOwner(at)));
    assert.deepEqual((await read(cut)).map(lineOf), expected.map(lineOf));
  });
});

it("sleeping tasks keep only as many keys awake as the heap has room for", async () => {
  const functions = release();
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.life("a").node!;
  Object.assign(node.parts.foundation.platform, { heapBytesMax: 32 * 250_000 });
  for (const key of keys) {
    const order = node.get<typeof functions.order>("order", key);
    await time.settled(Promise.all([order.write(100_000), order.start("sleep")]));
  }
  await time.sleep(3_000);
  const entities = [...node.parts.partitions.replica(0)!.awakeEntities()];
  assert.equal(entities.filter(({ mayBePacked }) => !mayBePacked).length, 2);
});
