/** Clusters whose nodes write down what they hold, on virtual disks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import type { Client } from "../../../src/client/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { nodeOf } from "../../../src/model/ids.ts";
import { timing } from "../../../src/replication/timing.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const log = defineFunction({
  acks: "majority",
  state: { lines: crdt.set<string>() },
  handlers: {
    write(ctx, line: string) {
      ctx.state.lines.add(line);
    },
  },
  queries: { read: (ctx) => [...ctx.state.lines.values()].sort() },
});
const account = defineFunction({
  acks: "durable",
  state: { cents: crdt.counter() },
  handlers: {
    deposit(ctx, cents: number) {
      ctx.state.cents.add(cents);
      ctx.send(log, ctx.key).write(`deposit ${cents}`);
      return ctx.state.cents.value;
    },
  },
  queries: { balance: (ctx) => ctx.state.cents.value },
});
const note = defineFunction({
  acks: "majority",
  ttlMs: 60_000,
  state: { text: crdt.register("") },
  handlers: {
    post(ctx, text: string) {
      ctx.state.text.set(text);
      ctx.send(log, ctx.key).write(text);
    },
  },
  queries: { text: (ctx) => ctx.state.text.value },
  onExpire(ctx) {
    ctx.send(log, ctx.key).write("expired");
  },
});
const functions = { account, log, note };
type Functions = typeof functions;

const nodes = ["a", "b", "c"];

async function start(
  seed = 1,
  ids: readonly string[] = nodes,
): Promise<{ cluster: SimulatedCluster; client: Client<Functions> }> {
  const cluster = await SimulatedCluster.create({ functions, seed, hasDisks: true });
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await isWhole(cluster, ids.length);
  const client = await cluster.time.settled(cluster.connect<Functions>(ids));
  return { cluster, client };
}

/** Every partition has all its owners, and no earlier set counts. */
async function isWhole(cluster: SimulatedCluster, copies: number): Promise<void> {
  const isReplicated = (): boolean => {
    let count = 0;
    for (const { parts } of cluster.running()) {
      for (const [, replica] of parts.partitions.held()) {
        const isDone = replica.owners?.previous.length === 0;
        if (isDone && replica.isReplicated(copies)) count += 1;
      }
    }
    return count === cluster.partitionCount;
  };
  await cluster.time.run({ untilAt: cluster.time.now + 60_000, condition: isReplicated });
  assert.ok(isReplicated(), "every partition has its copies");
}

test("a query of a single node says whether what it shows is on the disk", async () => {
  const { cluster, client } = await start(1, ["a"]);
  const { time } = cluster;
  const handle = client.get("log", "k").with({ reply: "full" });
  await time.settled(handle.write("in memory"));
  assert.equal((await time.settled(handle.read())).synced, false);
  await time.settled(handle.with({ acks: "durable" }).write("on disk"));
  assert.equal((await time.settled(handle.read())).synced, true);
  await time.settled(client.close());
});

test("what was answered durable is there after a power cut, and what it sent arrives once", async () => {
  const { cluster, client } = await start();
  const { time } = cluster;
  for (let index = 1; index <= 20; index++) {
    const call = client.get("account", `k${index}`).with({ reply: "full" }).deposit(index);
    const { value, synced } = await time.settled(call);
    assert.deepEqual([value, synced], [index, true]);
  }
  for (const id of nodes) cluster.powerOff(id);
  await time.sleep(1_000);
  for (const id of nodes) cluster.start(id, { join: [] });
  await isWhole(cluster, 3);
  for (let index = 1; index <= 20; index++) {
    const key = `k${index}`;
    assert.equal(await time.settled(client.get("account", key).balance()), index);
    assert.deepEqual(await time.settled(client.get("log", key).read()), [`deposit ${index}`]);
  }
  await time.settled(client.close());
});

test("two of three disks are enough; with one, the error and the status say who is missing", async () => {
  const { cluster, client } = await start(2);
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  for (const id of nodes) cluster.powerOff(id);
  cluster.start("a", { join: [] });
  await time.sleep(5_000);
  const other = await time.settled(cluster.connect<Functions>(["a"]));
  const waiting = other.get("account", "alice").with({ timeoutMs: 3_000 }).balance();
  const error = await time.settled(
    waiting.then(
      () => assert.fail("it was answered"),
      (thrown: unknown) => thrown,
    ),
  );
  assert.match((error as LatticeError).message, /waits for the disk of/);
  const awaited = cluster.life("a").node?.status().awaited ?? [];
  assert.deepEqual(awaited.map(({ node }) => node).sort(), ["b", "c"]);
  cluster.start("c", { join: [] });
  assert.equal(await time.settled(client.get("account", "alice").balance()), 5);
  await time.settled(client.close());
});

test("nodes whose disks are gone for good are forgotten, and the rest goes on", async () => {
  const { cluster, client } = await start(3);
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  // The answer has waited for two disks, which need not include this one.
  await time.sleep(1_000);
  for (const id of nodes) cluster.powerOff(id);
  cluster.start("a", { join: [] });
  await time.sleep(2_000);
  const { node } = cluster.life("a");
  assert.throws(() => node?.forget("d"), { code: "not_found" });
  node?.forget("b");
  node?.forget("c");
  assert.equal(await time.settled(client.get("account", "alice").balance()), 5);
  await time.settled(client.close());
});

test("a node that comes back with an empty disk gets its copies from the others", async () => {
  const { cluster, client } = await start(4);
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  for (const id of nodes) cluster.powerOff(id);
  cluster.disks.delete("b");
  for (const id of nodes) cluster.start(id, { join: nodes.filter((other) => other !== id) });
  await isWhole(cluster, 3);
  assert.equal(await time.settled(client.get("account", "alice").balance()), 5);
  await time.settled(client.close());
});

test("a node that has lost its disk founds no cluster beside one that waits for its disks", async () => {
  const { cluster, client } = await start(7);
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  for (const id of nodes) cluster.powerOff(id);
  cluster.disks.delete("a");
  const back = (id: string): void => {
    cluster.start(id, { join: nodes, createWith: 2 });
  };
  back("a");
  back("b");
  for (let step = 0; step < 100; step++) {
    await time.sleep(10);
    assert.deepEqual(cluster.life("a").node?.status().primaries ?? [], []);
  }
  back("c");
  assert.equal(await time.settled(client.get("account", "alice").deposit(1)), 6);
  await time.settled(client.close());
});

test("nodes that stand for election at the same time do not all give way to each other", async () => {
  const { cluster, client } = await start(8);
  const { time } = cluster;
  for (const id of nodes) cluster.powerOff(id);
  cluster.disks.delete("a");
  cluster.network.paths.setAllLinks({ delayMs: () => 50, bytesPerMs: 1_000_000 });
  for (const id of nodes) cluster.start(id, { join: nodes.filter((other) => other !== id) });
  await time.sleep(4_000);
  const led = cluster.running().flatMap((node) => node.status().primaries);
  assert.equal(led.length, cluster.partitionCount);
  await time.settled(client.close());
});

test("full disks refuse durable calls before they run; others go on, and so do these with room again", async () => {
  const { cluster, client } = await start(5);
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  for (const disk of cluster.disks.values()) disk.problem = "ENOSPC";
  await time.settled(client.get("log", "x").write("one"));
  await time.sleep(1_000);
  const refused = client.get("account", "alice").with({ timeoutMs: 2_000 }).deposit(1);
  const error = await time.settled(
    refused.then(
      () => assert.fail("it was answered"),
      (thrown: unknown) => thrown,
    ),
  );
  assert.match((error as LatticeError).message, /too many disks .* are full or failing/);
  assert.equal(await time.settled(client.get("account", "alice").balance()), 5);
  assert.match(cluster.life("a").node?.status().disk?.problem ?? "", /the disk is full/);
  for (const disk of cluster.disks.values()) disk.problem = undefined;
  await time.sleep(20_000);
  assert.equal(await time.settled(client.get("account", "alice").deposit(1)), 6);
  for (const id of nodes) cluster.powerOff(id);
  for (const id of nodes) cluster.start(id, { join: [] });
  assert.equal(await time.settled(client.get("account", "alice").balance()), 6);
  assert.deepEqual(await time.settled(client.get("log", "x").read()), ["one"]);
  await time.settled(client.close());
});

test("a cluster without disks refuses a durable call without waiting for its timeout", async () => {
  const cart = defineFunction({ state: {}, handlers: { add: () => 1, now: (ctx) => ctx.now() } });
  await using cluster = await createTestCluster({ functions: { cart } });
  for (const caller of [cluster.client, ...cluster.nodes]) {
    const handle = caller.get("cart", "a");
    const startedAt = await handle.now();
    const refusal = { code: "unavailable", message: /dataDir/ };
    await assert.rejects(handle.with({ acks: "durable" }).add(), refusal);
    assert.ok((await handle.now()) - startedAt < 1_000);
  }
});

test("all nodes stop in order, at once, and go on with what they held", async () => {
  const { cluster, client } = await start(6);
  const { time } = cluster;
  await time.settled(client.get("log", "x").write("one"));
  await time.settled(Promise.all(nodes.map((id) => cluster.leave(id))));
  assert.deepEqual(
    nodes.map((id) => cluster.life(id).state),
    ["left", "left", "left"],
  );
  for (const id of nodes.slice(1)) cluster.start(id, { join: [] });
  assert.deepEqual(await time.settled(client.get("log", "x").read()), ["one"]);
  await time.settled(client.close());
});

test("a node lets go of what it has read once its replicas have it", async () => {
  const { cluster, client } = await start();
  cluster.powerOff("b");
  cluster.start("b", { join: [] });
  await cluster.time.sleep(10_000);
  await isWhole(cluster, 3);
  assert.equal(cluster.life("b").node?.parts.foundation.disk?.restored.size, 0);
  await cluster.time.settled(client.close());
});

test("nobody waits for a disk that is known to be lost", async () => {
  const { cluster, client } = await start();
  for (const id of nodes) cluster.powerOff(id);
  cluster.disks.delete("a");
  for (const id of nodes) cluster.start(id, { join: nodes });
  await cluster.time.sleep(timing.missingDisksMs);
  assert.equal(cluster.life("b").node?.parts.routes.ledCount, cluster.partitionCount);
  await cluster.time.settled(client.close());
});

test("nodes that have read for long wait for the last one, which then leads its share", async () => {
  const { cluster, client } = await start();
  const { time } = cluster;
  await time.settled(client.get("account", "alice").deposit(5));
  await time.sleep(1_000);
  for (const id of nodes) cluster.powerOff(id);
  const startSlowly = async (ids: readonly string[]): Promise<void> => {
    for (const id of ids) cluster.start(id, { join: [] });
    await time.sleep(1);
    for (const id of ids) cluster.pause(id);
    await time.sleep(3_000);
    for (const id of ids) cluster.resume(id);
  };
  await startSlowly(["a", "b"]);
  await time.sleep(1_000);
  await startSlowly(["c"]);
  const ledCounts = () => cluster.running().map(({ parts }) => parts.partitions.ledCount);
  assert.deepEqual(ledCounts(), [0, 0]);
  assert.equal(await time.settled(client.get("account", "alice").balance()), 5);
  assert.ok(ledCounts().every((count) => count > 0));
  await isWhole(cluster, 3);
  await time.settled(client.close());
});

test("a node that raises its boot id is linked to nobody before it has restored its copies", async () => {
  const { cluster, client } = await start();
  const { time } = cluster;
  const until = async (condition: () => boolean): Promise<void> => {
    await time.run({ untilAt: time.now + 120_000, condition });
    assert.ok(condition(), String(condition));
  };
  await time.sleep(1_000);
  // The others get to know a life of which this disk knows nothing.
  const disk = cluster.disks.get("b")!;
  cluster.crash("b");
  cluster.disks.delete("b");
  cluster.start("b", { join: ["a"] });
  await time.sleep(5_000);
  cluster.crash("b");
  await time.sleep(5_000);
  cluster.disks.set("b", disk);
  const life = cluster.start("b", { join: ["a"] });
  life.platform.jumpWallClock(-3_600_000);
  await until(() => life.node !== undefined);
  const refused = life.node!.parts;
  disk.callMsMax = 5_000;
  await until(() => life.node!.parts !== refused);
  const { parts } = life.node!;
  cluster.start("d", { join: ["b"] });
  await until(() => parts.wasLinked);
  assert.equal([...parts.partitions.held()].length, cluster.partitionCount);
  await time.settled(client.close());
});

test("what is sent waits while a majority cannot write, and leaves when it can", async () => {
  const { cluster, client } = await start();
  const { time } = cluster;
  const full = [...cluster.disks.values()].slice(1);
  for (const disk of full) disk.problem = "ENOSPC";
  await time.settled(client.get("note", "x").post("hello"));
  await time.sleep(10_000);
  assert.deepEqual(await time.settled(client.get("log", "x").read()), []);
  for (const disk of full) disk.problem = undefined;
  await time.sleep(20_000);
  assert.deepEqual(await time.settled(client.get("log", "x").read()), ["hello"]);
  await time.settled(client.close());
});

test("a key expires at its time although all nodes have started again from their disks", async () => {
  const { cluster, client } = await start();
  const { time } = cluster;
  await time.settled(client.get("note", "x").post("hello"));
  await time.sleep(30_000);
  for (const id of nodes) cluster.powerOff(id);
  for (const id of nodes) cluster.start(id, { join: [] });
  await time.sleep(20_000);
  assert.equal(await time.settled(client.get("note", "x").text()), "hello");
  await time.sleep(15_000);
  assert.deepEqual(await time.settled(client.get("log", "x").read()), ["expired", "hello"]);
  assert.equal(await time.settled(client.get("note", "x").text()), "");
  await time.settled(client.close());
});

test("with one replica, a partition is served again when its new owner crashes right after the move", async () => {
  const partitionCount = 4;
  for (let seed = 1; seed <= 6; seed++) {
    const options = { functions, seed, partitionCount, replicas: 1, hasDisks: true };
    const cluster = await SimulatedCluster.create(options);
    const { time } = cluster;
    const heldBy = (id: string) =>
      [...(cluster.life(id).node?.parts.partitions.held() ?? [])].map(([, replica]) => replica);
    const hasMoved = () =>
      heldBy("a").some(({ owners }) => owners?.processes.map(nodeOf).join() === "b");
    cluster.start("a", { join: [] });
    await time.sleep(5_000);
    cluster.start("b", { join: ["a"] });
    await time.run({ untilAt: time.now + 30_000, condition: hasMoved });
    assert.ok(hasMoved());
    cluster.powerOff("b");
    cluster.start("b", { join: ["a"] });
    await time.sleep(20_000);
    const primaries = ["a", "b"].flatMap(heldBy).filter(({ role }) => role === "primary");
    assert.equal(primaries.length, partitionCount, `seed ${seed}`);
  }
});

for (const ids of [["a"], nodes]) {
  test(`a durable read syncs only for its own key's writes, on ${ids.join(", ")}`, async () => {
    const { cluster, client } = await start(1, ids);
    const { time } = cluster;
    const logOf = (key: string) => client.get("log", `{t}${key}`).with({ reply: "full" });
    const durable = (key: string) => logOf(key).with({ acks: "durable" });
    await time.settled(durable("old").write("on disk"));
    // The first reads meet a write that is under way, the second ones a partition at rest.
    const written = logOf("new").write("in memory");
    for (let round = 0; round < 2; round++) {
      const fresh = durable("old").with({ readFrom: "linearizable" });
      const reads = [durable("old").read(), durable("missing").read(), fresh.read()];
      for (const { synced } of await time.settled(Promise.all(reads))) assert.equal(synced, true);
      await time.settled(written);
    }
    assert.equal((await time.settled(logOf("new").read())).synced, false);

    assert.equal((await time.settled(durable("new").read())).synced, true);
    for (const id of ids) cluster.powerOff(id);
    for (const id of ids) cluster.start(id, { join: [] });
    await isWhole(cluster, ids.length);
    assert.deepEqual((await time.settled(logOf("new").read())).value, ["in memory"]);
    await time.settled(client.close());
  });
}
