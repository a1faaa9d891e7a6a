/** Expiry in whole clusters: hidden at once for all, `onExpire` once, and removed later. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { clusterEvents } from "../../../src/node/wiring/cluster-events.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";

const minuteMs = 60_000;
const dayMs = 24 * 60 * minuteMs;

const cart = defineFunction({
  whenSplit: "serve",
  ttlMs: minuteMs,
  state: { items: crdt.map<number>(), count: crdt.counter() },
  handlers: {
    add(ctx, item: string) {
      ctx.state.items.set(item, 1);
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
    look: (ctx) => ctx.state.count.value,
    keepFor(ctx, ms: number) {
      ctx.expireIn(ms);
    },
    keep(ctx) {
      ctx.expireIn(Infinity);
    },
    remind(ctx, inMs: number) {
      ctx.schedule("add", { inMs }, "reminder");
    },
  },
  queries: {
    count: ({ state }) => state.count.value,
    items: ({ state }) => [...state.items.keys()],
  },
});

const shop = defineFunction({
  state: { returned: crdt.counter(), log: crdt.set<string>() },
  handlers: {
    take(ctx, note: string) {
      ctx.state.returned.add(1);
      ctx.state.log.add(note);
    },
    async countOf(ctx, key: string): Promise<number> {
      return ctx.get(cart, key).count();
    },
  },
  queries: {
    returned: ({ state }) => state.returned.value,
    log: ({ state }) => [...state.log.values()],
  },
});

/** What is reserved goes back to the shop when the time is over. */
const reservation = defineFunction({
  whenSplit: "serve",
  state: { pieces: crdt.counter(), extended: crdt.counter() },
  handlers: {
    reserve(ctx, { pieces, forMs }: { pieces: number; forMs: number }) {
      ctx.state.pieces.add(pieces);
      ctx.expireIn(forMs);
      return ctx.state.pieces.value;
    },
    look: (ctx) => ctx.state.pieces.value,
  },
  queries: { pieces: ({ state }) => state.pieces.value },
  onExpire(ctx) {
    const { pieces, extended } = ctx.state;
    if (pieces.value === 99 && extended.value === 0) {
      extended.add(1);
      ctx.expireIn(minuteMs);
      return;
    }
    const caller = ctx.caller.type === "timer" ? ctx.caller.id : ctx.caller.type;
    ctx.send(shop, "main").take(`${ctx.key}:${pieces.value}:${caller}`);
  },
});

/** Unlike the others that expire, it refuses calls during a split. */
const ticket = defineFunction({
  ttlMs: minuteMs,
  state: { rides: crdt.counter() },
  handlers: {
    ride(ctx) {
      ctx.state.rides.add(1);
    },
  },
  queries: { rides: ({ state }) => state.rides.value },
});
const functions = { cart, shop, reservation, ticket };
type Cluster = TestCluster<typeof functions>;

function start(seed: number, nodes = 3): Promise<Cluster> {
  return createTestCluster({ functions, nodes, seed, partitions: 8 });
}

test("an entity expires so long after its last change, for everybody at once", async () => {
  await using cluster = await start(1);
  const a = cluster.client.get("cart", "a");
  assert.equal(await a.add("tea"), 1);
  await cluster.advance(minuteMs - 1_000);
  assert.equal(await a.add("milk"), 2);
  await cluster.advance(minuteMs - 1_000);
  assert.equal(await a.count(), 2);
  await cluster.advance(2_000);
  assert.equal(await a.count(), 0);
  assert.deepEqual(await a.with({ readFrom: "any" }).items(), []);
  assert.equal(await a.look(), 0);
  assert.equal(await cluster.client.get("shop", "s").countOf("a"), 0);
  assert.equal(await a.add("bread"), 1);
  assert.deepEqual(await a.items(), ["bread"]);
});

test("a handler sets another time, or keeps the entity for ever", async () => {
  await using cluster = await start(2);
  const [a, b] = [cluster.client.get("cart", "a"), cluster.client.get("cart", "b")];
  await a.add("tea");
  await a.keepFor(10 * minuteMs);
  await cluster.advance(5 * minuteMs);
  assert.equal(await a.add("milk"), 2);
  await cluster.advance(4 * minuteMs);
  assert.equal(await a.count(), 2);
  await cluster.advance(2 * minuteMs);
  assert.equal(await a.count(), 0);
  await b.add("tea");
  await b.keep();
  await b.add("milk");
  await cluster.skip(60 * minuteMs);
  assert.equal(await b.count(), 2);
});

test("watchers see an expired entity go, also those of a query", async () => {
  await using cluster = await start(3);
  const a = cluster.client.get("cart", "a");
  await a.add("tea");
  const states = a.watch()[Symbol.asyncIterator]();
  const items = a.watch("items")[Symbol.asyncIterator]();
  assert.deepEqual((await states.next()).value, { items: { tea: 1 }, count: 1 });
  assert.deepEqual((await items.next()).value, ["tea"]);
  await cluster.advance(minuteMs / 2);
  await a.add("milk");
  assert.deepEqual((await states.next()).value, { items: { tea: 1, milk: 1 }, count: 2 });
  assert.deepEqual((await items.next()).value, ["tea", "milk"]);
  const before = cluster.time.now;
  assert.deepEqual((await states.next()).value, { items: {}, count: 0 });
  assert.deepEqual((await items.next()).value, []);
  const passedMs = cluster.time.now - before;
  assert.ok(passedMs > minuteMs - 100 && passedMs < minuteMs + 1_000, String(passedMs));
});

test("a timer that is due after the expiry is refused, and an earlier one fires", async () => {
  await using cluster = await start(4);
  const [a, b] = [cluster.client.get("cart", "a"), cluster.client.get("cart", "b")];
  for (const handle of [a, b]) await handle.add("tea");
  await assert.rejects(a.remind(2 * minuteMs), { code: "invalid_argument" });
  await b.remind(minuteMs / 2);
  await cluster.advance(minuteMs + minuteMs / 4);
  assert.deepEqual([await a.count(), await b.count()], [0, 2]);
  await cluster.advance(minuteMs);
  assert.deepEqual([await a.count(), await b.count()], [0, 0]);
});

test("onExpire runs once, when the entity expires, and what it sends arrives", async () => {
  await using cluster = await start(5);
  const a = cluster.client.get("reservation", "a");
  await a.reserve({ pieces: 3, forMs: minuteMs });
  await cluster.advance(minuteMs - 1_000);
  const main = cluster.client.get("shop", "main");
  assert.equal(await main.returned(), 0);
  await cluster.advance(2_000);
  await cluster.settled();
  assert.deepEqual([await main.log(), await main.returned()], [["a:3:"], 1]);
  assert.equal(await a.pieces(), 0);
  await cluster.advance(10 * minuteMs);
  assert.equal(await main.returned(), 1);
});

test("onExpire runs once although its primary dies at that moment", async () => {
  for (const crashAtMs of [0, 0.4, 1, 2, 5]) {
    await using cluster = await start(6, 4);
    const a = cluster.client.get("reservation", "a");
    await a.reserve({ pieces: 3, forMs: minuteMs });
    const primary = cluster.primaryOf("reservation", "a");
    cluster.time.timers.after(minuteMs + crashAtMs - 2, () => {
      cluster.crash(primary);
    });
    await cluster.advance(minuteMs + 10_000);
    await cluster.settled();
    const main = cluster.client.get("shop", "main");
    assert.deepEqual([await main.log(), await main.returned()], [["a:3:"], 1]);
    assert.equal(await a.pieces(), 0);
  }
});

test("whoever calls an expired entity first lets its onExpire run first", async () => {
  for (const seed of [1, 3, 7]) {
    await using cluster = await start(seed);
    const a = cluster.client.get("reservation", "a");
    await a.reserve({ pieces: 3, forMs: minuteMs });
    // Nobody could run it in time.
    const [one, other] = cluster.nodes.map(({ id }) => id);
    cluster.pause(one!);
    cluster.pause(other!);
    await cluster.advance(minuteMs);
    const calls = [1, 2].map((pieces) => a.reserve({ pieces, forMs: minuteMs }));
    cluster.resume(one!);
    cluster.resume(other!);
    assert.deepEqual((await Promise.all(calls)).toSorted(), [1, 3]);
    await cluster.settled();
    const main = cluster.client.get("shop", "main");
    assert.deepEqual([await main.log(), await main.returned()], [["a:3:"], 1]);
  }
});

test("onExpire keeps an entity by another time", async () => {
  await using cluster = await start(8);
  const a = cluster.client.get("reservation", "a");
  await a.reserve({ pieces: 99, forMs: minuteMs });
  await cluster.advance(minuteMs + 1_000);
  assert.equal(await a.pieces(), 99);
  await cluster.advance(minuteMs);
  await cluster.settled();
  assert.equal(await a.pieces(), 0);
  assert.deepEqual(await cluster.client.get("shop", "main").log(), ["a:99:"]);
});

test("what one side of a split keeps, the other does not end", async () => {
  await using cluster = await start(9);
  const [a, b] = [cluster.client.get("cart", "a"), cluster.client.get("cart", "b")];
  for (const handle of [a, b]) await handle.add("tea");
  const primaries = new Set([cluster.primaryOf("cart", "a"), cluster.primaryOf("cart", "b")]);
  const alone = cluster.nodes.map(({ id }) => id).find((id) => !primaries.has(id))!;
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== alone);
  cluster.split([alone], others);
  await cluster.advance(minuteMs / 2);
  // On the larger side a is used on, and b is not.
  const [larger] = others;
  assert.equal(await cluster.node(larger!).get("cart", "a").add("milk"), 2);
  await cluster.advance(minuteMs - 10_000);
  for (const [key, side] of [
    ["a", alone],
    ["b", alone],
    ["b", larger!],
  ] as const) {
    assert.equal(await cluster.node(side).get("cart", key).add(`bread of ${side}`), 1);
  }
  cluster.heal();
  await cluster.settled();
  assert.deepEqual((await a.items()).toSorted(), [`bread of ${alone}`, "milk"]);
  assert.deepEqual(
    (await b.items()).toSorted(),
    [alone, larger!].map((id) => `bread of ${id}`).toSorted(),
  );
  assert.deepEqual([await a.count(), await b.count()], [2, 2]);
});

test("an expired entity is removed within minutes, or after a day if it is served in splits", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 10, partitionCount: 1 });
  cluster.start("a", { join: [] });
  const { time } = cluster;
  await time.sleep(1_000);
  const { partitions } = cluster.running()[0]!.parts;
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  await time.settled(client.get("ticket", "gone").ride());
  await time.settled(client.get("cart", "gone").add("tea"));
  await time.settled(client.get("reservation", "gone").reserve({ pieces: 1, forMs: minuteMs }));
  await time.settled(client.get("cart", "kept").add("tea"));
  await time.settled(client.get("cart", "kept").keep());
  const names = (): readonly string[] => [...(partitions.replica(0)?.entityNames() ?? [])].sort();
  const held = (): readonly string[] =>
    ["ticket", "cart", "reservation"].filter(
      (name) => partitions.replica(0)!.stateBytes(`${name}/gone`) > 0,
    );
  await time.sleep(4 * minuteMs);
  assert.deepEqual(held(), ["ticket", "cart", "reservation"]);
  await time.sleep(10 * minuteMs);
  assert.deepEqual(held(), ["cart", "reservation"]);
  await time.sleep(dayMs + 60 * minuteMs);
  assert.deepEqual(names(), ["cart/kept", "shop/main"]);
  assert.equal(await time.settled(client.get("cart", "gone").count()), 0);
});

test("an expired entity stays while a node is cut off, whose side may keep it alive", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 12, partitionCount: 1 });
  const { time } = cluster;
  for (const id of ["a", "b", "c"]) {
    cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await time.sleep(5_000);
  }
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  await time.settled(client.get("ticket", "mine").ride());
  const replicas = cluster.running().map(({ parts }) => parts.partitions.replica(0)!);
  const primary = replicas.find(({ role }) => role === "primary")!;
  const away = ["a", "b", "c"][replicas.findLastIndex((replica) => replica !== primary)]!;
  cluster.network.split(
    [away],
    ["a", "b", "c"].filter((id) => id !== away),
  );
  await time.sleep(30 * minuteMs);
  assert.ok(primary.stateBytes("ticket/mine") > 0);
  cluster.network.heal();
  await time.sleep(20 * minuteMs);
  assert.equal(primary.stateBytes("ticket/mine"), 0);
});

test("what the smaller side keeps alive is whole, although the larger side has restarted since", async () => {
  await using cluster = await start(13);
  const carts = ["a", "b", "c", "d", "e", "f"];
  for (const key of carts) await cluster.client.get("cart", key).add("tea");
  cluster.split(["node-1", "node-2"], ["node-3"]);
  await cluster.advance(20_000);
  for (const key of carts) await cluster.node("node-3").get("cart", key).keep();
  for (const id of ["node-1", "node-2"]) {
    cluster.crash(id);
    await cluster.restart(id);
    await cluster.advance(20_000);
  }
  await cluster.advance(15 * minuteMs);
  cluster.heal();
  await cluster.advance(90_000);
  for (const key of carts) assert.deepEqual(await cluster.client.get("cart", key).items(), ["tea"]);
});

/** Starts one node, whose cluster time can be moved. */
async function startWithClock() {
  const cluster = await SimulatedCluster.create({ functions, seed: 11, partitionCount: 1 });
  cluster.start("a", { join: [] });
  const { time } = cluster;
  await time.sleep(1_000);
  const { parts } = cluster.running()[0]!;
  const { clock } = parts.foundation.platform;
  /** Two others agree on that time, and with these three the clock is set. */
  const setClock = (byMs: number): void => {
    const now = clock.now();
    const readMs = parts.clusterClock.read(now) + byMs;
    const reading = { readMs, isSynchronized: true, askedAt: now, answeredAt: now };
    parts.clusterClock.sample("b", reading);
    clusterEvents(parts).clockSet(parts.clusterClock.sample("c", reading));
  };
  return { time, setClock, client: await time.settled(cluster.connect<typeof functions>(["a"])) };
}

test("a key comes back that a wrong clock has put only just past its expiry", async () => {
  const { time, setClock, client } = await startWithClock();
  const mine = client.get("ticket", "mine");
  await time.settled(mine.ride());
  setClock(2 * minuteMs);
  await time.sleep(15 * minuteMs);
  assert.equal(await time.settled(mine.rides()), 0);
  setClock(-17 * minuteMs);
  await time.sleep(1_000);
  assert.equal(await time.settled(mine.rides()), 1);
});

slowTest("a clock that is a year ahead for some hours ends nothing for good", async () => {
  const { time, setClock, client } = await startWithClock();
  const [a, b] = [client.get("cart", "a"), client.get("cart", "b")];
  for (const handle of [a, b]) {
    await time.settled(handle.add("tea"));
    await time.settled(handle.keepFor(10 * dayMs));
  }
  const counts = a.watch("count")[Symbol.asyncIterator]();
  assert.equal((await time.settled(counts.next())).value, 1);
  setClock(365 * dayMs);
  assert.equal((await time.settled(counts.next())).value, 0);
  assert.equal(await time.settled(b.add("milk")), 1);
  await time.sleep(5 * 60 * minuteMs);
  setClock(-365 * dayMs);
  await time.sleep(5 * 60 * minuteMs);
  assert.equal(await time.settled(a.count()), 1);
  assert.deepEqual(await time.settled(b.items()), ["milk"]);
});
