/** Whom a cluster links with after it was filled from a copy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(100) },
  queries: { count: (ctx) => ctx.state.count.value },
});

async function open(buggify = {}) {
  const options = { functions: { tally }, seed: 1, partitionCount: 8, hasDisks: true, buggify };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  const nodeOf = (id: string) => cluster.life(id).node!;
  const at = (id: string) => nodeOf(id).get<typeof tally>("tally", "k");
  const add = async (id: string) => {
    await time.settled(at(id).add());
    await time.sleep(1_000);
  };
  return {
    cluster,
    add,
    count: (id: string) => time.settled(at(id).count()),
    peersOf: (id: string) =>
      [...nodeOf(id).parts.links.upLinks()].map(({ identity }) => identity.id).sort(),
    start: async (id: string, ...join: string[]) => {
      cluster.start(id, { join });
      await time.sleep(40_000);
    },
    restore: (id: string) => {
      nodeOf(id).parts.fence.begin();
      return add(id);
    },
  };
}

for (const order of [
  ["old", "new"],
  ["new", "old"],
]) {
  test(`an old node doubles nothing, whoever dials, if the ${order[0]!} cluster was created first`, async () => {
    const { cluster, start, add, restore, count, peersOf } = await open();
    for (const id of order) await start(id);
    await add("old");
    await restore("new");
    for (const [id, other] of [
      ["old", "new"],
      ["new", "old"],
      ["new", "old"],
    ] as const) {
      cluster.powerOff(id);
      await start(id, other);
      assert.deepEqual([await count("new"), await count("old"), peersOf("new")], [100, 100, []]);
    }
  });
}

test("two clusters that were restored from one backup stay apart", async () => {
  const { cluster, start, restore, count } = await open();
  for (const id of ["a", "b"]) {
    await start(id);
    await restore(id);
  }
  cluster.powerOff("b");
  await start("b", "a");
  assert.deepEqual([await count("a"), await count("b")], [100, 100]);
});

test("an empty node that is given both clusters joins only one", async () => {
  const { start, add, restore, count, peersOf } = await open();
  await start("old");
  await add("old");
  await start("new");
  await restore("new");
  for (const id of ["c", "d", "e", "f"]) {
    await start(id, "old", "new");
    assert.notEqual(peersOf("old").includes(id), peersOf("new").includes(id));
  }
  assert.deepEqual([await count("new"), await count("old")], [100, 100]);
});

test("a member that missed the restore and an early empty node get in", async () => {
  const { cluster, start, restore, count, peersOf } = await open();
  await start("early");
  await start("a");
  await start("b", "a");
  await start("absent", "a");
  cluster.powerOff("absent");
  await restore("a");
  cluster.powerOff("early");
  for (const id of ["absent", "early"]) await start(id, "b");
  assert.deepEqual(peersOf("a"), ["absent", "b", "early"]);
  assert.equal(await count("early"), 100);
});

test("a restored node does not give way to the original, which counts it as a member", async () => {
  const { cluster, start, add, restore, count, peersOf } = await open();
  await start("a");
  for (const id of ["b", "c"]) await start(id, "a");
  for (let times = 0; times < 2; times++) await add("a");
  for (const id of ["a", "b", "c"]) cluster.powerOff(id);
  cluster.disks.delete("a");
  await start("a");
  await restore("a");
  for (const id of ["b", "c"]) await start(id);
  assert.deepEqual([await count("a"), await count("b"), peersOf("a")], [100, 200, []]);
});
