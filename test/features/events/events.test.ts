/** Events of entities in whole clusters: readers, `on`, and keys that follow. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { z } from "zod";
import { launchInspectable } from "../../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { crdt, defineFunction, event, internal, on } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { collect } from "../../support/collect.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { nextOf } from "../../support/next-of.ts";

interface Said {
  readonly text: string;
  readonly to?: readonly string[];
  readonly padding?: string;
}

const room = defineFunction({
  whenSplit: "serve",
  state: { count: crdt.counter() },
  events: { said: event<Said>(), rated: z.coerce.number().max(5), closed: event() },
  eventsKept: 5,
  eventsKeptMs: 600_000,
  handlers: {
    say(ctx, all: readonly Said[]) {
      for (const said of all) ctx.emit("said", said);
      ctx.state.count.add(all.length);
    },
    rate: (ctx, stars: string) => ctx.emit("rated", stars),
    regret(ctx) {
      ctx.emit("closed");
      ctx.fail("not_found", "no");
    },
    close(ctx) {
      ctx.emit("closed");
      ctx.delete();
    },
    expire: (ctx) => ctx.expireIn(1_000),
  },
  onExpire: (ctx) => ctx.emit("closed"),
});

const user = defineFunction({
  whenSplit: "serve",
  state: { heard: crdt.map<string>() },
  follows: [
    on(room.events.said, ({ to }) => to, "hear"),
    on(room.events.said, "hear"),
    on(room.events.closed, (_, key) => `owner of ${key}`, "mourn"),
    on(room.events.gap, () => "slow", "resync"),
  ],
  handlers: {
    hear: internal(({ state, caller, fail }, { text }: Said) => {
      if (text === "rude") fail("invalid_argument", "not here");
      assert.deepEqual(caller, { type: "function", functionName: "room", key: "r" });
      state.heard.set(String(state.heard.size), text);
    }),
    mourn: ({ state }) => state.heard.set(String(state.heard.size), "closed"),
    resync: ({ state }, gap: object) =>
      state.heard.set(String(state.heard.size), JSON.stringify(gap)),
    join: (ctx) => ctx.follow(room, "r"),
    async stumble(ctx) {
      await ctx.follow(room, "r");
      ctx.fail("not_found", "no");
    },
    quit: (ctx) => ctx.unfollow(room, "r"),
    remove: (ctx) => ctx.delete(),
    nap: (ctx) => ctx.sleep(8_000),
  },
  queries: {
    heard: ({ state }) => numbers(state.heard.size).map((at) => state.heard.get(at)),
  },
});

const functions = { room, user };
type Cluster = TestCluster<typeof functions>;

function numbers(count: number): string[] {
  return Array.from({ length: count }, (_, number) => String(number));
}

function say({ client }: Cluster, texts: readonly string[], ...to: string[]): Promise<void> {
  return client.get("room", "r").say(texts.map((text) => ({ text, to })));
}

async function heard(cluster: Cluster, key: string): Promise<unknown[]> {
  await cluster.settled();
  return cluster.client.get("user", key).heard();
}

function deliveredCount({ nodes }: Cluster): number {
  return nodes.reduce((sum, node) => sum + node.status().counters.outboxDelivered, 0);
}

describe("a reader of events", () => {
  it("gets those that are kept, then new ones, and goes on behind a cursor", async () => {
    await using cluster = await createTestCluster({ functions });
    await say(cluster, numbers(7));
    const staying = await cluster.connect({ direct: false });
    const kept = await collect(cluster.client.get("room", "r").events(), 5);
    assert.deepEqual(kept[0]!.data, { text: "2", to: [] });
    const after = kept[3]!.cursor;
    const handles = [staying.get("room", "r"), cluster.node("node-1").get("room", "r")];
    const readers = handles.map((handle) => nextOf(handle.events({ after })));
    for (const next of readers) assert.deepEqual(await next(), kept[4]);
    await cluster.client.get("room", "r").rate("4");
    for (const next of readers) assert.equal((await next()).data, 4);
  });

  it("misses nothing when the primary dies, or the key is deleted", async () => {
    await using cluster = await createTestCluster({ functions });
    const handle = cluster.client.get("room", "r");
    await handle.rate("0");
    const reading = collect(handle.events({ after: "now" }), 4);
    await cluster.advance(100);
    await handle.rate("1");
    cluster.crash(cluster.primaryOf("room", "r"));
    await handle.rate("2");
    await handle.close();
    await handle.rate("3");
    assert.deepEqual(
      (await reading).map(({ type, data }) => data ?? type),
      [1, 2, "closed", 3],
    );
  });

  it("is told what is kept no longer, by number or by age, and gets the state", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const handle = cluster.client.get("room", "r");
    const behind = (after: string | undefined) => nextOf(handle.events({ after }))();
    await say(cluster, ["a"]);
    const { cursor } = await behind(undefined);
    await say(cluster, numbers(5));
    assert.equal((await behind(cursor)).type, "said");
    await say(cluster, ["b"]);
    const gap = await behind(cursor);
    assert.deepEqual([gap.type, gap.data], ["gap", { missed: 6, state: { count: 7 } }]);
    await say(cluster, ["c"]);
    assert.equal((await behind(gap.cursor)).type, "said");
    await cluster.advance(601_000);
    assert.deepEqual((await behind(gap.cursor)).data, { missed: 1, state: { count: 8 } });
    await cluster.client.get("room", "other").say([{ text: "" }, { text: "" }]);
    const foreign = await nextOf(cluster.client.get("room", "other").events({ after: cursor }))();
    assert.deepEqual(foreign.data, { missed: null, state: { count: 2 } });
    await assert.rejects(behind("7"), { code: "invalid_argument", message: /after must be/ });
  });

  it("gets nothing of a run that fails, or whose event is refused", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const handle = cluster.client.get("room", "r");
    await assert.rejects(handle.regret(), { code: "not_found" });
    await assert.rejects(handle.rate("6"), { code: "invalid_argument", message: /rated: Too big/ });
    await assert.rejects(say(cluster, ["x".repeat(300_000)]), { code: "too_large" });
    await handle.rate("5");
    assert.equal((await nextOf(handle.events())()).data, 5);
  });

  it("ends when it is left while it waits, or its client is closed", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const events = cluster.client.get("room", "r").events();
    const left = events[Symbol.asyncIterator]();
    const [waiting, all] = [left.next(), collect(events)];
    await cluster.advance(100);
    await left.return!();
    await cluster.client.close();
    assert.deepEqual([(await waiting).done, await all], [true, []]);
  });

  it("finds none of a key that only emits, some time after that has expired", async () => {
    const bell = defineFunction({
      state: {},
      ttlMs: 1_000,
      events: { rang: event() },
      handlers: { ring: (ctx) => ctx.emit("rang") },
    });
    const buggify = { lapsedKeptMs: 1_000, tombstoneMs: 1_000 };
    const cluster = await SimulatedCluster.create({ functions: { bell }, seed: 1, buggify });
    cluster.start("a", { join: [] });
    await cluster.time.sleep(1_000);
    const node = cluster.running()[0]!;
    const keptCount = () => node.stats().functions[0]!.events!.kept;
    await cluster.time.settled(node.get<typeof bell>("bell", "b").ring());
    assert.equal(keptCount(), 1);
    await cluster.time.sleep(120_000);
    assert.equal(keptCount(), 0);
  });

  it("leaves the name to a function that has a query `events`", async () => {
    const old = defineFunction({ state: {}, handlers: {}, queries: { events: () => 7 } });
    await using cluster = await createTestCluster({ functions: { old }, nodes: 1 });
    assert.equal(await cluster.client.get("old", "k").events(), 7);
    assert.equal(await cluster.node("node-1").get("old", "k").events(), 7);
  });
});

describe("on", () => {
  it("delivers more events than an outbox holds, once and in order, through a crash", async () => {
    await using cluster = await createTestCluster({ functions });
    await say(cluster, numbers(1_500), "ann", "bob");
    await cluster.advance(200);
    cluster.crash(cluster.primaryOf("room", "r"));
    for (const key of ["ann", "bob"]) assert.deepEqual(await heard(cluster, key), numbers(1_500));
  });

  it("delivers one event to more keys than an outbox holds", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    await say(cluster, ["a"], ...numbers(1_500), "7");
    assert.deepEqual(await heard(cluster, "7"), ["a"]);
    assert.equal((await collect(cluster.client.keys("user"))).length, 1_500);
  });

  it("delivers the last event of a key that is deleted, or expires", async () => {
    await using cluster = await createTestCluster({ functions });
    await cluster.client.get("room", "a").close();
    await cluster.client.get("room", "b").expire();
    await cluster.advance(2_000);
    for (const key of "ab") assert.deepEqual(await heard(cluster, `owner of ${key}`), ["closed"]);
    assert.deepEqual(await collect(cluster.client.keys("room")), []);
  });

  it("gives the events of the smaller side of a split their place when it heals", async () => {
    await using cluster = await createTestCluster({ functions });
    await say(cluster, ["before"], "ann");
    cluster.split(["node-1"], ["node-2", "node-3"]);
    await cluster.advance(15_000);
    for (const [id, text] of [
      ["node-1", "a"],
      ["node-2", "b"],
      ["node-1", "c"],
    ] as const) {
      await cluster
        .node(id)
        .get("room", "r")
        .say([{ text, to: ["ann"] }]);
    }
    cluster.heal();
    assert.deepEqual(await heard(cluster, "ann"), ["before", "b", "a", "c"]);
  });

  it("goes on behind an event that is refused, or names no valid key", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    await say(cluster, ["lost"], "");
    await say(cluster, ["rude", "kind"], "ann");
    assert.deepEqual(await heard(cluster, "ann"), ["kind"]);
    const failed = cluster.node("node-1").failedSends();
    assert.deepEqual(
      failed.map(({ operation }) => operation),
      ["(reroute)", "(on)hear"],
    );
  });

  it("lets a source go on past a slow follower, who is told of the gap", async () => {
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const stats = () => cluster.node("node-1").stats().functions[0]!.events!;
    const napping = cluster.client.get("user", "slow").nap();
    const padding = "x".repeat(200_000);
    await Promise.all(
      numbers(80).map((text) =>
        cluster.client.get("room", "r").say([{ text, to: ["slow"], padding }]),
      ),
    );
    assert.deepEqual({ ...stats(), bytes: 0 }, { kept: 40, waiting: 40, missed: 38, bytes: 0 });
    assert.ok(stats().bytes < 8 * 1024 * 1024);
    await napping;
    await cluster.settled();
    await say(cluster, ["next"], "slow");
    const gap = JSON.stringify({ missed: 78, state: { count: 80 } });
    assert.deepEqual(await heard(cluster, "slow"), [...numbers(2), gap, "next"]);
    assert.equal(stats().kept, 5);
  });

  it("keeps events while the source runs code that does not know its follower", async () => {
    await using cluster = await createTestCluster({ functions });
    const deploy = async (version: object): Promise<void> => {
      for (const { id } of cluster.nodes) {
        await cluster.leave(id);
        await cluster.restart(id, { functions: version as typeof functions });
        await cluster.settled();
      }
    };
    await say(cluster, ["a"], "ann");
    await deploy({ room });
    await say(cluster, numbers(20), "ann");
    await deploy(functions);
    assert.deepEqual(await heard(cluster, "ann"), ["a", ...numbers(20)]);
  });
});

describe("ctx.follow", () => {
  it("gets the events from then on, once, until it unfollows", async () => {
    await using cluster = await createTestCluster({ functions });
    const ann = cluster.client.get("user", "ann");
    await say(cluster, ["early"]);
    await ann.join();
    await ann.join();
    await say(cluster, ["a", "b"]);
    await cluster.settled();
    assert.deepEqual([await ann.quit(), await ann.quit()], [true, false]);
    await say(cluster, ["away"]);
    await ann.join();
    await say(cluster, ["c"]);
    assert.deepEqual(await heard(cluster, "ann"), ["a", "b", "c"]);
  });

  it("ends with a delete or a run that fails, and then costs the source nothing", async () => {
    await using cluster = await createTestCluster({ functions });
    await cluster.client.get("user", "ann").join();
    await cluster.client.get("user", "ann").remove();
    await assert.rejects(cluster.client.get("user", "bob").stumble(), { code: "not_found" });
    await say(cluster, ["a"]);
    assert.deepEqual([await heard(cluster, "ann"), await heard(cluster, "bob")], [[], []]);
    const before = deliveredCount(cluster);
    await say(cluster, ["b"]);
    await cluster.settled();
    assert.equal(deliveredCount(cluster), before);
    assert.deepEqual(
      cluster.nodes.flatMap((node) => node.status().undefinedFunctions),
      [],
    );
  });

  it("goes on in a cluster that a backup was restored into", async (t) => {
    const options = { functions, listen: { port: 0 }, logger: "silent" } as const;
    const launch = () => launchInspectable(options, { ways: new Map(), partitionCount: 1 });
    const [old, fresh] = await Promise.all([launch(), launch()]);
    t.after(() => Promise.all([old.stop(), fresh.stop()]));
    const idle = () => until("all has arrived", patienceMs, () => whyBusy([fresh]) === undefined);
    await old.get<typeof user>("user", "ann").join();
    const backup = old.readPartition(0, { functions: undefined, after: "", form: "images" });
    for (const entry of (await collect(backup)).flat()) await fresh.writeState(entry);
    await idle();
    await fresh.get<typeof room>("room", "r").say([{ text: "again" }]);
    await idle();
    assert.deepEqual(await fresh.get<typeof user>("user", "ann").heard(), ["again"]);
  });

  slowTest("is restored with more sources than its outbox holds calls", async () => {
    const fan = defineFunction({
      state: { heard: crdt.counter() },
      follows: [on(room.events.rated, "hear")],
      handlers: {
        join: (ctx, key: string) => ctx.follow(room, key),
        hear: ({ state }) => state.heard.add(1),
      },
      queries: { heard: ({ state }) => state.heard.value },
    });
    const options = { functions: { room, fan }, seed: 1, partitionCount: 1 };
    const cluster = await SimulatedCluster.create(options);
    const { time } = cluster;
    for (const id of ["old", "fresh"]) cluster.start(id, { join: [] });
    await time.sleep(500);
    const [old, fresh] = [cluster.life("old").node!, cluster.life("fresh").node!];
    const keys = numbers(1_500);
    for (const key of keys) await time.settled(old.get<typeof fan>("fan", "ann").join(key));
    const backup = old.readPartition(0, { functions: ["fan"], after: "", form: "images" });
    const [entry] = (await time.settled(collect(backup))).flat();
    assert.equal(await time.settled(fresh.writeState(entry!)), "written");
    await time.sleep(5_000);
    for (const key of keys) await time.settled(fresh.get<typeof room>("room", key).rate("1"));
    await time.sleep(5_000);
    assert.equal(await time.settled(fresh.get<typeof fan>("fan", "ann").heard()), keys.length);
    assert.equal(whyBusy([fresh]), undefined);
  });

  slowTest(
    "costs the source 32 calls an event for ten thousand keys that join at once",
    async () => {
      await using cluster = await createTestCluster({ functions, nodes: 1, partitions: 64 });
      await Promise.all(numbers(10_000).map((key) => cluster.client.get("user", key).join()));
      await cluster.settled();
      const before = deliveredCount(cluster);
      await say(cluster, ["a", "b"]);
      assert.deepEqual(await heard(cluster, "9999"), ["a", "b"]);
      assert.equal(deliveredCount(cluster) - before, 2 * (32 + 10_000));
    },
  );
});

it("following one's own function, or sending to a query, is refused with the way out", async () => {
  const user = defineFunction({
    state: { posts: crdt.counter() },
    events: { posted: event() },
    handlers: {
      follow: (ctx): Promise<void> => ctx.follow(user, "other"),
      count: (ctx): void => (ctx.send(user, "other") as unknown as { posts(): void }).posts(),
    },
    queries: { posts: (ctx) => ctx.state.posts.value },
  });
  await using cluster = await createTestCluster({ functions: { user }, nodes: 1 });
  const ann = cluster.client.get("user", "ann");
  await assert.rejects(ann.follow(), /cannot follow itself, so split it in two/);
  await assert.rejects(ann.count(), /posts is a query of user.*use ctx\.get/);
});
