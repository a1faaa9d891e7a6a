/** Cold keys while the log is cleaned, and on disks that are full, fail or are damaged. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { blankSummary } from "../../../src/model/entity-summary.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { Entity } from "../../../src/state/entity.ts";
import { logSizes } from "../../../src/storage/disk-log.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { damage, filesIn } from "./stored-files.ts";
import { changeLimits } from "../../../src/replication/keys/changed-image.ts";
import { lowerLimits } from "../../features/bucket/lower-limits.ts";

const keyBytes = 50_000;
const file = defineFunction({
  // Its keys change while the disk is full.
  acks: "majority",
  state: { text: crdt.register(""), note: crdt.register(""), version: crdt.counter() },
  handlers: {
    put: (ctx) => ctx.state.text.set(`text of ${ctx.key}.`.padEnd(keyBytes)),
    note: (ctx, text: string) => ctx.state.note.set(text),
    touch: (ctx) => ctx.state.version.add(1),
  },
  queries: {
    noted: (ctx) => ctx.state.note.value,
    read: (ctx) => `${ctx.state.text.value.trimEnd()}${ctx.state.version.value}`,
  },
});
const keys = Array.from({ length: 60 }, (_, at) => `k${at}`);
const dataBytes = keys.length * keyBytes;

/** Starts nodes with one partition and small segments, which evict every key at once. */
async function filled(t: TestContext, ids = ["a"]) {
  const sizes = { ...logSizes };
  Object.assign(logSizes, { segmentBytes: 128 * 1024, groupBytes: 64 * 1024 });
  t.after(() => Object.assign(logSizes, sizes));
  const cluster = await SimulatedCluster.create({
    functions: { file },
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    coldKeys: true,
    buggify: { evictAlways: true },
  });
  const { time } = cluster;
  const start = async (id: string) => {
    cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await time.sleep(5_000);
  };
  const parts = (id = "a") => cluster.life(id).node!.parts;
  const get = (key: string, id = "a") => cluster.life(id).node!.get<typeof file>("file", key);
  for (const id of ids) await start(id);
  await time.settled(Promise.all(keys.map((key) => get(key).put())));
  await time.sleep(3_000);
  return {
    cluster,
    time,
    start,
    parts,
    get,
    disk: cluster.disks.get("a")!,
    coldCount: () => parts().partitions.replica(0)!.memory.coldKeys,
    touchAll: () => time.settled(Promise.all(keys.map((key) => get(key).touch()))),
    checkAll: async (version: number, id = "a") => {
      assert.deepEqual(
        await time.settled(Promise.all(keys.map((key) => get(key, id).read()))),
        keys.map((key) => `text of ${key}.${version}`),
      );
      assert.equal(parts(id).foundation.defects.count, 0);
    },
  };
}

test("cleaning moves cold keys to new segments without decoding them", async (t) => {
  const { time, parts, disk, coldCount, checkAll } = await filled(t);
  const old = filesIn(disk.root);
  const decode = t.mock.method(Entity, "decode");
  parts().partitions.writeImage(0);
  parts().foundation.disk!.note({});
  await time.sleep(1_000);
  assert.ok(filesIn(disk.root).filter((each) => old.includes(each)).length <= 1);
  assert.deepEqual([decode.mock.callCount(), coldCount()], [0, keys.length]);
  await checkAll(0);
  assert.ok(decode.mock.callCount() >= keys.length);
});

test("no segment is deleted while an image may still read from it", async (t) => {
  const { time, parts, disk } = await filled(t);
  const old = filesIn(disk.root);
  const oldCount = () => filesIn(disk.root).filter((each) => old.includes(each)).length;
  let oldCountAtEnd = 0;
  function* entities() {
    const image = new Uint8Array(4 * keyBytes);
    for (const name of keys) yield { name, image, summary: blankSummary };
    oldCountAtEnd = oldCount();
  }
  const copy = new Copy(Entity, "genesis", { number: 1, process: "a#1" }, "a#1");
  const longer = { ...copy.lazyImage(undefined), entities: entities() };
  parts().foundation.disk!.journalOf(1).writeLazily!(longer, false);
  parts().partitions.writeImage(0);
  parts().foundation.disk!.note({});
  await time.sleep(5_000);
  assert.equal(oldCountAtEnd, old.length);
  assert.ok(oldCount() <= 1);
});

test("keys may be read, changed and evicted while images overtake each other", async (t) => {
  const { cluster, time, start, parts, touchAll, checkAll } = await filled(t);
  for (const [round, pauseMs] of [0, 30, 90].entries()) {
    parts().partitions.writeImage(0);
    parts().foundation.disk!.note({});
    await checkAll(round);
    await time.sleep(pauseMs);
    parts().partitions.writeImage(0);
    await touchAll();
    await time.sleep(1_000);
  }
  await checkAll(3);
  parts().partitions.writeImage(0);
  await time.sleep(20);
  cluster.powerOff("a");
  await start("a");
  await checkAll(3);
});

test("reading cold keys writes nothing, and rewriting them keeps the log bounded", async (t) => {
  lowerLimits(t, changeLimits, { bytesMax: 0 });
  const { time, parts, disk, coldCount, touchAll, checkAll } = await filled(t);
  const written = () => parts().foundation.disk!.figures.syncedBytes;
  const before = written();
  await checkAll(0);
  await time.sleep(2_000);
  assert.equal(coldCount(), keys.length);
  assert.ok(written() - before < keyBytes);
  const rounds = 10;
  for (let round = 0; round < rounds; round++) {
    await touchAll();
    await time.sleep(1_000);
    assert.ok(disk.root.byteCount < 4.5 * dataBytes, `the log has ${disk.root.byteCount} bytes`);
  }
  const amplification = (written() - before) / (rounds * dataBytes);
  assert.ok(amplification > 1 && amplification < 2, `each byte was written ${amplification} times`);
});

test("small changes write no images, and survive a failed disk and a power cut", async (t) => {
  const { cluster, time, start, parts, disk, coldCount, touchAll, checkAll } = await filled(t);
  const written = () => parts().foundation.disk!.figures.syncedBytes;
  const before = written();
  await touchAll();
  await time.sleep(1_000);
  assert.ok(written() - before < keyBytes, `${written() - before} bytes`);
  disk.problem = "ENOSPC";
  await touchAll();
  await time.sleep(1_000);
  assert.equal(coldCount(), keys.length);
  disk.problem = undefined;
  await time.sleep(10_000);
  assert.equal(disk.root.find("log-1"), undefined);
  await touchAll();
  await time.sleep(1_000);
  cluster.powerOff("a");
  await start("a");
  await checkAll(3);
});

test("on a full disk, cold keys stay readable, and changed keys stay in memory until there is room", async (t) => {
  lowerLimits(t, changeLimits, { bytesMax: 0 });
  const { cluster, time, start, parts, disk, coldCount, touchAll, checkAll } = await filled(t);
  // The changes fit, but not their evictions.
  disk.bytesMax = disk.root.byteCount + dataBytes / 2;
  await touchAll();
  await time.sleep(20_000);
  assert.match(parts().foundation.disk!.failure!.message, /the disk is full/);
  assert.ok(coldCount() > 0 && coldCount() < keys.length, `${coldCount()} keys are cold`);
  assert.equal(parts().partitions.replica(0)!.memory.evictingBytes, 0);
  await checkAll(1);

  disk.bytesMax = Infinity;
  await time.sleep(20_000);
  assert.deepEqual([disk.root.find("log-1"), coldCount()], [undefined, keys.length]);
  await checkAll(1);
  cluster.powerOff("a");
  disk.bytesMax = disk.root.byteCount;
  await start("a");
  await checkAll(1);
});

test("cold keys keep their places if an image fails, and so does the next log", async (t) => {
  const { time, parts, disk, checkAll } = await filled(t);
  parts().partitions.writeImage(0);
  await time.sleep(20);
  disk.failsNextSync = true;
  for (let ms = 0; (disk.root.find("log-2.part")?.byteCount ?? 0) < dataBytes / 2; ms += 2) {
    assert.ok(ms < 10_000, "no new log is written");
    await time.sleep(2);
  }
  disk.failsNextSync = true;
  await time.sleep(1_000);
  assert.ok(parts().foundation.disk!.failure);
  await checkAll(0);
  await time.sleep(10_000);
  assert.equal(disk.root.find("log-1"), undefined);
  await checkAll(0);
});

test("a primary that cannot read a key stops, and another copy answers the call", async (t) => {
  const ids = ["a", "b", "c"];
  const { cluster, time, parts, get, checkAll } = await filled(t, ids);
  const primary = ids.find((id) => parts(id).partitions.ledCount === 1)!;
  const other = ids.find((id) => id !== primary)!;
  damage(cluster.disks.get(primary)!.root, "k7");
  const read = get("k7", other).with({ timeoutMs: 30_000 }).read();
  assert.equal(await time.settled(read), "text of k7.0");
  assert.match(cluster.life(primary).problem!.message, /log-1\/\d+\.segment.*damaged/);
  assert.equal(parts(primary).foundation.defects.count, 0);
  await checkAll(0, other);
});

test("cleaning that meets a damaged key stops the node, and deletes nothing", async (t) => {
  const { cluster, time, parts, disk } = await filled(t);
  const old = filesIn(disk.root);
  damage(disk.root, "k40");
  parts().partitions.writeImage(0);
  parts().foundation.disk!.note({});
  await time.sleep(1_000);
  assert.equal(disk.holder, undefined);
  assert.match(cluster.life("a").node!.failure!.message, /\.segment.*damaged/);
  assert.ok(old.every((each) => filesIn(disk.root).includes(each)));
});

test("a start reads only those large commits again that no image has replaced", async (t) => {
  const { cluster, time, start, parts, get, checkAll } = await filled(t);
  await time.settled(get("k0").note("kept".repeat(1_000)));
  await time.sleep(1_000);
  cluster.powerOff("a");
  await start("a");
  assert.ok(parts().foundation.disk!.cold!.readBytes < dataBytes / 4);
  parts().partitions.writeImage(0);
  parts().foundation.disk!.note({});
  await time.sleep(1_000);
  assert.equal(await time.settled(get("k0").noted()), "kept".repeat(1_000));
  await checkAll(0);
});
