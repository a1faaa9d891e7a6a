/** Cold keys reach other nodes in every way that a copy can move, without all being loaded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const note = defineFunction({
  whenSplit: "serve",
  state: { text: crdt.register("") },
  handlers: { write: (ctx, text: string) => ctx.state.text.set(text) },
  queries: { read: (ctx) => ctx.state.text.value },
});
const keys = Array.from({ length: 200 }, (_, index) => `k${index}`);
/** The first key is longer than a piece. */
const textOf = (key: string): string => key.padEnd(key === "k0" ? 200_000 : 20_000, ".");

async function stage() {
  const cluster = await SimulatedCluster.create({
    functions: { note },
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    coldKeys: true,
    verifyFrames: false,
    buggify: { evictAlways: true },
  });
  const { time } = cluster;
  const node = (id: string) => cluster.life(id).node!;
  const replica = (id: string) => node(id).parts.partitions.replica(0)!;
  const noteAt = (id: string, key: string) => node(id).get<typeof note>("note", key);
  return {
    cluster,
    time,
    replica,
    readCount: (id: string) => node(id).parts.foundation.disk!.coldReadCount,
    start: async (ids: string[], join = ids) => {
      for (const id of ids) cluster.start(id, { join, createWith: ids.length });
      await time.sleep(60_000);
    },
    fill: async (id: string) => {
      for (const key of keys) await time.settled(noteAt(id, key).write(textOf(key)));
      await time.sleep(1_000);
      assert.equal(replica(id).memory.coldKeys, keys.length);
    },
    assertLeadsAll: async (id: string) => {
      assert.equal(replica(id).role, "primary");
      assert.equal(replica(id).memory.coldKeys, keys.length);
      for (const key of keys)
        assert.ok((await time.settled(noteAt(id, key).read())) === textOf(key), key);
    },
  };
}

test("cold keys are copied to a node that joins, and handed over to it", async () => {
  const { cluster, time, start, fill, assertLeadsAll } = await stage();
  await start(["a"]);
  await fill("a");
  await start(["b"], ["a"]);
  await time.settled(cluster.life("a").node!.leave(), 60_000);
  await time.sleep(10_000);
  await assertLeadsAll("b");
});

for (const behind of [0, 1]) {
  test(`an election finds the cold keys that follower ${behind} has missed`, async () => {
    const { cluster, time, replica, start, fill, assertLeadsAll } = await stage();
    const all = ["a", "b", "c"];
    const leads = (id: string): boolean => replica(id).role === "primary";
    await start(all);
    const primary = all.find(leads)!;
    const followers = all.filter((id) => id !== primary);
    cluster.network.split([followers[behind]!], [primary, followers[1 - behind]!]);
    await fill(primary);
    cluster.powerOff(primary);
    cluster.network.heal();
    await time.sleep(60_000);
    assert.equal(new Set(followers.map((id) => replica(id).digest)).size, 1);
    await assertLeadsAll(followers.find(leads)!);
  });
}
