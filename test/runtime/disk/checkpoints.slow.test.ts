/** What a start has to rebuild of ordinary keys, and what a node writes to spare it that. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { KeyStore } from "../../../src/replication/keys/key-store.ts";
import { NodeDisk } from "../../../src/runtime/disk/node-disk.ts";
import { Entity } from "../../../src/state/entity.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const order = defineFunction({
  acks: "durable",
  state: { note: crdt.register(""), status: crdt.register("") },
  handlers: {
    async place(ctx, noteLength: number) {
      await ctx.claim("number", `number of ${ctx.key}`);
      ctx.state.note.set("n".repeat(noteLength));
    },
    mark: (ctx, status: string) => ctx.state.status.set(status),
  },
});
const functions = { order };
const keys = Array.from({ length: 60 }, (_, index) => `o${index}`);
const noWork = { decoded: 0, applied: 0, stacked: 0 };

async function shop(options: { coldKeys?: boolean; packsEarly?: boolean } = {}) {
  const { coldKeys = false, packsEarly = false } = options;
  const settings = { functions, seed: 1, partitionCount: 2, hasDisks: true, coldKeys };
  const cluster = await SimulatedCluster.create({ ...settings, buggify: { packsEarly } });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  const mark = (some: readonly string[], status: string) =>
    time.settled(Promise.all(some.map((key) => client.get("order", key).mark(status))));
  return {
    cluster,
    time,
    mark,
    /** Gives each order two commits, and its claim three. */
    async fill(noteLength = 600) {
      await time.settled(
        Promise.all(keys.map((key) => client.get("order", key).place(noteLength))),
      );
      await mark(keys, "paid");
      await time.sleep(7_000);
    },
    leave: (id = "a") => time.settled(cluster.leave(id)),
    /** Reads a node's folder as a start does, and counts what that does to keys. */
    async open(t: TestContext, { id = "a", usedShare = 0, heapBytesMax = 1e9 } = {}) {
      const platform = Object.assign(time.node(id), { heapBytesMax });
      platform.memory.used = usedShare;
      const folder = new VirtualFolder(cluster.disks.get(id)!, platform);
      const spies = [
        t.mock.method(Entity, "decode"),
        t.mock.method(Entity.prototype, "apply"),
        t.mock.method(KeyStore.prototype, "stack"),
      ];
      const disk = await time.settled(NodeDisk.open({ folder, platform, coldKeys }));
      await time.settled(disk.close());
      const copies = [...disk.restored.values()].map(({ copy }) => copy!);
      for (const copy of copies) copy.store.loadCatalog().check();
      const [decoded, applied, stacked] = spies.map(({ mock }) => mock.callCount());
      for (const { mock } of spies) mock.restore();
      const keyCount = copies.reduce((sum, copy) => sum + copy.keys.size, 0);
      assert.equal(keyCount, 2 * keys.length);
      return { decoded, applied, stacked };
    },
  };
}

for (const coldKeys of [false, true]) {
  test(`after a stop, a start rebuilds no key${coldKeys ? ", also with cold keys" : ""}`, async (t) => {
    const node = await shop({ coldKeys });
    await node.fill();
    await node.leave();
    assert.deepEqual(await node.open(t), noWork);
  });
}

test("after a crash, a start rebuilds no key that was packed, although the node was never idle", async (t) => {
  const node = await shop({ packsEarly: true });
  await node.fill();
  for (let round = 0; round < 120; round++) {
    await node.mark(["o0"], String(round));
    await node.time.sleep(500);
  }
  node.cluster.powerOff("a");
  const { decoded, applied } = await node.open(t);
  assert.ok(decoded! <= 1 && applied! <= 120, `${decoded} images and ${applied} commits`);
});

test("keys that one start had to rebuild are not rebuilt by the next, even after a crash", async (t) => {
  const node = await shop();
  await node.fill();
  node.cluster.powerOff("a");
  node.cluster.start("a", { join: [] });
  await node.time.sleep(30_000);
  node.cluster.powerOff("a");
  assert.deepEqual(await node.open(t), noWork);
});

test("a start rebuilds no key that arrived as a copy", async (t) => {
  const node = await shop();
  await node.fill();
  node.cluster.start("b", { join: ["a"] });
  await node.time.sleep(10_000);
  node.cluster.powerOff("b");
  assert.deepEqual(await node.open(t, { id: "b" }), noWork);
});

test("a few changed keys cause no image, neither on an idle node nor at its stop", async (t) => {
  const node = await shop({ packsEarly: true });
  await node.fill();
  await node.time.sleep(60_000);
  const images = t.mock.method(Copy.prototype, "lazyImage");
  await node.mark(keys.slice(0, 20), "sent");
  await node.time.sleep(60_000);
  await node.leave();
  assert.equal(images.mock.callCount(), 0);
});

test("a busy node writes no more images than changes", async (t) => {
  const node = await shop({ packsEarly: true });
  await node.fill(4_000);
  await node.time.sleep(60_000);
  const images = t.mock.method(Copy.prototype, "lazyImage");
  // Each round changes half of all keys, but logs only a small part of their size.
  for (let round = 0; round < 8; round++) {
    await node.mark(keys, String(round));
    for (let count = 0; count < 20; count++) {
      await node.time.sleep(2_000);
      for (const status of "abc") await node.mark(["o0"], status);
    }
  }
  assert.ok(images.mock.callCount() <= 4, `${images.mock.callCount()} images`);
});

test("a node that had all its keys in memory starts again, however full it is", async (t) => {
  const node = await shop();
  await node.fill();
  await node.leave();
  assert.deepEqual(await node.open(t, { usedShare: 0.95, heapBytesMax: 64_000 }), noWork);
});
