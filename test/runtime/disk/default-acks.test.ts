/** What calls with default settings wait for, where nodes have disks (rule 23). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const account = defineFunction({
  state: { cents: crdt.counter() },
  handlers: { deposit: (ctx, cents: number) => ctx.state.cents.add(cents) },
  queries: { cents: (ctx) => ctx.state.cents.value },
});
const cart = defineFunction({
  whenSplit: "serve",
  state: { cents: crdt.counter() },
  handlers: { deposit: (ctx, cents: number) => ctx.state.cents.add(cents) },
  queries: { cents: (ctx) => ctx.state.cents.value },
});
const bank = defineFunction({
  state: {},
  handlers: {
    async pay(ctx, names: readonly string[]) {
      for (const name of names) await ctx.get(account, name).deposit(1);
    },
  },
  queries: {
    async total(ctx, names: readonly string[]) {
      let sum = 0;
      for (const name of names) sum += await ctx.get(account, name).cents();
      return sum;
    },
  },
});
const functions = { account, cart, bank };
const abc = ["a", "b", "c"];
const names = ["ann", "bob", "eve", "joe", "sue"];
const refused = { code: "unavailable", indeterminate: false };

async function started(ids: readonly string[], withDisks = ids) {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 4 });
  const { time, disks } = cluster;
  for (const id of ids)
    cluster.start(id, { join: id === "a" ? [] : ["a"], hasDisk: withDisks.includes(id) });
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  return {
    cluster,
    time,
    client,
    ann: client.get("account", "ann"),
    slowDown: (): void => {
      for (const disk of disks.values()) disk.callMsMax = 200;
    },
    fill: (...full: readonly string[]): void => {
      for (const [id, disk] of disks) disk.bytesMax = full.includes(id) ? 0 : Infinity;
    },
    cutPower: async (): Promise<void> => {
      for (const id of ids) cluster.powerOff(id);
      for (const id of ids) cluster.start(id, { join: ids, hasDisk: withDisks.includes(id) });
      await time.sleep(20_000);
    },
  };
}

for (const [ids, withDisks] of [
  [["a"], ["a"]],
  [abc, abc],
  [abc, ["a", "b"]],
] as const)
  test(`answered calls survive a power cut of ${ids.join()}, with disks on ${withDisks.join()}`, async () => {
    const { time, client, ann, slowDown, cutPower } = await started(ids, withDisks);
    const handles = [
      ann,
      ann.with({ acks: "all" }),
      ann.with({ acks: ids.length > 1 ? 2 : "all" }),
    ];
    for (const handle of [...handles, client.get("cart", "c")]) {
      const before = await time.settled(handle.cents());
      slowDown();
      await time.settled(handle.deposit(5));
      await cutPower();
      assert.equal(await time.settled(handle.cents()), before + 5);
    }
  });

test("owners without disks answer from memory, also beside one that has a disk", async () => {
  const { cluster, time, ann } = await started(abc, ["a"]);
  await time.settled(ann.deposit(1));
  cluster.powerOff("a");
  await time.settled(ann.deposit(1));
  assert.equal(await time.settled(ann.cents()), 2);
});

test('"majority" and 1 wait for no disk, but a default query does not show their changes early', async () => {
  const { time, ann, fill } = await started(abc);
  fill("a", "b", "c");
  for (const acks of ["majority", 1] as const) await time.settled(ann.with({ acks }).deposit(1));
  assert.equal(await time.settled(ann.with({ acks: "majority" }).cents()), 2);
  await assert.rejects(time.settled(ann.cents()));
  fill();
  assert.equal(await time.settled(ann.cents()), 2);
});

for (const ids of [["a"], abc])
  test(`${ids.length} full disks refuse changes, and still show what they hold`, async () => {
    const { time, client, ann, fill } = await started(ids);
    const teller = client.get("bank", "b");
    await time.settled(teller.pay(names));
    await time.sleep(1_000);
    fill(...ids);
    await time.settled(client.get("cart", "c").with({ acks: 1 }).deposit(1));
    await time.sleep(1_000);
    await assert.rejects(time.settled(ann.deposit(1)), { ...refused, message: /full or failing/ });
    await assert.rejects(time.settled(teller.pay(names)), refused);
    // The keys of other partitions take part only through their disks.
    const hasty = teller.with({ acks: "majority" });
    if (ids.length > 1) await assert.rejects(time.settled(hasty.pay(names)), refused);
    assert.equal(await time.settled(teller.total(names)), names.length);
    assert.equal(await time.settled(client.get("account", "nobody").cents()), 0);
  });

test("the survivor of two nodes answers once the other is forgotten", async () => {
  const { cluster, time, ann } = await started(["a", "b"]);
  await time.settled(ann.deposit(1));
  cluster.powerOff("b");
  await time.sleep(60_000);
  cluster.life("a").node!.forget("b");
  await time.settled(ann.deposit(1));
  assert.equal(await time.settled(ann.cents()), 2);
});

test("three copies are refused while an owner with a disk is away", async () => {
  const { cluster, time, ann } = await started(abc);
  const thrice = ann.with({ acks: 3, reply: "full" });
  assert.equal((await time.settled(thrice.deposit(1))).copies, 3);
  cluster.powerOff("c");
  await time.sleep(10_000);
  await assert.rejects(time.settled(thrice.deposit(1)), /3 copies are required, but only 2/);
  assert.equal((await time.settled(thrice.cents())).value, 1);
});

test("the last node fails its stop if its disk could not be written", async () => {
  const { cluster, time, ann, fill } = await started(["a"]);
  const node = cluster.life("a").node!;
  fill("a");
  await time.settled(ann.with({ acks: "majority" }).deposit(1));
  await time.settled(node.leave());
  assert.match(node.failure?.message ?? "", /could not write.*the disk is full/);
});
