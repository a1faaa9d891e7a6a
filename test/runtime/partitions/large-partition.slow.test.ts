/** A partition that is many slices large, and never idle. Work is counted, not timed. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { KeyList } from "../../../src/features/search/query/key-list.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { KeyStore } from "../../../src/replication/keys/key-store.ts";
import { RecordReader } from "../../../src/replication/keys/record-reader.ts";
import { limits } from "../../../src/replication/timing.ts";
import { Entity } from "../../../src/state/entity.ts";
import { DiskLog } from "../../../src/storage/disk-log.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { countPerTurn } from "../../support/count-per-turn.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add: (ctx): void => ctx.state.count.add(1),
    remove: (ctx): void => ctx.delete(),
    addLater: (ctx, ms: number): void => void ctx.schedule("add", { inMs: ms }),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

async function open(t: TestContext, ids: readonly string[], keyCount: number, hasDisks = false) {
  const cluster = await SimulatedCluster.create({
    functions: { tally },
    seed: 1,
    partitionCount: 1,
    verifyFrames: false,
    hasDisks,
    link: { delayMs: () => 20, bytesPerMs: 1_000_000 },
    buggify: { sliceKeys: 8, tombstoneMs: 120_000 },
  });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: ids, createWith: ids.length });
  await time.sleep(10_000);
  const replica = (id: string) => cluster.life(id).node!.parts.partitions.replica(0)!;
  const get = (at: number) => cluster.running()[0]!.get<typeof tally>("tally", String(at));
  const each = <T>(call: (handle: ReturnType<typeof get>, at: number) => Promise<T>) =>
    time.settled(Promise.all(Array.from({ length: keyCount }, (_, at) => call(get(at), at))));
  await each((key) => key.add());
  t.after(() =>
    assert.ok(cluster.running().every(({ parts }) => parts.foundation.defects.count === 0)),
  );
  /** Writes more often than a round trip takes, so that some commit is always on its way. */
  async function keepBusy(ms: number): Promise<void> {
    for (let at = 0; at < ms / 25; at++) {
      void get(1 + (at % (keyCount - 1))).add();
      await time.sleep(25);
    }
  }
  return { cluster, time, replica, each, keepBusy };
}

test("a node joins the owners of a partition that is always busy", async (t) => {
  const { cluster, replica, keepBusy } = await open(t, ["a"], 100);
  cluster.start("b", { join: ["a"] });
  await keepBusy(8_000);
  assert.equal(replica("a").owners!.processes.length, 2);
  assert.ok(replica("a").isReplicated(2));
});

test("the copies of a partition that is always busy are compared, and only a wrong one is replaced", async (t) => {
  const ids = ["a", "b", "c"];
  const { replica, keepBusy, time } = await open(t, ids, 100);
  // Otherwise a shipment of images would repair the key.
  await time.sleep(20_000);
  const [wrong, right] = ids.map(replica).filter(({ role }) => role === "follower");
  const adoptions = t.mock.method(KeyStore.prototype, "handOver");
  const entity = wrong!.committedEntity("tally/0")!;
  Object.defineProperties(entity, { digest: { value: 1 }, mayBePacked: { value: false } });
  await keepBusy(20_000);
  assert.equal(wrong!.glance("tally/0")!.digest, right!.glance("tally/0")!.digest);
  assert.equal(adoptions.mock.callCount(), 1);
});

test("a large image is encoded and stored piece by piece", async (t) => {
  const keyCount = 3_000;
  const { cluster, time, replica } = await open(t, ["a"], keyCount);
  const spies = [
    t.mock.method(RecordReader.prototype, "image"),
    t.mock.method(KeyStore.prototype, "put"),
  ];
  const work = (): number => spies.reduce((sum, { mock }) => sum + mock.callCount(), 0);
  let most = 0;
  for (const name of ["image", "install"] as const) {
    const original = Reflect.get(Copy.prototype, name) as (...given: unknown[]) => never;
    t.mock.method(Copy.prototype, name, function (this: Copy, ...given: unknown[]) {
      const before = work();
      const result: unknown = original.apply(this, given);
      most = Math.max(most, work() - before);
      return result;
    });
  }
  cluster.start("b", { join: ["a"] });
  await time.sleep(5_000);
  replica("b").checkKeys();
  assert.equal(replica("b").digest, replica("a").digest);
  assert.ok(work() >= 2 * keyCount && most <= 8, `${most} of ${work()} keys in one step`);
});

test("a follower that has missed many changes gets a full image, and one that has missed few a partial one", async (t) => {
  const ids = ["a", "b", "c"];
  const { cluster, time, replica, each } = await open(t, ids, 200);
  const id = ids.findLast((other) => replica(other).role === "follower")!;
  const installs = t.mock.method(Copy.prototype, "install");
  async function arePartialAfter(changedCount: number): Promise<boolean[]> {
    installs.mock.resetCalls();
    cluster.network.split(
      [id],
      ids.filter((other) => other !== id),
    );
    await time.sleep(3_000);
    await each(async (key, at) => (at < changedCount ? key.add() : undefined));
    cluster.network.heal();
    await time.sleep(20_000);
    assert.equal(new Set(ids.map((other) => replica(other).digest)).size, 1);
    const images = installs.mock.calls.map(({ arguments: [image] }) => image);
    return images.filter(({ entities }) => entities.length > 0).map(({ from }) => !!from);
  }
  assert.deepEqual(await arePartialAfter(40), [true]);
  assert.deepEqual(await arePartialAfter(200), [false]);
});

test("the log's cleaning writes small parts, and a start reads them in slices", async (t) => {
  const keyCount = 2 * limits.sliceKeys + 500;
  const { cluster, time, replica } = await open(t, ["a"], keyCount, true);
  const { digest } = replica("a");
  const appends = t.mock.method(DiskLog.prototype, "append");
  cluster.life("a").node!.parts.partitions.writeImage(0);
  await time.sleep(5_000);
  assert.ok(appends.mock.callCount() > keyCount / 1_000);
  cluster.powerOff("a");
  const { timers } = cluster.start("a", { join: [] }).platform;
  const counts = [
    countPerTurn(t, timers, KeyStore.prototype, "put"),
    countPerTurn(t, timers, Entity, "decode"),
  ];
  await time.sleep(10_000);
  for (const { all, most } of counts)
    assert.ok(all >= keyCount && most <= limits.sliceKeys, `${most} of ${all} keys in one step`);
  assert.equal(replica("a").digest, digest);
});

test("many deleted keys are removed a slice at a time, without waiting for the next round", async (t) => {
  const keyCount = 21_000;
  const { time, replica, each } = await open(t, ["a"], keyCount);
  await each((key) => key.remove());
  while (replica("a").entityCount === keyCount) await time.sleep(100);
  assert.equal(replica("a").entityCount, keyCount - limits.sliceKeys);
  await time.sleep(500);
  assert.equal(replica("a").entityCount, keyCount - 2 * limits.sliceKeys);
});

test("the doctor warns of a partition near the tested size, and finds the cluster healthy", async (t) => {
  const { cluster, time, replica } = await open(t, ["a", "b", "c"], 2);
  async function warningsAt(keyCount: number) {
    Object.defineProperty(replica("b"), "entityCount", { value: keyCount, configurable: true });
    const { healthy, findings } = await time.settled(doctorOf(cluster.life("a").node!, anybody));
    assert.ok(healthy);
    return findings.filter(({ isWarning }) => isWarning).map(({ what }) => what);
  }
  assert.deepEqual(await warningsAt(799_999), []);
  assert.deepEqual(await warningsAt(800_000), [
    "partition 0 holds 800,000 keys, and partitions are tested up to 1,000,000 keys",
  ]);
});

test("the keys of a large partition are listed in steps, with the changes in between", () => {
  const names = Array.from({ length: 10_000 }, (_, at) => `tally/${at}`);
  const present = new Set(names);
  const list = new KeyList("tally", names, (name) => (present.has(name) ? Infinity : 0));
  for (let step = 0; !list.advance(); step++) {
    for (const name of [`tally/${step}`, `tally/${9_999 - step}`, `tally/new ${step}`]) {
      if (!present.delete(name)) present.add(name);
      list.changed(name);
    }
  }
  assert.ok(present.has("tally/new 2"));
  const { items } = list.page({ prefix: "", after: "" } as never, Infinity, 0);
  assert.deepEqual(
    items.map((key) => `tally/${key}`),
    [...present].sort(),
  );
});

test("a takeover in slices finds the timer of every key, awake or packed", async (t) => {
  const ids = ["a", "b", "c"];
  const { cluster, time, replica, each } = await open(t, ids, 200);
  await each((key, at) => key.addLater(at % 2 === 0 ? 8_000 : 150_000));
  await time.sleep(100);
  const primary = ids.find((id) => replica(id).role === "primary")!;
  const others = ids.filter((id) => id !== primary).map(replica);
  cluster.crash(primary);
  // The keys change their form between the slices.
  for (let step = 0; step < 3_000; step++) {
    for (const copy of others) {
      copy.putBack(`tally/${(step * 7) % 200}`, () => false);
      copy.committedEntity(`tally/${(step * 11) % 200}`);
    }
    await time.sleep(1);
  }
  await time.sleep(150_000);
  assert.deepEqual(new Set(await each((key) => key.count())), new Set([2]));
});
