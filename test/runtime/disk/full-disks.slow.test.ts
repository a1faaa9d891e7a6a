/** Nodes that start on a full disk, and so cannot write their id or a promise (rule 30). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { isThorough } from "../../support/is-thorough.ts";

const account = defineFunction({
  acks: "durable",
  state: { cents: crdt.counter() },
  handlers: {
    deposit(ctx, cents: number) {
      ctx.state.cents.add(cents);
    },
  },
  queries: { cents: (ctx) => ctx.state.cents.value },
});
const functions = { account };
const partitionCount = 4;
const three = ["a", "b", "c"];

/** A cluster in which ann has 500 cents. */
async function started(ids: readonly string[], { seed = 1, replicas = 3 } = {}) {
  const cluster = await SimulatedCluster.create({
    functions,
    seed,
    replicas,
    partitionCount,
    hasDisks: true,
  });
  const { time, disks } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  const ann = client.get("account", "ann");
  await time.settled(ann.deposit(500));
  return {
    cluster,
    time,
    ann,
    cents: () => time.settled(ann.cents()),
    fill: (...full: readonly string[]): void => {
      for (const [id, disk] of disks) disk.bytesMax = full.includes(id) ? 0 : Infinity;
    },
    restart: async (...stopped: readonly string[]): Promise<void> => {
      for (const id of stopped) cluster.powerOff(id);
      for (const id of stopped) cluster.start(id, { join: [] });
      await time.sleep(20_000);
    },
  };
}

test("a single node serves from a full disk, and writes it all down when there is room", async () => {
  const { cluster, time, ann, cents, fill, restart } = await started(["a"]);
  fill("a");
  await restart("a");
  assert.match(cluster.running()[0]!.status().disk?.problem ?? "", /the disk is full/);
  assert.equal(await cents(), 500);
  await assert.rejects(time.settled(ann.deposit(1)), { code: "unavailable", indeterminate: false });
  const reply = await time.settled(ann.with({ acks: 1, reply: "full" }).deposit(20));
  assert.deepEqual([reply.synced, reply.degraded], [false, false]);
  fill();
  await time.settled(ann.with({ timeoutMs: 30_000 }).deposit(3));
  await restart("a");
  assert.equal(await cents(), 523);
});

test("what a single node leads from memory reaches no other disk before its own", async () => {
  const { cluster, time, fill, restart } = await started(["a"]);
  fill("a");
  await restart("a");
  cluster.start("b", { join: ["a"] });
  await time.sleep(20_000);
  const copies = () => cluster.life("b").node!.status().copies;
  assert.equal(copies(), 0);
  fill();
  await time.sleep(20_000);
  assert.equal(copies(), partitionCount);
});

test("one of three comes back on a full disk, and stands in when another one fails", async () => {
  const { cluster, time, ann, fill, restart } = await started(three);
  fill("a");
  await restart("a");
  await time.settled(ann.deposit(1));
  cluster.crash("b");
  const inMemory = ann.with({ acks: "majority" });
  await time.settled(inMemory.deposit(1));
  assert.equal(await time.settled(inMemory.cents()), 502);
});

for (const full of three) {
  test(`after a crash of all, the full disk of ${full} holds up nobody`, async () => {
    const { time, ann, cents, fill, restart } = await started(three);
    fill(full);
    await restart(...three);
    await time.settled(ann.deposit(1));
    await restart(...three);
    assert.equal(await cents(), 501);
  });
}

test("after a crash of all, most disks need room, and the error says so", async () => {
  const { time, ann, cents, fill, restart } = await started(three);
  fill("a", "b");
  await restart(...three);
  await assert.rejects(time.settled(ann.with({ timeoutMs: 3_000 }).cents()), {
    message: /waits for the disk of (a or b|b or a).*make room/,
  });
  fill("a");
  await time.sleep(10_000);
  assert.equal(await cents(), 500);
});

test("no owner set gets a second member whose id is on no disk", async () => {
  const { cluster, cents, fill, restart } = await started(three);
  fill("a");
  await restart("a");
  fill("a", "b");
  await restart("b");
  const { parts } = cluster.life("b").node!;
  for (const [, { owners }] of parts.partitions.held()) {
    assert.deepEqual(owners?.processes.map(nodeOf).sort(), three);
    assert.ok(!owners.processes.includes(parts.self));
  }
  for (const id of three) cluster.powerOff(id);
  fill();
  await restart(...three);
  assert.equal(await cents(), 500);
});

test("a node that leaves does not make one whose id is on no disk the only owner", async () => {
  const { cluster, time, cents, fill, restart } = await started(["a", "b"], { replicas: 1 });
  fill("b");
  await restart("b");
  await time.settled(cluster.leave("a"));
  fill();
  await restart("a", "b");
  const held = cluster.running().flatMap(({ parts }) => [...parts.partitions.held()]);
  assert.equal(held.filter(([, replica]) => replica.role === "primary").length, partitionCount);
  assert.equal(await cents(), 500);
});

test("a new data folder on a full disk is refused", async () => {
  const { cluster, time, fill } = await started(["a"]);
  cluster.start("b", { join: ["a"] });
  fill("b");
  await time.sleep(1_000);
  assert.match(cluster.life("b").problem?.message ?? "", /the disk is full. Make room/);
});

const seeds = isThorough ? 60 : 6;

test("durable calls outlast any order of full disks and restarts", async () => {
  for (let seed = 1; seed <= seeds; seed++) {
    const ids = three.slice(0, 1 + (seed % 3));
    const { cluster, time, ann, cents, fill, restart } = await started(ids, { seed });
    const some = () => ids.filter(() => time.random() < 0.4);
    let [least, most] = [500, 500];
    for (let step = 0; step < 10; step++) {
      fill(...some());
      const stopped = some();
      for (const id of stopped) cluster.powerOff(id);
      for (const id of stopped) cluster.start(id, { join: [] });
      await time.sleep(randomBelow(time.random, 8_000));
      try {
        await time.settled(ann.with({ timeoutMs: 3_000 }).deposit(1));
        [least, most] = [least + 1, most + 1];
      } catch (error) {
        if ((error as { indeterminate: boolean }).indeterminate) most += 1;
      }
    }
    fill();
    await restart(...ids);
    const found = await cents().catch((error: unknown) => String(error));
    const isRight = typeof found === "number" && found >= least && found <= most;
    assert.ok(isRight, `seed ${seed}: ${String(found)}, expected ${String([least, most])}`);
  }
});

for (const fullCount of [1, 2]) {
  /** Like `started`, but the followers' disks fill up, and then ann's primary crashes. */
  async function failedOver(lastCents: number) {
    const all = await started(three);
    const { cluster, time, ann, fill } = all;
    const leads = (id: string): boolean =>
      [...cluster.life(id).node!.parts.partitions.held()].some(
        ([, replica]) => replica.role === "primary" && replica.tip("account/ann", false),
      );
    const primary = three.find(leads)!;
    const full = three.filter((id) => id !== primary).slice(0, fullCount);
    await time.sleep(30_000);
    fill(...full);
    if (lastCents > 0) await time.settled(ann.with({ acks: "majority" }).deposit(lastCents));
    cluster.crash(primary);
    await time.sleep(20_000);
    return { ...all, full };
  }

  test(`a new primary shows what was on disk before ${fullCount} of 3 disks filled up`, async () => {
    const { cents } = await failedOver(0);
    assert.equal(await cents(), 500);
  });

  test(`it refuses to show a later change, and names the ${fullCount} full of 3`, async () => {
    const { time, ann, cents, fill, full } = await failedOver(1);
    await assert.rejects(time.settled(ann.with({ timeoutMs: 3_000 }).cents()), {
      code: "unavailable",
      message: new RegExp(`, and ${full.join(" and ")} cannot write to disk`),
    });
    assert.equal(await time.settled(ann.with({ acks: "majority" }).cents()), 501);
    fill();
    await time.sleep(10_000);
    assert.equal(await cents(), 501);
  });
}
