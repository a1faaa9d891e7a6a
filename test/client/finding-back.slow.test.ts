import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientWorld } from "../../src/client/client.ts";
import type { ClientEvent } from "../../src/client/presence.ts";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { limits } from "../../src/model/limits.ts";
import { onDoubt } from "../../src/platform/browser/on-doubt.ts";
import { FakeCluster } from "./fake-node.ts";
import { assertQuiet, refusal } from "./outcomes.ts";

/** As a browser has it, on a page without events. */
function browserWorld(cluster: FakeCluster): ClientWorld {
  const world = cluster.world("client");
  return { ...world, onDoubt: (look) => onDoubt(look, world.platform.timers, {}) };
}

test("a dead connection that nobody tells of is given up", async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect({}, browserWorld(cluster));
  const reader = client.get("cart", "alice").watch()[Symbol.asyncIterator]();
  const [a, b] = [cluster.node("a"), cluster.node("b")];
  await cluster.until(() => a.watches.length === 1);
  // It is there, and has nothing to tell: nobody takes that for death.
  await cluster.time.sleep(300_000);
  assert.deepEqual([a.watches.length, b.watches.length], [1, 0]);
  cluster.network.cut("client", "a");
  await cluster.until(() => b.watches.length === 1, 22_000);
  const { id } = b.watches[0]!;
  b.broadcast({ type: "snapshot", id, version: "v", degraded: false, value: Uint8Array.of(5) });
  assert.deepEqual(await cluster.time.settled(reader.next()), { value: 5, done: false });
  await cluster.time.settled(client.close());
  cluster.network.healAll();
  await assertQuiet(cluster);
});

test("a call without an answer is a reason to ask the node, and a slow handler is none to leave it", async () => {
  const cluster = await FakeCluster.start();
  const client = await cluster.connect();
  const [a, b] = [cluster.node("a"), cluster.node("b")];
  a.answer = () => undefined;
  const handle = client.get("cart", "alice").with({ timeoutMs: 1_000 });
  assert.equal((await refusal(cluster, handle.visit())).code, "deadline_exceeded");
  await cluster.time.sleep(10_000);
  assert.equal((await refusal(cluster, handle.visit())).code, "deadline_exceeded");
  assert.equal(a.calls.length, 2);
  await cluster.time.sleep(10_000);
  cluster.network.cut("client-1", "a");
  assert.equal((await refusal(cluster, handle.visit())).code, "deadline_exceeded");
  await cluster.time.sleep(6_000);
  assert.equal(await cluster.time.settled(handle.visit()), 1);
  assert.equal(b.calls.length, 1);
});

test("after an outage of any length whoever calls is answered within a second of the node's return", async () => {
  const cluster = await FakeCluster.start({ nodes: ["a"] });
  const clients = await Promise.all(Array.from({ length: 20 }, () => cluster.connect()));
  const call = (timeoutMs: number): Promise<unknown> =>
    cluster.time.settled(
      Promise.all(clients.map((client) => client.get("cart", "k").with({ timeoutMs }).visit())),
    );
  await call(1_000);
  const a = cluster.node("a");
  for (const outageMs of [5_000, 32_000, 600_000]) {
    a.crash();
    await cluster.time.sleep(outageMs);
    await a.start();
    await call(1_100);
    // The same for calls that were there before the node was.
    a.crash();
    await cluster.time.sleep(outageMs);
    const waiting = call(10_000);
    await cluster.time.sleep(5_000);
    await a.start();
    const backAt = cluster.time.now;
    await waiting;
    assert.ok(cluster.time.now - backAt < 1_100);
  }
});

test("clients that nobody waits for come back one after the other", async () => {
  const cluster = await FakeCluster.start({ nodes: ["a"] });
  const a = cluster.node("a");
  const clients = await Promise.all(Array.from({ length: 50 }, () => cluster.connect()));
  a.crash();
  await cluster.time.sleep(120_000);
  await a.start();
  await cluster.time.sleep(2_000);
  const early = a.channels.size;
  assert.ok(early < 25, `${early} of 50 came at once`);
  await cluster.until(() => clients.every((client) => client.status().connected), 30_000);
  assert.equal(a.channels.size, 50);
});

test("a client says whether it has a node, and a change of nodes is not worth telling", async () => {
  const cluster = await FakeCluster.start({ nodes: ["a", "b"] });
  const client = await cluster.connect();
  assert.deepEqual(client.status(), { connected: true });
  const events: ClientEvent[] = [];
  const reading = (async () => {
    for await (const event of client.events()) events.push(event);
  })();
  cluster.node("a").crash();
  await cluster.time.sleep(5_000);
  assert.deepEqual([client.status(), events], [{ connected: true }, []]);
  cluster.node("b").crash();
  await cluster.time.sleep(900);
  assert.equal(client.status().connected, true);
  await cluster.time.sleep(200);
  assert.equal(client.status().connected, false);
  const [gone] = events;
  assert.ok(gone?.type === "disconnected");
  assert.match(gone.message, /ws:\/\/b:7400/);
  await cluster.node("b").start();
  await cluster.until(() => events.length === 2, 60_000);
  assert.equal(events[1]?.type, "connected");
  assert.equal(client.status().connected, true);
  const closing = client.close();
  assert.equal(client.status().connected, false);
  await cluster.time.settled(Promise.all([closing, reading]));
  assert.equal(events.length, 2);
  assert.deepEqual(await client.events().next(), { value: undefined, done: true });
});

test("whoever leaves the loop of a client's events is forgotten", async () => {
  const cluster = await FakeCluster.start({ nodes: ["a"] });
  const client = await cluster.connect();
  for (let n = 0; n < 2 * limits.eventReadersMax; n++) await client.events().return?.();
  const readers = Array.from({ length: limits.eventReadersMax }, () => client.events());
  assert.throws(() => client.events(), { code: "overloaded" });
  await readers[0]?.return?.();
  client.events();
});

const tally = defineFunction({
  state: { sum: crdt.counter() },
  handlers: { add: ({ state }) => (state.sum.add(1), state.sum.value) },
});

for (const direct of [true, false]) {
  test(`calls and watches find another node when their only one stalls (direct: ${direct})`, async () => {
    // Clients begin with a random node, so each is stalled in turn.
    for (let run = 0; run < 9; run++) {
      const seed = 1 + Math.floor(run / 3);
      await using cluster = await createTestCluster({ functions: { tally }, partitions: 8, seed });
      await using caller = await cluster.connect({ direct, timeoutMs: 8_000 });
      await using watcher = await cluster.connect({ direct });
      await caller.get("tally", "a").add();
      const values = watcher.get("tally", "a").watch()[Symbol.asyncIterator]();
      await values.next();
      const { id } = cluster.nodes[run % 3]!;
      cluster.pause(id);
      const waited = cluster.advance(9_000);
      assert.equal(await caller.get("tally", "a").add(), 2);
      await waited;
      const newest = await Promise.race([values.next(), cluster.advance(1)]);
      assert.deepEqual(newest, { done: false, value: { sum: 2 } });
      cluster.resume(id);
    }
  });
}

test("a client that asked a node on the small side of a split finds the majority", async () => {
  const strict = defineFunction({
    state: { sum: crdt.counter() },
    handlers: { add: ({ state }) => state.sum.add(1) },
  });
  await using cluster = await createTestCluster({ functions: { strict }, partitions: 8 });
  const clients = await Promise.all(Array.from({ length: 9 }, () => cluster.connect()));
  cluster.split(["node-1"], ["node-2", "node-3"]);
  await cluster.advance(30_000);
  clients.push(...(await Promise.all(Array.from({ length: 9 }, () => cluster.connect()))));
  for (const client of clients) await client.get("strict", "a").add();
  await Promise.all(clients.map((client) => client.close()));
});

for (const { nodes, replicas } of [
  { nodes: 9, replicas: 3 },
  { nodes: 15, replicas: 5 },
]) {
  test(`a client leaves the small side of a split of ${nodes} nodes with ${replicas} replicas`, async () => {
    const strict = defineFunction({
      state: { sum: crdt.counter() },
      handlers: { add: ({ state }) => state.sum.add(1) },
    });
    await using cluster = await createTestCluster({
      functions: { strict },
      nodes,
      replicas,
      partitions: 16,
    });
    const ids = cluster.nodes.map(({ id }) => id);
    const keys = Array.from({ length: 10 }, (_, n) => `k${n}`);
    const clients = await Promise.all([0, 1, 2].map(() => cluster.connect()));
    for (const client of clients) for (const key of keys) await client.get("strict", key).add();
    cluster.split(ids.slice(0, nodes >> 1), ids.slice(nodes >> 1));
    await cluster.advance(30_000);

    const majority = cluster.node(`node-${nodes}`);
    const outcomes = await Promise.allSettled(keys.map((key) => majority.get("strict", key).add()));
    const served = keys.filter((_, n) => outcomes[n]!.status === "fulfilled");
    assert.ok(served.length > 0);
    // Between the rounds, both sides send their tables.
    for (let round = 0; round < 5; round++) {
      for (const client of clients) for (const key of served) await client.get("strict", key).add();
      await cluster.advance(60_000);
    }
    await Promise.all(clients.map((client) => client.close()));
  });
}

test("a client leaves the small side of a split, also after a partial table from the other side", async () => {
  const cluster = await FakeCluster.start();
  const [a, b] = [cluster.node("a"), cluster.node("b")];
  const client = await cluster.connect();
  const cart = client.get("cart", "alice");
  const call = () => cluster.time.settled(cart.add({ sku: "tea", quantity: 1 }));
  cluster.move(["b"], "a");
  await cluster.time.run({ untilAt: cluster.time.now + 100 });
  await call();

  a.answer = () => ({ type: "failure", code: "unavailable" });
  cluster.owners = ["a"];
  const table = cluster.table();
  a.broadcast({ ...table, members: table.members.slice(0, 1) });
  await cluster.time.run({ untilAt: cluster.time.now + 100 });
  const partition = cluster.partitionOf("cart", "alice") ^ 1;
  b.broadcast({ ...table, full: false, owners: [{ partition, members: [1, 2] }] });
  await cluster.time.run({ untilAt: cluster.time.now + 100 });
  await call();
  assert.deepEqual([a.calls.length, b.calls.length], [1, 2]);
  await cluster.time.settled(client.close());
});
