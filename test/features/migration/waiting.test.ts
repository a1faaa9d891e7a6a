/** Work that waits for its key while the functions are replaced. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal, type Functions, type HandlerContext } from "latticework";
import { orderState, shopFunctions } from "../../simulation/workload/deploy-functions.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

async function nodeWith<F extends Functions>(functions: F) {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 4 });
  cluster.start("a", { join: [] });
  const { time } = cluster;
  await time.sleep(1_000);
  const client = await time.settled(cluster.connect<F>(["a"]));
  const node = cluster.life("a").node!;
  const stored = (name: string) =>
    node.parts.partitions.replica(node.parts.partitions.partitionOf(name))!.glance(name)!;
  return { time, client, node, stored };
}

for (const [from, to] of [
  [1, 2],
  [2, 1],
] as const) {
  for (const way of ["sell", "sendToSelf", "schedule", "start"] as const) {
    test(`a transaction by ${way} that waits from version ${from} to ${to} does not escape migrate`, async () => {
      const { time, client, node, stored } = await nodeWith(shopFunctions(from));
      const shop = client.get("shop", "{s}");
      const sale = { order: "{s}1", euros: 5, delayMs: 100 };
      const stall = () => shop.stall({ ...sale, delayMs: 500 });
      const calls = way === "sell" ? [stall(), shop.sell(sale)] : [shop[way](sale), stall()];
      await time.sleep(500);
      await node.reload(shopFunctions(to));
      await time.settled(Promise.all(calls));
      await time.sleep(5_000);
      await node.reload(shopFunctions(2));
      await time.settled(client.get("order", "{s}1").charge({ ...sale, euros: 1 }));
      assert.deepEqual(plainOf(stored("order/{s}1"), orderState), { euros: 6, cents: 600 });
    });
  }
}

test("a transaction that waits for another key during a deploy does not escape migrate", async () => {
  const { time, client, node, stored } = await nodeWith(shopFunctions(1));
  const sale = { order: "{s}1", euros: 5, delayMs: 0 };
  const holding = client.get("order", "{s}1").charge({ ...sale, euros: 1, delayMs: 1_000 });
  const calls = [holding, client.get("shop", "{s}").sell(sale)];
  await time.sleep(500);
  await node.reload(shopFunctions(2));
  await time.settled(Promise.all(calls));
  assert.deepEqual(plainOf(stored("order/{s}1"), orderState), { euros: 6, cents: 600 });
});

test("a transaction that waits for the locks of its rerun begins with the new code", async () => {
  const begun: string[] = [];
  const functionsOf = (release: string) => shopFunctions(1, () => void begun.push(release));
  const { time, client, node, stored } = await nodeWith(functionsOf("old"));
  const sale = { order: "{s}1", euros: 1, delayMs: 1_000 };
  const calls = [client.get("order", "{s}1").charge(sale), client.get("shop", "{s}").sell(sale)];
  await time.sleep(500);
  await node.reload(functionsOf("new"));
  await time.settled(Promise.all(calls));
  assert.deepEqual(begun, ["old", "new"]);
  assert.equal(plainOf(stored("order/{s}1"), orderState).euros, 2);
});

const state = { rings: crdt.counter() };
type Context = HandlerContext<typeof state>;
const stall = (ctx: Context) => ctx.sleep(1_000);
const ring = (ctx: Context) => ctx.state.rings.add(1);
const later = (ctx: Context) => void ctx.schedule("ring", { inMs: 100 });
const bell = defineFunction({ state, handlers: { stall, ring, later } });

/** Starts `ring` as a call and as a timer behind a slow handler, and deploys meanwhile. */
async function deployedWhileWaiting(next: Functions) {
  const { time, client, node, stored } = await nodeWith({ bell });
  const one = client.get("bell", "1");
  await time.settled(one.later());
  const calls = Promise.all([one.stall(), one.ring()]);
  await time.sleep(500);
  await node.reload(next);
  await assert.rejects(time.settled(calls), { code: "not_found" });
  await time.sleep(5_000);
  return { time, node, rings: () => plainOf(stored("bell/1"), state).rings };
}

test("a waiting call of a handler that a deploy has hidden is refused", async () => {
  const handlers = { stall, ring: internal((ctx: Context) => ring(ctx)) };
  const { rings } = await deployedWhileWaiting({ bell: defineFunction({ state, handlers }) });
  assert.equal(rings(), 1, "only the timer has run");
});

test("a waiting timer whose handler a deploy has removed fires after the rollback", async () => {
  const next = { bell: defineFunction({ state, handlers: { stall } }) };
  const { time, node, rings } = await deployedWhileWaiting(next);
  assert.equal(rings(), 0);
  await node.reload({ bell });
  await time.sleep(60_000);
  assert.equal(rings(), 1);
});

test("a failed migrate is reported until it succeeds, whatever else is announced or committed", async () => {
  let isSunken = true;
  const functionsOf = (version: number) => ({
    place: defineFunction({
      version,
      state: { city: crdt.register("") },
      migrate() {
        if (version === 3 && isSunken) throw new Error("sunken city");
      },
      handlers: { move: (ctx, city: string) => ctx.state.city.set(city) },
    }),
  });
  type Place = ReturnType<typeof functionsOf>["place"];
  const { time, node } = await nodeWith(functionsOf(2));
  const move = () => node.parts.caller.handle<Place>("place", "p").move("Atlantis");
  await time.settled(move());
  node.parts.replaceFunctions(functionsOf(3));
  await time.settled(assert.rejects(move(), /sunken city/));
  await time.sleep(1_000);
  const reported = () => node.parts.hooks.reports.failedMigrations!()[0]?.examples;
  assert.deepEqual(reported(), ["place/p"]);

  // A call that has had to wait commits a record of its failure.
  const resume = node.parts.turns.pause();
  const waiting = assert.rejects(move(), /sunken city/);
  resume();
  await time.settled(waiting);
  assert.deepEqual(reported(), ["place/p"]);

  isSunken = false;
  await time.settled(node.parts.caller.change("place/p", "(migrate)", null));
  assert.equal(reported(), undefined);
});
