/** Starting from a log with cold keys, with and without the option, and with little memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import type { Copy } from "../../../src/replication/copy/copy.ts";
import { Replay } from "../../../src/replication/copy/replay.ts";
import { NodeDisk } from "../../../src/runtime/disk/node-disk.ts";
import { Entity } from "../../../src/state/entity.ts";
import { DiskLog } from "../../../src/storage/disk-log.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const cart = defineFunction({
  acks: "durable",
  state: { lines: crdt.map<string>() },
  handlers: {
    put(ctx, sku: string) {
      ctx.state.lines.set(sku, note);
    },
    fill: (ctx, [sku, length]: [string, number]) => ctx.state.lines.set(sku, "n".repeat(length)),
  },
  queries: { length: ({ state }, sku: string) => state.lines.get(sku)?.length ?? 0 },
});
const functions = { cart };
const keys = Array.from({ length: 40 }, (_, index) => `c${index}`);
const note = "n".repeat(2_000);
/** The keys take several times this much, so that the log is applied in many batches. */
const heapBytesMax = 64_000;

/** Writes each cart `rounds` times in each life of a lone node, which ends with a power cut. */
async function written(coldKeys: boolean, rounds = 3, lives = 1) {
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    coldKeys,
    buggify: { evictAlways: coldKeys },
  });
  const { time } = cluster;
  for (let life = 0; life < lives; life++) {
    cluster.start("a", { join: [] });
    await time.sleep(3_000);
    const client = await time.settled(cluster.connect<typeof functions>(["a"]));
    for (let round = life * rounds; round < (life + 1) * rounds; round++)
      await time.settled(Promise.all(keys.map((key) => client.get("cart", key).put(`s${round}`))));
    await time.sleep(3_000);
    await time.settled(client.close());
    cluster.powerOff("a");
  }
  return async (options: { coldKeys: boolean; usedShare?: number; heapBytes?: number }) => {
    const platform = Object.assign(time.node("a"), {
      heapBytesMax: options.heapBytes ?? heapBytesMax,
    });
    platform.memory.used = options.usedShare ?? 0;
    const folder = new VirtualFolder(cluster.disks.get("a")!, platform);
    const disk = await time.settled(NodeDisk.open({ folder, platform, ...options }));
    await time.settled(disk.close());
    return { disk, copy: disk.restored.get(0)!.copy! };
  };
}

function assertComplete(copy: Copy<Entity>, rounds = 3): void {
  for (const key of keys)
    assert.ok(copy.keys.loadBriefly(`cart/${key}`)!.stateBytes > rounds * note.length);
}

test("a start neither reads nor decodes cold keys", async (t) => {
  const open = await written(true);
  const decode = t.mock.method(Entity, "decode");
  const { disk, copy } = await open({ coldKeys: true });
  assert.deepEqual([disk.coldReadCount, decode.mock.callCount()], [0, 0]);
  assert.ok(keys.every((key) => copy.keys.isCold(`cart/${key}`)));
  assertComplete(copy);
});

test("a start restores the same keys wherever its second pass begins, and may need none", async (t) => {
  const open = await written(true, 1, 3);
  const digest = (await open({ coldKeys: false })).copy.digest();
  const reread = t.mock.method(DiskLog.prototype, "reread");
  for (let heapBytes = heapBytesMax; heapBytes < 1e7; heapBytes *= 1.3) {
    const { copy } = await open({ coldKeys: true, heapBytes });
    assert.equal(copy.digest(), digest);
    assertComplete(copy);
  }
  const starts = new Set(reread.mock.calls.map((call) => call.arguments[0].from));
  assert.ok(starts.size > 8 && starts.has(Infinity), [...starts].join());
});

test("without the option, a start loads the cold keys or says that they do not fit", async () => {
  const open = await written(true);
  await assert.rejects(open({ coldKeys: false, usedShare: 0.95 }), {
    code: "failed_precondition",
    message: /more keys than fit in memory.*--cold-keys/,
  });
  const loaded = await open({ coldKeys: false });
  const cold = await open({ coldKeys: true, usedShare: 0.95 });
  assert.equal(loaded.copy.keys.memory.coldKeys, 0);
  assert.equal(loaded.copy.digest(), cold.copy.digest());
  assertComplete(loaded.copy);
});

test("a start packs the keys that it had to decode as it goes", async (t) => {
  // With this many commits, a key's changes cannot all stay undecoded.
  const rounds = 20;
  const open = await written(false, rounds);
  const awakeBytes: number[] = [];
  t.mock.method(Replay.prototype, "end", function (this: Replay<Entity>) {
    awakeBytes.push(this.copy!.keys.memory.awakeBytes);
  });
  const { copy } = await open({ coldKeys: true });
  assert.ok(awakeBytes[0]! < (keys.length * rounds * note.length) / 4, `${awakeBytes[0]} bytes`);
  assertComplete(copy, rounds);
});

test("a change of any size on a cold key's old image is read after a restart", async () => {
  const options = { functions, seed: 1, partitionCount: 1, hasDisks: true, coldKeys: true };
  const lengths = [10, 900, 1_100, 1_900, 2_100, 3_000];
  for (const length of lengths) {
    const cluster = await SimulatedCluster.create({ ...options, buggify: { evictAlways: true } });
    const { time } = cluster;
    const start = async () => {
      cluster.start("a", { join: [] });
      await time.sleep(3_000);
      return time.settled(cluster.connect<typeof functions>(["a"]));
    };
    const before = (await start()).get("cart", "c");
    await time.settled(before.fill(["large", 40_000]));
    await time.sleep(3_000);
    await time.settled(before.fill(["small", length]));
    await time.sleep(1_000);
    cluster.powerOff("a");
    assert.equal(await time.settled((await start()).get("cart", "c").length("small")), length);
  }
});
