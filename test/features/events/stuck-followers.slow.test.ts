/** A following key that is stuck holds up only its own events. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defineSink } from "../../../src/entry/connectors.ts";
import { crdt, defineFunction, event, on } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";
import { slowTest } from "../../support/is-thorough.ts";

interface Order {
  readonly number: number;
  readonly to: readonly string[];
  readonly padding: string;
}

const range = (count: number, from = 0) => Array.from({ length: count }, (_, at) => from + at);
const everybody = [...range(1_200).map((at) => `stuck ${at}`), "zoe"];
const orders = (numbers: readonly number[], to: readonly string[], bytes = 0): Order[] =>
  numbers.map((number) => ({ number, to, padding: "x".repeat(bytes) }));

/** Customers whose keys start with "stuck" hang while `outage.isOn`. */
function createShop({ hearsGaps = false } = {}) {
  const outage = { isOn: true };
  const shop = defineFunction({
    state: { count: crdt.counter() },
    events: { placed: event<Order>() },
    eventsKept: 5,
    handlers: {
      place(ctx, all: readonly Order[]) {
        for (const order of all) ctx.emit("placed", order);
        ctx.state.count.add(all.length);
      },
    },
  });
  const gaps = [
    on(shop.events.gap, () => ["stuck", "ann"], "resync"),
    on(shop.events.gap, "resync"),
  ];
  const customer = defineFunction({
    state: { got: crdt.map<number | string>() },
    follows: [
      on(shop.events.placed, ({ to }) => (to[0] === "everybody" ? everybody : to), "charge"),
      on(shop.events.placed, "charge"),
      ...(hearsGaps ? gaps : []),
    ],
    handlers: {
      async charge({ key, state, sleep }, { number }: Order) {
        if (outage.isOn && key.startsWith("stuck")) await sleep(60_000);
        state.got.set(String(state.got.size), number);
      },
      resync: ({ state }, gap: object) =>
        state.got.set(String(state.got.size), JSON.stringify(gap)),
      join: (ctx) => ctx.follow(shop, "s"),
    },
    queries: { got: ({ state }) => range(state.got.size).map((at) => state.got.get(String(at))) },
  });
  return { outage, functions: { shop, customer } };
}

async function openShop({ nodes = 1, hearsGaps = false } = {}) {
  const { outage, functions } = createShop({ hearsGaps });
  // With one partition, all keys share a relay.
  const cluster = await createTestCluster({ functions, nodes, partitions: 1 });
  return {
    cluster,
    got: (key: string) => cluster.client.get("customer", key).got(),
    async place(all: readonly Order[]) {
      await cluster.client.get("shop", "s").place(all);
      await cluster.advance(100);
    },
    async recover() {
      outage.isOn = false;
      await cluster.advance(70_000);
      await cluster.settled();
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

for (const way of ["on", "ctx.follow"]) {
  describe(`a stuck key that follows by ${way}`, () => {
    const to = way === "on" ? ["stuck", "ann"] : [];
    const open = async (options: Parameters<typeof openShop>[0]) => {
      const shop = await openShop(options);
      for (const key of way === "on" ? [] : ["stuck", "ann"])
        await shop.cluster.client.get("customer", key).join();
      return shop;
    };

    it("delays no other key, and catches up in order after a failover", async () => {
      await using shop = await open({ nodes: 3 });
      await shop.place(orders(range(400), to, 2_000));
      await shop.cluster.advance(5_000);
      assert.deepEqual(await shop.got("ann"), range(400));
      shop.cluster.crash(shop.cluster.primaryOf("shop", "s"));
      await shop.recover();
      assert.deepEqual(await shop.got("stuck"), range(400));
    });

    for (const hearsGaps of way === "on" ? [true] : [true, false]) {
      const sequel = hearsGaps ? "gets the state" : "one failed call says so";
      it(`alone misses events when the feed is full, and ${sequel}`, async () => {
        await using shop = await open({ hearsGaps });
        const node = shop.cluster.node("node-1");
        const total = (of: "missed" | "waiting" | "kept") =>
          node.stats().functions.reduce((sum, { events }) => sum + events![of], 0);
        for (const number of range(60)) await shop.place(orders([number], to, 200_000));
        const missed = total("missed");
        const reports = node.failedSends().map(({ target, message }) => `${target}: ${message}`);
        const report = new RegExp(
          `^customer/stuck: .* missed ${missed} events of shop/s up to 20.*$`,
        );
        assert.match(reports.join("\n"), hearsGaps ? /^$/ : report);
        await shop.recover();
        await shop.place(orders([60], to));
        const gap = JSON.stringify({ missed: 58, state: { count: 60 } });
        const rest = hearsGaps ? [gap] : range(58 - missed, 2 + missed);
        assert.deepEqual(await shop.got("stuck"), [0, 1, ...rest, 60]);
        assert.deepEqual(await shop.got("ann"), range(61));
        assert.deepEqual([total("waiting"), total("kept")], [0, 5]);
        for (const { sender, id } of node.failedSends()) await node.redeliver(sender, id);
        await shop.cluster.advance(5_000);
        assert.equal(node.failedSends().length, reports.length, "a retry cannot bring them back");
      });
    }
  });
}

describe("stuck keys", () => {
  slowTest("delay no other key when there are 1,200 of them", async () => {
    await using shop = await openShop();
    await shop.place(orders(range(10), ["everybody"]));
    await shop.cluster.advance(5_000);
    assert.deepEqual(await shop.got("zoe"), range(10));
    await shop.recover();
    assert.deepEqual(await shop.got("stuck 999"), range(10));
  });

  it("lose nothing to the events that other keys have received", async () => {
    await using shop = await openShop();
    for (const number of range(60))
      await shop.place([...orders([number], ["stuck"], 20_000), ...orders([0], ["ann"], 200_000)]);
    await shop.recover();
    assert.deepEqual(await shop.got("stuck"), range(60));
  });

  it("that are declared recipients hold up their source rather than miss events", async () => {
    await using shop = await openShop({ nodes: 3 });
    let count = 0;
    await assert.rejects(async () => {
      for (; count < 60; count++) await shop.place(orders([count], ["stuck", "ann"], 200_000));
    }, /its events that wait for customer fill their room/);
    assert.ok(count > 40, `${count} were accepted`);
    shop.cluster.crash(shop.cluster.primaryOf("shop", "s"));
    await shop.recover();
    await shop.place(orders([count], ["stuck", "ann"], 200_000));
    for (const key of ["stuck", "ann"]) assert.deepEqual(await shop.got(key), range(count + 1));
  });

  it("of a sink delay no other key of that sink", async () => {
    const { shop } = createShop().functions;
    let publishedCount = 0;
    const sink = defineSink({
      follows: [on(shop.events.placed, ({ to }) => to, "put")],
      to: {
        publish({ key }) {
          if (key === "stuck") return Promise.reject(new Error("down"));
          publishedCount += 1;
          return Promise.resolve();
        },
      },
    });
    await using cluster = await createTestCluster({ functions: { shop, sink }, nodes: 1 });
    for (const number of range(300))
      await cluster.client.get("shop", "s").place(orders([number], ["stuck", "ann"], 20_000));
    await cluster.advance(20_000);
    assert.equal(publishedCount, 300);
  });

  it("catch up in a cluster that a backup was restored into", async () => {
    const { outage, functions } = createShop();
    const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
    const { time } = cluster;
    for (const id of ["old", "fresh"]) cluster.start(id, { join: [] });
    await time.sleep(1_000);
    const [old, fresh] = [cluster.life("old").node!, cluster.life("fresh").node!];
    const all = orders(range(50), ["stuck"], 20_000);
    await time.settled(old.get<typeof functions.shop>("shop", "s").place(all));
    const { id: cut } = await time.settled(old.backups.takeCut());
    const backup = old.readPartition(0, { functions: ["shop"], after: "", form: "images", cut });
    const entry = (await time.settled(collect(backup))).flat()[0] as ImageEntry;
    outage.isOn = false;
    for (const step of ["reserve", "fill"] as const)
      await time.settled(fresh.restoreKey(entry, { step, backup: "b" }));
    await time.sleep(30_000);
    const got = fresh.get<typeof functions.customer>("customer", "stuck").got();
    assert.deepEqual(await time.settled(got), range(50));
  });
});
