/** What happens when two clusters of the same name meet (rule 20). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const seat = defineFunction({
  state: { guest: crdt.register("") },
  handlers: { sell: (ctx, guest: string) => ctx.state.guest.set(guest) },
  queries: { guest: (ctx) => ctx.state.guest.value },
});

async function open(hasDisks: boolean) {
  const options = { functions: { seat }, seed: 1, partitionCount: 8, hasDisks };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  const nodeOf = (id: string) => cluster.life(id).node!;
  const at = (id: string, key: string) => nodeOf(id).get<typeof seat>("seat", key);
  const start = async (id: string, ...join: string[]) => {
    cluster.start(id, { join });
    await time.sleep(40_000);
  };
  const sell = async (id: string, guest: string, key = "12A") => {
    await time.settled(at(id, key).sell(guest));
    await time.sleep(1_000);
  };
  return {
    cluster,
    time,
    nodeOf,
    start,
    sell,
    guest: (id: string, key = "12A") => time.settled(at(id, key).guest()),
    peersOf: (id: string) =>
      [...nodeOf(id).parts.links.upLinks()].map(({ identity }) => identity.id).sort(),
    /** Three nodes sell a seat to Ann. Then `a` starts anew, cut off and empty, and sells it to Bob. */
    sellTwice: async () => {
      await start("a");
      for (const id of ["b", "c"]) await start(id, "a");
      await sell("a", "ann");
      cluster.crash("a");
      cluster.disks.delete("a");
      cluster.network.split(["a", "d"], ["b", "c"]);
      await start("a");
      await sell("a", "bob");
      await sell("a", "cy", "12B");
    },
  };
}

test("a first node that restarts empty and without join addresses goes back to its cluster", async () => {
  const { cluster, time, nodeOf, sellTwice, sell, guest, peersOf } = await open(false);
  await sellTwice();
  const client = await time.settled(cluster.connect<{ seat: typeof seat }>(["a"]));
  cluster.network.heal();
  await time.sleep(90_000);
  assert.deepEqual([peersOf("a"), nodeOf("a").isReady], [["b", "c"], true]);
  assert.deepEqual(
    [await guest("a"), await guest("b"), await guest("a", "12B")],
    ["ann", "ann", ""],
  );
  assert.equal(await time.settled(client.get("seat", "12A").guest()), "ann");
  const primariesOf = (id: string) =>
    Array.from({ length: 8 }, (_, partition) => nodeOf(id).parts.routes.primaryOf(partition));
  assert.deepEqual(primariesOf("a"), primariesOf("b"));
  for (const [partition, primary] of primariesOf("a").entries())
    assert.equal(primary, nodeOf("b").parts.routes.placement!.ownersOf(partition)[0]);
  cluster.crash("b");
  await sell("a", "dan");
  await time.settled(client.close());
});

test("it sets its keys aside in its folder, and keeps none of its own terms", async () => {
  const { cluster, time, nodeOf, start, sellTwice, guest } = await open(true);
  await sellTwice();
  // Each restart begins a later era than the other cluster has seen.
  for (let times = 0; times < 2; times++) {
    cluster.powerOff("a");
    await start("a");
  }
  cluster.network.heal();
  await time.sleep(90_000);
  const { folder } = nodeOf("a").parts.foundation.disk!;
  let aside = "";
  for (const { name, bytes } of await time.settled(folder.list("set-aside"))) {
    const content = new Uint8Array(bytes);
    folder.readSync(`set-aside/${name}`, 0, content);
    if (name.endsWith(".jsonl")) aside += new TextDecoder().decode(content);
  }
  assert.match(aside, /"bob"/);
  assert.match(aside, /"cy"/);
  assert.notEqual(nodeOf("a").status().setAside, undefined);
  for (const id of ["a", "b", "c"]) cluster.powerOff(id);
  for (const id of ["a", "c"]) await start(id);
  assert.deepEqual([await guest("a"), await guest("a", "12B")], ["ann", ""]);
});

test("it serves nothing while its disk has no room for those keys, and drops none", async () => {
  const { cluster, time, nodeOf, sellTwice, guest, peersOf } = await open(true);
  await sellTwice();
  cluster.disks.get("a")!.problem = "ENOSPC";
  cluster.network.heal();
  await time.sleep(90_000);
  assert.deepEqual([nodeOf("a").isReady, peersOf("a")], [false, []]);
  await assert.rejects(guest("a"));
  cluster.disks.get("a")!.problem = undefined;
  await time.sleep(60_000);
  assert.equal(await guest("a"), "ann");
  assert.match(nodeOf("a").status().setAside!.problem, /holds the old keys/);
});

test("a node that has joined it meanwhile neither draws it back, nor gets in", async () => {
  const { cluster, time, start, sellTwice, guest, peersOf } = await open(false);
  await sellTwice();
  await start("d", "a");
  cluster.network.heal();
  await time.sleep(120_000);
  assert.deepEqual([peersOf("a"), peersOf("d"), await guest("a")], [["b", "c"], [], "ann"]);
});

test("a forgotten node is no member, and keeps its own cluster", async () => {
  const { cluster, time, nodeOf, sellTwice, guest } = await open(false);
  await sellTwice();
  nodeOf("b").forget("a");
  await time.sleep(5_000);
  cluster.network.heal();
  await time.sleep(90_000);
  assert.deepEqual([await guest("a"), await guest("b")], ["bob", "ann"]);
});

for (const [dialler, other] of [
  ["a", "b"],
  ["b", "a"],
] as const) {
  test(`clusters with keys refuse each other, and doctor says why, if ${dialler} dials`, async () => {
    const { cluster, time, nodeOf, start, sell, guest } = await open(true);
    for (const id of ["a", "b"]) {
      await start(id);
      await sell(id, id);
    }
    cluster.powerOff(dialler);
    await start(dialler, other);
    assert.deepEqual([await guest("a"), await guest("b")], ["a", "b"]);
    for (const id of ["a", "b"]) {
      const { findings } = await time.settled(doctorOf(nodeOf(id), anybody));
      assert.ok(findings.some(({ what, isGood }) => !isGood && what.includes("never merged")));
    }
  });

  for (const hasKeys of [true, false]) {
    test(`a lone node without keys joins ${other} ${hasKeys ? "with" : "without"} keys after all`, async () => {
      const { cluster, start, sell, guest, peersOf } = await open(true);
      for (const id of ["a", "b"]) await start(id);
      if (hasKeys) await sell(other, "ann");
      cluster.powerOff(dialler);
      await start(dialler, other);
      assert.deepEqual([peersOf("a"), await guest(dialler)], [["b"], hasKeys ? "ann" : ""]);
    });
  }
}

for (const order of ["abc", "bca", "cab"]) {
  test(`a cluster restarts in the order ${order}, with the flags of its first start, although a has lost its folder`, async () => {
    const { cluster, start, sell, guest, peersOf } = await open(true);
    const startAll = async (ids: string) => {
      for (const id of ids) await start(id, ...(id === "a" ? [] : ["a"]));
    };
    await startAll("abc");
    await sell("a", "ann");
    for (const id of order) cluster.powerOff(id);
    cluster.disks.delete("a");
    await startAll(order);
    assert.deepEqual([peersOf("a"), await guest("a")], [["b", "c"], "ann"]);
  });
}
