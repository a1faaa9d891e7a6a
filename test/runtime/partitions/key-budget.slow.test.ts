/** Nodes keep their keys within a budget, and slow their writers down to do so. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { Entity } from "../../../src/state/entity.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";

const functions = {
  note: defineFunction({
    // Its keys change while the disk is full.
    acks: "majority",
    state: { text: crdt.register(""), visits: crdt.counter() },
    handlers: {
      write: (ctx, text: string) => ctx.state.text.set(text),
      async visit(ctx) {
        await ctx.sleep(1);
        ctx.state.visits.add(1);
        return ctx.state.visits.value;
      },
    },
    queries: { read: (ctx) => ctx.state.text.value },
  }),
};
const keyBudgetBytes = 400_000;
const keyBytes = 10_000;
const keys = Array.from({ length: 300 }, (_, n) => `k${n}`);
const textOf = (key: string): string => key.padEnd(keyBytes, ".");

async function start(ids: readonly string[], coldKeys = true, partitionCount = 4) {
  const options = { functions, seed: 1, partitionCount, hasDisks: coldKeys, coldKeys };
  const cluster = await SimulatedCluster.create({ ...options, buggify: { keyBudgetBytes } });
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  const { time } = cluster;
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  const note = (key: string) => client.get("note", key).with({ timeoutMs: 60_000 });
  const parts = (id: string) => cluster.life(id).node!.parts;
  /** Writes keys, eight at a time, and returns the most memory that a node needed for them. */
  const fill = async (some = keys, afterEach?: () => Promise<unknown>): Promise<number> => {
    const left = [...some];
    let peak = 0;
    const writer = async (): Promise<void> => {
      for (let key = left.shift(); key !== undefined; key = left.shift()) {
        await note(key).write(textOf(key));
        await afterEach?.();
        for (const { budget } of ids.map((id) => parts(id).partitions))
          peak = Math.max(peak, budget.total("awakeBytes") + budget.total("packedBytes"));
      }
    };
    await time.settled(Promise.all(Array.from({ length: 8 }, writer)));
    return peak;
  };
  const checkAll = async (): Promise<void> => {
    const texts = await time.settled(Promise.all(keys.map((key) => note(key).read())));
    assert.ok(texts.every((text, at) => text === textOf(keys[at]!)));
    for (const id of ids) assert.equal(parts(id).foundation.defects.count, 0);
  };
  return { cluster, time, note, parts, fill, checkAll };
}

test("without a disk, a burst of new keys is packed at once", async () => {
  const { parts, fill, checkAll } = await start(["a"], false);
  await fill();
  const { budget } = parts("a").partitions;
  assert.ok(budget.total("awakeBytes") < 1.5 * keyBudgetBytes);
  assert.equal(budget.total("coldKeys"), 0);
  assert.equal(budget.neededShare(0.5), 0.5);
  await checkAll();
});

test("a key that is read often stays in memory while others go cold", async () => {
  const { time, note, parts, fill, checkAll } = await start(["a"]);
  await time.settled(note("hot").write("tea"));
  await fill(keys, () => note("hot").read());
  const { budget } = parts("a").partitions;
  assert.ok(budget.total("coldKeys") > 200);
  assert.equal(parts("a").foundation.disk!.coldReadCount, 0);
  assert.ok(budget.neededShare(0.5) < 0.5);
  await checkAll();
});

test("a slow disk slows down the writers on all nodes, instead of filling its node", async () => {
  const { cluster, parts, fill } = await start(["a", "b", "c"]);
  cluster.disks.get("c")!.callMsMax = 100;
  const { partitions, addresses } = parts("c");
  const followed = keys.filter((key) => !partitions.isPrimary(addresses.of("note", key).partition));
  assert.ok(followed.length > 100);
  const peak = await fill(followed);
  assert.ok(peak < 2.5 * keyBudgetBytes, `${peak} bytes`);
});

slowTest(
  "a node that joins takes copies no faster than its disk does, and writes them once",
  async () => {
    const { cluster, time, parts, fill } = await start(["a"], true, 32);
    const many = Array.from({ length: 2_000 }, (_, n) => `k${n}`);
    const dataBytes = many.length * keyBytes;
    await fill(many);
    const life = cluster.start("b", { join: ["a"] });
    cluster.disks.get("b")!.callMsMax = 100;
    let peak = 0;
    for (let step = 0; step < 6_000; step++) {
      await time.sleep(10);
      peak = Math.max(peak, life.node?.parts.partitions.budget.total("packedBytes") ?? 0);
    }
    assert.ok(parts("b").partitions.budget.total("coldKeys") > 0.9 * many.length);
    assert.ok(peak < dataBytes / 4, `${peak} bytes`);
    const { bytes } = parts("b").foundation.disk!.figures;
    assert.ok(bytes < 1.2 * dataBytes, `${bytes} bytes on disk`);
  },
);

test("a disk that hangs does not stop the cluster", async () => {
  const { cluster, parts, fill } = await start(["a", "b", "c"]);
  cluster.disks.get("c")!.callMsMax = 1e9;
  await fill();
  assert.ok(parts("c").partitions.backpressure.isBehind);
});

test("a burst of calls to cold keys is spread over turns of the event loop, in order", async () => {
  const ids = ["a", "b", "c"];
  const { time, note, parts, fill } = await start(ids);
  await fill();
  await time.sleep(2_000);
  const readCount = (): number =>
    ids.reduce((sum, id) => sum + parts(id).foundation.disk!.coldReadCount, 0);
  const visits = Promise.all([...keys, ...keys].map((key) => note(key).visit()));
  let before = readCount();
  let mostAtOnce = 0;
  await time.run({
    condition: () => {
      mostAtOnce = Math.max(mostAtOnce, readCount() - before);
      before = readCount();
      return before > 600;
    },
  });
  assert.deepEqual(await time.settled(visits), [...keys.map(() => 1), ...keys.map(() => 2)]);
  assert.ok(mostAtOnce <= 30, `${mostAtOnce} reads`);
});

test("the budget shrinks when something else takes the memory", async () => {
  const { cluster, time, parts, fill } = await start(["a"]);
  await fill();
  await time.sleep(2_000);
  const { budget } = parts("a").partitions;
  const held = (): number => budget.total("awakeBytes") + budget.total("packedBytes");
  assert.ok(held() > keyBudgetBytes / 2);
  cluster.life("a").platform.memory.used = 0.82;
  await time.sleep(3_000);
  assert.ok(held() <= keyBudgetBytes / 4);
});

/** Starts nodes with cold keys, and then fills the disk and the memory of node `a`. */
async function startExhausted(ids: readonly string[]) {
  const started = await start(ids);
  const { cluster, time, note, fill } = started;
  await fill();
  cluster.disks.get("a")!.problem = "ENOSPC";
  await time.settled(note("last").write("straw"));
  await time.sleep(2_000);
  cluster.life("a").platform.memory.used = 0.96;
  await time.sleep(2_000);
  return started;
}

test("with a full disk and full memory, cold keys are read-only until the disk has room", async () => {
  const { cluster, time, note, checkAll } = await startExhausted(["a"]);
  const visit = (key: string) => time.settled(note(key).with({ timeoutMs: 2_000 }).visit());
  await assert.rejects(visit("k0"), { code: "overloaded", message: /cannot write to its disk/ });
  assert.equal(await visit("last"), 1);
  await checkAll();
  cluster.disks.get("a")!.problem = undefined;
  await time.sleep(90_000);
  assert.equal(await visit("k0"), 1);
});

test("a follower with a full disk stops and says why, before changes overrun its memory", async () => {
  const { cluster, time, note } = await startExhausted(["a", "b", "c"]);
  const node = cluster.life("a").node!;
  const visits = await time.settled(Promise.all(keys.map((key) => note(key).visit())));
  assert.deepEqual(new Set(visits), new Set([1]));
  await time.settled(Promise.all(keys.map((key) => note(key).write(textOf("new")))));
  assert.match(
    String(node.failure),
    /memory is full of changed keys that cannot be written to its disk/,
  );
});

test("the commits on cold keys stay within their share of the budget", async () => {
  const { time, note, parts, fill } = await start(["a"]);
  await fill();
  for (const count of [1, 2]) {
    const visits = await time.settled(Promise.all(keys.map((key) => note(key).visit())));
    assert.deepEqual(new Set(visits), new Set([count]));
  }
  await time.sleep(2_000);
  const bytes = parts("a").partitions.budget.total("changeBytes");
  assert.ok(bytes > 0 && bytes <= keyBudgetBytes / 8, `${bytes} bytes`);
});

for (const end of ["has left", "was idle before a power cut"]) {
  test(`a node that ${end} starts without applying commits or writing images`, async (t) => {
    const { cluster, time, note, parts, fill, checkAll } = await start(["a"]);
    const written = (): number => parts("a").foundation.disk!.figures.syncedBytes;
    await fill();
    await time.settled(note("k0").visit());
    if (end === "has left") await time.settled(cluster.life("a").node!.leave());
    else {
      await time.sleep(180_000);
      const before = written();
      await time.sleep(60_000);
      assert.equal(written(), before);
    }
    cluster.powerOff("a");
    const apply = t.mock.method(Entity.prototype, "apply");
    cluster.start("a", { join: [] });
    await time.sleep(30_000);
    assert.equal(apply.mock.callCount(), 0);
    assert.ok(written() < keyBytes, `${written()} bytes`);
    await checkAll();
  });
}
