/** Faults that the simulator found once, as the shortest stories that show them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stockFunctions, valuesOf } from "./workload/stock-functions.ts";
import { StockReleases } from "./workload/stock-releases.ts";
import { crdt, defineFunction, LatticeError } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { nodeOf } from "../../src/model/ids.ts";
import { nextEra } from "../../src/model/term.ts";
import { pause } from "../../src/platform/pause.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { NodeCall } from "../../src/runtime/calls/node-call.ts";
import { Access, ofNodes } from "../../src/runtime/clients/access.ts";
import { PeerStatusTable } from "../../src/runtime/partitions/peer-status-table.ts";
import { Copy } from "../../src/replication/copy/copy.ts";
import { Replica } from "../../src/replication/replica.ts";
import { partitionOf } from "../../src/ring/partition.ts";
import { Entity } from "../../src/state/entity.ts";
import { forkRules } from "../../src/state/forks/rules.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../src/testing/why-busy.ts";
import { jitteryLink } from "../../src/testing/simulated-network.ts";
import { slowTest } from "../support/is-thorough.ts";
import { userNamed } from "../support/user.ts";

const tally = defineFunction({
  whenSplit: "serve",
  state: { sum: crdt.counter() },
  handlers: {
    add(ctx, by: number) {
      ctx.state.sum.add(by);
    },
  },
  queries: { sum: (ctx) => ctx.state.sum.value },
});

test("a degraded primary does not spin on a handover that was due meanwhile", async () => {
  await using cluster = await createTestCluster({ functions: { tally }, nodes: 3, seed: 1 });
  const one = cluster.client.get("tally", "one");
  await one.add(1);
  const home = cluster.primaryOf("tally", "one");
  cluster.crash(home);
  await one.add(1);
  await cluster.restart(home);
  await cluster.settled();
  const primary = cluster.primaryOf("tally", "one");
  assert.notEqual(primary, home);
  // Cut off with something uncommitted, it is degraded when its time to hand over comes.
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== primary);
  cluster.split([primary], others);
  const alone = await cluster.node(primary).get("tally", "one").with({ reply: "full" }).add(1);
  assert.equal(alone.degraded, true);
  const { eventCount } = cluster.time;
  await cluster.advance(40_000);
  assert.ok(cluster.time.eventCount - eventCount < 20_000);
  cluster.heal();
  await cluster.settled();
  assert.equal(await one.sum(), 3);
});

test("nodes that held each other dead know each other alive once they are linked", async () => {
  for (const seed of [1, 2, 3, 4, 5, 6]) {
    await using cluster = await createTestCluster({ functions: { tally }, nodes: 3, seed });
    // Each channel of a link takes its own time, so that one is open well before the other.
    cluster.network.paths.setAllLinks(jitteryLink(8, 0.6));
    cluster.split(["node-1"], ["node-2"], ["node-3"]);
    await cluster.advance(40_000);
    for (const [a, b] of [
      ["node-1", "node-2"],
      ["node-1", "node-3"],
      ["node-2", "node-3"],
    ] as const) {
      cluster.network.paths.heal(a, b);
    }
    await cluster.settled();
  }
});

test("an owner that misses what is committed learns it from the next digest", async () => {
  const cluster = await SimulatedCluster.create({
    functions: { tally },
    seed: 1,
    replicas: 5,
    partitionCount: 4,
    // Of five owners no two can conclude it by themselves.
    buggify: {
      losesBatch: ({ entries }) => entries.some(({ message }) => message.type === "committed"),
    },
  });
  const ids = ["n1", "n2", "n3", "n4", "n5"];
  for (const id of ids) cluster.start(id, { join: id === "n1" ? [] : ["n1"] });
  const isAtRest = (): boolean => whyBusy(cluster.running()) === undefined;
  assert.equal(await cluster.time.run({ untilAt: 30_000, condition: isAtRest }), "condition");
  const client = await cluster.time.settled(cluster.connect<{ tally: typeof tally }>(ids));
  await cluster.time.settled(client.get("tally", "one").add(1));
  await cluster.time.sleep(20_000);
  const partition = partitionOf("tally", "one", cluster.partitionCount);
  const sums = cluster.running().map(({ parts }) => {
    const entity = parts.partitions.replica(partition)?.committedEntity("tally/one");
    return entity?.digest;
  });
  assert.equal(sums.length, 5);
  assert.equal(new Set(sums).size, 1);
  assert.notEqual(sums[0], undefined);
});

for (const [lost, who] of [
  ["sets-dropped", "an owner that misses that earlier owners have no say"],
  ["synced", "a primary that misses what disks hold"],
]) {
  test(`${who} learns it from the next digest`, async () => {
    const loss = { isOn: false };
    const cluster = await SimulatedCluster.create({
      functions: { tally },
      seed: 1,
      hasDisks: true,
      partitionCount: 4,
      buggify: {
        losesBatch: ({ entries }) =>
          loss.isOn && entries.some(({ message }) => message.type === lost),
      },
    });
    const ids = ["n1", "n2", "n3"];
    for (const id of ids) cluster.start(id, { join: id === "n1" ? [] : ["n1"] });
    const isAtRest = (): boolean => whyBusy(cluster.running()) === undefined;
    assert.equal(await cluster.time.run({ untilAt: 30_000, condition: isAtRest }), "condition");
    await cluster.time.sleep(1_000);
    for (const id of ids) cluster.powerOff(id);
    loss.isOn = true;
    for (const id of ids) cluster.start(id, { join: ids });
    await cluster.time.sleep(10_000);
    assert.ok(!isAtRest());
    loss.isOn = false;
    const untilAt = cluster.time.now + 30_000;
    assert.equal(await cluster.time.run({ untilAt, condition: isAtRest }), "condition");
  });
}

test("nobody leaves before the owners who stay know that they are enough", async () => {
  const lagging = { id: "" };
  const cluster = await SimulatedCluster.create({
    functions: { tally },
    seed: 1,
    replicas: 3,
    partitionCount: 1,
    buggify: {
      losesBatch: ({ entries }, to) =>
        nodeOf(to) === lagging.id &&
        entries.some(({ message }) => message.type === "delta" && message.owners !== undefined),
    },
  });
  const ids = ["n1", "n2", "n3"];
  for (const id of ids) cluster.start(id, { join: id === "n1" ? [] : ["n1"] });
  const isAtRest = (): boolean => whyBusy(cluster.running()) === undefined;
  assert.equal(await cluster.time.run({ untilAt: 30_000, condition: isAtRest }), "condition");
  const leads = (id: string): boolean =>
    cluster.life(id).node?.parts.partitions.isPrimary(0) === true;
  const primary = ids.find(leads)!;
  const [leaver, other] = ids.filter((id) => id !== primary) as [string, string];
  lagging.id = other;
  const left = cluster.leave(leaver);
  await cluster.time.settled(left);
  // The one crash that everything has to survive.
  lagging.id = "";
  cluster.crash(primary);
  await cluster.time.sleep(1_000);
  cluster.start(primary, { join: [other] });
  const untilAt = cluster.time.now + 60_000;
  assert.equal(await cluster.time.run({ untilAt, condition: isAtRest }), "condition");
});

test("a follower that refuses a leap asks its primary, which may have promised it already", () => {
  const [primary, self, candidate] = ["a#1", "b#1", "c#1"];
  const now = (): number => 0;
  const peers = new PeerStatusTable(self, now, now);
  for (const process of [primary, candidate]) peers.linkUp(process);
  const follower = Replica.absent<Entity>({
    partition: 0,
    self,
    peers,
    random: () => 0.5,
    entities: Entity,
    forks: forkRules,
    table: [],
  });
  const term = { number: 1, process: primary };
  const copy = new Copy(Entity, "genesis", term, primary);
  copy.appendOwners({ processes: [primary, self, candidate], position: 1, previous: [] });
  follower.receive(primary, { type: "snapshot", term, copy: copy.image(undefined) }, 0);
  const leap = { term: { number: nextEra(1), process: candidate }, leap: true, handover: false };
  const effects = follower.receive(candidate, { type: "prepare", ...leap, genesis: "genesis" }, 0);
  assert.deepEqual(
    effects.map((effect) => effect.type === "send" && `${effect.message.type} ${effect.to}`),
    [`refuse ${candidate}`, `hello ${primary}`],
  );
});

slowTest(
  "a node that starts with a log that is due for cleaning does not write its copies off",
  async () => {
    const options = { functions: { tally }, seed: 1, hasDisks: true, partitionCount: 16 };
    const cluster = await SimulatedCluster.create(options);
    const start = async () => {
      cluster.start("n1", { join: [] });
      await cluster.time.sleep(5_000);
      const [node = assert.fail("it has not started")] = cluster.running();
      const keys = Array.from({ length: 64 }, (_, n) => `k${n}`);
      return keys.map((key) => node.get<typeof tally>("tally", key).with({ acks: "durable" }));
    };
    for (const one of await start()) await cluster.time.settled(one.add(1));
    cluster.powerOff("n1");
    const isStarted = (): boolean => cluster.running().some(({ parts }) => parts.isStarted);
    // Each life adds a segment, until they are too many. It is short, or later images would mend it.
    for (let life = 0; life < 220; life++) {
      cluster.start("n1", { join: [] });
      await cluster.time.run({ untilAt: cluster.time.now + 60_000, condition: isStarted });
      await cluster.time.sleep(life % 10);
      cluster.powerOff("n1");
    }
    for (const one of await start()) assert.equal(await cluster.time.settled(one.sum()), 1);
  },
);

test("queryMany keeps the result of a key that moves to the asking node meanwhile", async () => {
  await using cluster = await createTestCluster({ functions: { tally }, nodes: 3, seed: 1 });
  await cluster.client.get("tally", "one").add(1);
  const primary = cluster.primaryOf("tally", "one");
  const others = cluster.nodes.filter(({ id }) => id !== primary);
  cluster.crash(primary);
  const asked = others.map((node) => node.queryMany("tally", ["one"], "sum"));
  assert.deepEqual(await Promise.all(asked), [[1], [1]]);
});

test("a peer that forwards watches before it is linked is not taken for a guest", async () => {
  const platform = new VirtualTime({ seed: 1 }).node("n1");
  const auth = () => userNamed("guest");
  const access = new Access(auth, platform, () => auth);
  const token = new Access(undefined, platform, () => auth).ownToken;
  const credentials = { token, headers: {}, remoteAddress: "" };
  await assert.rejects(access.admit(credentials), { code: "unavailable" });
  access.trust("n2", token);
  assert.equal(await access.admit(credentials), ofNodes);
});

test("a read that loses its answer too late for a retry is no bug of the reader", async (t) => {
  const reader = defineFunction({
    queries: { sum: (ctx) => ctx.get(tally, "one").with({ timeoutMs: 500 }).sum() },
  });
  await using cluster = await createTestCluster({ functions: { tally, reader }, nodes: 1 });
  // This is what a forwarding node answers when its link to the primary breaks.
  const error = new LatticeError("indeterminate", "the link broke", { retryAfterMs: 600 });
  const { mock } = t.mock.method(NodeCall.prototype, "attempt");
  mock.mockImplementationOnce(function (this: NodeCall) {
    this.settle({ type: "failed", error });
  });
  assert.equal(await cluster.client.get("reader", "any").sum(), 0);
  assert.equal(mock.callCount(), 2);
});

test("a node that is still loading the deployed code does not search the index of its start file", async () => {
  const functions = stockFunctions("plain");
  const releases = new StockReleases(functions);
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    partitionCount: 2,
    hasDisks: true,
    acks: "durable",
    featureOptions: (life) => {
      const world = releases.featureOptions(life).deploy!;
      const load: typeof world.load = (...bundle) =>
        pause(life.platform.timers, 3_000).then(() => world.load(...bundle));
      return { deploy: { ...world, load } };
    },
  });
  const { time } = cluster;
  const lot = { place: 0, stamp: 1 };
  cluster.start("n1", { join: [] });
  await time.sleep(1_000);
  const { deploys } = cluster.running()[0]!;
  const source = new TextEncoder().encode("all");
  await time.settled(deploys!.deploy({ id: "1", by: "ann" }, "stock.ts", source, { trialMs: 0 }));
  const client = await time.settled(cluster.connect<typeof functions>(["n1"]));
  await time.settled(client.get("stock", "s00").put(lot));
  cluster.crash("n1");
  cluster.start("n1", { join: [] });
  const { items } = await time.settled(client.find("stock", {}).page().then());
  assert.deepEqual(items, [{ key: "s00", values: valuesOf("all", lot) }]);
});
