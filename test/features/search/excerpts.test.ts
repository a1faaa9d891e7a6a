/** Indexes that are built from excerpts: they read no cold key, and are right whatever has changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { searcherOf } from "../../../src/client/searcher.ts";
import { crdt, defineFunction, words, type View } from "../../../src/entry/main.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import type { Buggify } from "../../../src/runtime/buggify.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const keys = Array.from({ length: 10 }, (_, at) => `k${at}`);
const shape = {
  cents: crdt.register(0),
  tags: crdt.set<string>(),
  note: crdt.register(""),
  rows: crdt.table<number>(),
  text: crdt.text(),
};
type Read = (state: View<typeof shape>) => number;

async function filled(ids = ["a"], buggify: Buggify = {}) {
  // The text of the index never changes, only the helper that it calls.
  const helpers: { read: Read } = { read: ({ cents }) => cents.value };
  const release = (version: number) =>
    defineFunction({
      state: shape,
      acks: "durable",
      version,
      migrate: ({ cents }) => cents.set(100),
      index: {
        value: (state) => helpers.read(state),
        tags: words(({ tags }) => [...tags.values()]),
      },
      handlers: {
        fill({ state }) {
          state.cents.set(1);
          state.tags.add("new");
          state.note.set("x".repeat(2_000));
          state.rows.set(1, 1);
          state.text.insert(0, "abc");
        },
        price: ({ state }, cents: number) => state.cents.set(cents),
        tag({ state }, tag: string) {
          state.tags.clear();
          state.tags.add(tag);
        },
        expire: (ctx) => ctx.expireIn(600_000),
        remove: (ctx) => ctx.delete(),
      },
    });
  const functions = { order: release(2) };
  const options = {
    functions,
    seed: 1,
    partitionCount: 4,
    verifyFrames: false,
    hasDisks: true,
    coldKeys: true,
    buggify: { evictAlways: true, ...buggify },
  };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(45_000);
  const node = () => cluster.running()[0]!;
  const order = (key: string) => node().get<typeof functions.order>("order", key);
  await time.settled(Promise.all(keys.map((key) => order(key).fill())));
  await time.sleep(200_000);
  const readCount = () =>
    cluster.running().reduce((sum, { parts }) => sum + parts.foundation.disk!.coldReadCount, 0);
  function total(typed = "") {
    const searcher = searcherOf<typeof functions>(node().reader);
    const where = { tags: { words: typed } };
    return time.settled(searcher.total("order", { where, sum: "value" }).then(({ sum }) => sum));
  }
  async function restart(version = 2) {
    cluster.crash("a");
    functions.order = release(version);
    cluster.start("a", { join: [] });
    await time.sleep(3_000);
  }
  return { cluster, options, time, node, helpers, order, total, readCount, restart };
}

test("the first search after a start reads no cold key, and runs the new code", async () => {
  const { helpers, total, readCount, restart } = await filled();
  helpers.read = ({ cents, tags }) => 2 * cents.value + tags.size;
  await restart();
  assert.deepEqual([await total("NE"), await total("old"), readCount()], [30, 0, 0]);
});

test("an index that reaches beyond the excerpt gets the whole key", async () => {
  const { helpers, total, restart } = await filled();
  const catching: Read = (state) => {
    try {
      return state.note.value.length;
    } catch {
      return -1;
    }
  };
  const cases: [Read, number][] = [
    [({ rows }) => rows.size, 1],
    [({ text }) => text.length, 3],
    [(state) => ({ ...state }).note.value.length, 2_000],
    [(state) => Math.floor(JSON.stringify(state).length / 1_000), 2],
    [catching, 2_000],
  ];
  for (const [read, value] of cases) {
    helpers.read = read;
    await restart();
    assert.equal(await total(), value * keys.length);
  }
});

test("keys that need migrating are indexed as migrated", async () => {
  const { total, restart } = await filled();
  await restart(3);
  assert.equal(await total(), 1_000);
});

test("excerpts that a crash has left outdated are ignored, and then replaced", async () => {
  const { time, order, total, readCount, restart } = await filled();
  await time.settled(Promise.all([order("k0").price(5), order("k1").remove()]));
  await time.sleep(3_000);
  await restart();
  assert.equal(await total(), 13);
  await time.sleep(200_000);
  await restart();
  assert.deepEqual([await total(), readCount()], [13, 0]);
});

test("a key that was indexed from its excerpt still expires", async () => {
  const { time, order, total, restart } = await filled();
  await time.settled(order("k0").expire());
  await time.sleep(60_000);
  await restart();
  assert.equal(await total(), 10);
  await time.sleep(600_000);
  assert.equal(await total(), 9);
});

test("changing a cold key of an indexed function reads it only once", async () => {
  const { time, order, total, readCount } = await filled();
  const before = readCount();
  await time.settled(order("k0").price(5));
  await time.sleep(200);
  assert.deepEqual([await total(), readCount() - before], [14, 1]);
});

test("a new primary builds its index without reading cold keys", async (t) => {
  const { cluster, time, total, readCount } = await filled(["a", "b", "c"]);
  cluster.crash("a");
  // Compacting the log reads cold keys too.
  for (const { parts } of cluster.running())
    t.mock.method(parts.partitions, "writeImage", () => undefined);
  const before = readCount();
  await time.sleep(15_000);
  assert.deepEqual([await total(), readCount() - before], [10, 0]);
});

test("deleted, expired and overwritten values leave the excerpts when their partition's log is compacted", async () => {
  const { cluster, options, time, node, order, total, readCount, restart } = await filled();
  const secrets = ["k0", "k1", "k2", "k3"];
  const found = (): string[] => {
    const folder = new VirtualFolder(cluster.disks.get("a")!, time.node("reader"));
    const bytes = Buffer.alloc(32 * 1024);
    const texts = [0, 1, 2, 3]
      .filter((partition) => cluster.disks.get("a")!.root.find(`excerpts/${partition}`))
      .map((partition) =>
        bytes.toString("latin1", 0, folder.readSync(`excerpts/${partition}`, 0, bytes)),
      );
    return secrets.filter((key) => texts.join().includes(`secret of ${key}`));
  };
  const compact = async (): Promise<void> => {
    for (let partition = 0; partition < 4; partition++)
      node().parts.partitions.writeImage(partition);
    await time.sleep(2_000);
  };
  for (const key of secrets) await time.settled(order(key).tag(`secret of ${key}`));
  await time.sleep(200_000);
  await time.settled(
    Promise.all([order("k0").remove(), order("k1").expire(), order("k2").tag("")]),
  );
  await time.sleep(800_000);
  assert.deepEqual(found(), secrets);
  await compact();
  assert.deepEqual(found(), ["k3"]);
  await restart();
  assert.deepEqual([await total(), readCount()], [8, 0]);
  options.coldKeys = false;
  await restart();
  await compact();
  assert.deepEqual(found(), []);
});
