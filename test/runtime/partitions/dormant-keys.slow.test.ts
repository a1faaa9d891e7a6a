/** Timers, expiry and events of keys that are packed or cold, also after a failover or a deploy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import type { EventStats } from "../../../src/features/events/event-stats.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const minuteMs = 60_000;
const dueMs = 6 * minuteMs;
const keys = ["a", "b", "c", "d", "e", "f"];

const alarm = defineFunction({
  state: { lateMs: crdt.register<number[]>([]), filler: crdt.register("") },
  handlers: {
    set(ctx, bytes: number) {
      ctx.state.filler.set("x".repeat(bytes));
      ctx.schedule("ring", { inMs: dueMs }, ctx.now() + dueMs);
    },
    ring({ state, now }, at: number) {
      state.lateMs.set([...state.lateMs.value, now() - at]);
    },
  },
  queries: { lateMs: ({ state }) => state.lateMs.value },
});

const orderOf = (eventsKeptMs: number) =>
  defineFunction({
    state: {},
    events: { paid: event() },
    eventsKeptMs,
    handlers: { pay: (ctx) => ctx.emit("paid") },
  });
const order = orderOf(dueMs);

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: ({ state }) => state.count.add(1) },
  queries: { count: ({ state }) => state.count.value },
});

const audit = defineFunction({
  state: { count: crdt.counter() },
  follows: [on(order.events.paid, () => "all", "add")],
  handlers: { add: ({ state }) => state.count.add(1) },
  queries: { count: ({ state }) => state.count.value },
});

const cart = defineFunction({
  ttlMs: dueMs,
  state: { count: crdt.counter() },
  handlers: { add: ({ state }) => state.count.add(1) },
  queries: { count: ({ state }) => state.count.value },
});

const hold = defineFunction({
  ttlMs: dueMs,
  state: { count: crdt.counter() },
  handlers: { add: ({ state }) => state.count.add(1) },
  onExpire(ctx) {
    ctx.send(tally, "expired").add();
  },
});

const typo = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    set: (ctx) => ctx.schedule("ring", { inMs: 1_000 }),
    ring: () => assert.fail("a bad release"),
  },
});

const functions = { typo, alarm, order, tally, cart, hold, audit };
type Name = keyof typeof functions;

/** Starts a cluster with one partition, in which idle keys take the given form. */
async function start(form: "packed" | "cold", ids = ["a", "b", "c"]) {
  const isCold = form === "cold";
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    coldKeys: isCold,
    buggify: { evictAlways: isCold, lapsedKeptMs: 2 * minuteMs },
  });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(20_000);
  const primary = (): LatticeNode =>
    cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
  const replica = () => primary().parts.partitions.replica(0)!;
  return {
    cluster,
    time,
    primary,
    replica,
    get: <N extends Name>(name: N, key: string) => primary().get<(typeof functions)[N]>(name, key),
    each: <T>(call: (key: string) => Promise<T>) => time.settled(Promise.all(keys.map(call))),
    eventCount: () =>
      primary().parts.hooks.stats.flatMap(
        (of) => (of(["order"])[0] as { events?: EventStats } | undefined)?.events?.kept ?? [],
      )[0],
    assertIdle: (...names: Name[]): void => {
      for (const name of names.flatMap((one) => keys.map((key) => `${one}/${key}`))) {
        assert.notEqual(replica().summary(name), undefined, `${name} is awake`);
        assert.equal(replica().isCold(name), isCold, `${name} is not ${form}`);
      }
    },
  };
}

type Stage = Awaited<ReturnType<typeof start>>;

const incidents: Record<string, (stage: Stage) => void> = {
  "in a calm cluster": () => undefined,
  "after a failover": ({ cluster, primary }) => cluster.crash(primary().status().node),
  "after a power cut": ({ cluster }) => {
    const ids = [...cluster.lives.keys()];
    for (const id of ids) cluster.powerOff(id);
    for (const id of ids) cluster.start(id, { join: ids.filter((other) => other !== id) });
  },
};

for (const form of ["packed", "cold"] as const) {
  for (const [when, incident] of Object.entries(incidents)) {
    test(`${form} keys fire timers, expire and drop events on time, ${when}`, async () => {
      const stage = await start(form);
      const { time, get, each, primary, replica, assertIdle, eventCount } = stage;
      await each((key) => get("alarm", key).set(2_000));
      await each((key) => get("order", key).pay());
      await each((key) => get("cart", key).add());
      await each((key) => get("hold", key).add());
      await time.sleep(2 * minuteMs);
      incident(stage);
      await time.sleep(2 * minuteMs);
      assertIdle("alarm", "order", "cart", "hold");
      assert.deepEqual([primary().status().timers, eventCount()], [12, 6]);

      await time.sleep(2 * minuteMs - 5_000);
      assert.deepEqual([primary().status().timers, eventCount()], [12, 6]);
      await time.sleep(15_000);
      assert.deepEqual([primary().status().timers, eventCount()], [0, 0]);
      for (const lateMs of await each((key) => get("alarm", key).lateMs())) {
        assert.equal(lateMs.length, 1);
        assert.ok(lateMs[0]! >= 0 && lateMs[0]! < 100, `${lateMs[0]} ms late`);
      }

      await time.sleep(4 * minuteMs);
      assert.equal(await time.settled(get("tally", "expired").count()), 6);
      for (const name of keys.flatMap((key) => [`cart/${key}`, `hold/${key}`])) {
        assert.equal(replica().glance(name)?.dead, true, name);
      }
      await each((key) => get("order", key).pay());
      await time.sleep(5_000);
      assert.equal(await time.settled(get("audit", "all").count()), 12);
      assert.equal(primary().parts.foundation.defects.count, 0);
    });
  }

  test(`a ${form} key that is read again and again keeps its timer`, async () => {
    const { time, get, each, primary, assertIdle } = await start(form, ["a"]);
    await each((key) => get("alarm", key).set(0));
    await time.sleep(4 * minuteMs);
    assertIdle("alarm");
    for (let round = 0; round < 23; round++) {
      await each((key) => get("alarm", key).lateMs());
      await time.sleep(5_000);
      assert.equal(primary().status().timers, 6);
    }
    await time.sleep(6_000);
    assert.equal((await each((key) => get("alarm", key).lateMs())).flat().length, 6);
  });

  test(`a deploy that adds onExpire and keeps events less long reaches ${form} keys`, async () => {
    const { time, get, each, primary, assertIdle, eventCount } = await start(form, ["a"]);
    await each((key) => get("order", key).pay());
    await each((key) => get("cart", key).add());
    await time.sleep(3 * minuteMs);
    assertIdle("order", "cart");
    primary().parts.replaceFunctions({ tally, cart: hold, order: orderOf(minuteMs) });
    await time.sleep(1_000);
    assert.deepEqual([primary().status().timers, eventCount()], [6, 0]);
    assertIdle("cart");
    await time.sleep(3 * minuteMs);
    assert.equal(await time.settled(get("tally", "expired").count()), 6);
  });

  test(`a new follower applies to ${form} keys from their next change, and a new ttlMs at once`, async () => {
    const { time, get, each, primary, assertIdle } = await start(form, ["a"]);
    primary().parts.replaceFunctions({ order, tally });
    await each((key) => get("order", key).pay());
    await each((key) => get("tally", key).add());
    await time.sleep(3 * minuteMs);
    primary().parts.replaceFunctions({ order, audit, tally: cart });
    await time.sleep(1_000);
    assertIdle("order");
    await time.settled(get("order", "a").pay());
    await time.sleep(dueMs + 1_000);
    assert.equal(await time.settled(get("audit", "all").count()), 1);
    assert.deepEqual(await each((key) => get("tally", key).count()), [0, 0, 0, 0, 0, 0]);
  });

  test(`a node that sleeps wakes for the timers of ${form} keys, but not for upkeep`, async () => {
    const { time, get, each, primary, replica, assertIdle } = await start(form, ["a"]);
    await each((key) => get("order", key).pay());
    await each((key) => get("cart", key).add());
    await time.sleep(1_000);
    await each((key) => get("alarm", key).set(0));
    await time.sleep(3 * minuteMs);
    assertIdle("alarm", "order", "cart");
    assert.equal(primary().parts.scheduler.nextDueAt(), replica().glance("alarm/a")!.timers[0]!.at);
  });
}

test("a new primary reads cold keys only when they are due soon, a few at a time", async (t) => {
  const stage = await start("cold");
  const { cluster, time, get, each, assertIdle } = stage;
  await each((key) => get("alarm", key).set(200_000));
  await time.sleep(2 * minuteMs);
  const glances = cluster
    .running()
    .map(({ parts }) => t.mock.method(parts.partitions.replica(0)!, "glance").mock);
  const announcedAt: number[] = [];
  for (const { parts } of cluster.running()) {
    parts.hooks.onCommit.push(
      (_, { name }) => name.startsWith("alarm/") && announcedAt.push(time.now),
    );
  }
  incidents["after a failover"]!(stage);
  await time.sleep(2 * minuteMs);
  assert.deepEqual(
    glances.flatMap(({ calls }) => calls),
    [],
  );
  await time.sleep(2 * minuteMs - 5_000);
  assertIdle("alarm");
  assert.deepEqual([announcedAt.length, new Set(announcedAt).size], [6, 3]);
});

test("the timers of cold keys wait while there is no majority, and then fire once", async () => {
  const { cluster, time, get, each, primary } = await start("cold");
  await each((key) => get("alarm", key).set(0));
  await time.sleep(dueMs - 80_000);
  const node = primary();
  const others = [...cluster.lives.keys()].filter((id) => id !== node.status().node);
  for (const id of others) cluster.pause(id);
  await time.sleep(90_000);
  assert.equal(node.status().counters.timersFired, 0);
  for (const id of others) cluster.resume(id);
  await time.sleep(minuteMs);
  const rings = await each((key) => get("alarm", key).lateMs());
  assert.deepEqual(
    rings.map(({ length }) => length),
    [1, 1, 1, 1, 1, 1],
  );
});

for (const [incident, befall] of Object.entries(incidents)) {
  test(`keys with failed sends go cold, and their sends are still listed, ${incident}`, async () => {
    const stage = await start("cold");
    const { time, each, get, primary, assertIdle } = stage;
    await each((key) => get("typo", key).set());
    await time.sleep(minuteMs);
    befall(stage);
    await time.sleep(minuteMs);
    assertIdle("typo");
    assert.deepEqual(
      primary()
        .failedSends({})
        .map(({ sender }) => sender.slice(-1))
        .sort(),
      keys,
    );
    assert.equal(primary().parts.hooks.reports.refusedCount!(), keys.length);
    const [first] = primary().failedSends({ key: "a" });
    await time.settled(primary().discardFailed(first!.sender, first!.id));
    assert.equal(primary().parts.hooks.reports.refusedCount!(), keys.length - 1);
  });
}
