/** A key with tables that is larger than any message, on links that take seconds to carry it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { chunksOf } from "../../../src/model/chunked.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { variants } from "../../support/is-thorough.ts";

const rowBytes = 500_000;
const rowCount = 36;
const keyBytes = rowCount * rowBytes;
const album = defineFunction({
  whenSplit: "serve",
  state: { rows: crdt.table<Uint8Array>() },
  handlers: {
    put: (ctx, row: number) => ctx.state.rows.set(row, new Uint8Array(rowBytes)),
    note: (ctx, row: string) => ctx.state.rows.set(row, new Uint8Array(10)),
    drop: (ctx, row: string) => ctx.state.rows.delete(row),
  },
  queries: { size: (ctx) => ctx.state.rows.size },
});
const relay = defineFunction({
  state: { sent: crdt.counter() },
  handlers: {
    begin: (ctx) => ctx.state.sent.add(1),
    forward: (ctx, row: string) => ctx.send(album, "k").note(row),
  },
});

async function stage() {
  const cluster = await SimulatedCluster.create({
    functions: { album, relay },
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    verifyFrames: false,
  });
  const { time, network } = cluster;
  const node = (id: string) => cluster.life(id).node!;
  const replica = (id: string) => node(id).parts.partitions.replica(0)!;
  const key = (id: string) => node(id).get<typeof album>("album", "k");
  let sentBytes = 0;
  network.listen((_from, _to, frame) => void (sentBytes += frame.length));
  return {
    cluster,
    time,
    key,
    replica,
    /** How often the key has crossed a link since the links were slowed. */
    transfers: () => Math.round(sentBytes / keyBytes),
    slowLinks: () => {
      sentBytes = 0;
      network.paths.setAllLinks({ delayMs: () => 1, bytesPerMs: keyBytes / 6_000 });
    },
    /** Starts nodes, and returns their ids with the primary first. */
    start: async (ids: string[], join = ids) => {
      for (const id of ids) cluster.start(id, { join, createWith: ids.length });
      await time.sleep(60_000);
      const rank = (id: string) => (replica(id).role === "primary" ? 0 : 1);
      return ids.toSorted((a, b) => rank(a) - rank(b)) as [string, string, string];
    },
    fill: async (id: string, count = rowCount) => {
      for (let row = 0; row < count; row++) await time.settled(key(id).put(row));
      await time.sleep(100);
    },
    assertHeld: async (ids: string[], size: number) => {
      assert.equal(await time.settled(key(ids[0]!).size()), size);
      assert.ok(ids.some((id) => replica(id).serving === "primary"));
      const hashes = ids.map((id) => replica(id).committedEntity("album/k")!.stateHash(Infinity));
      assert.equal(new Set(hashes).size, 1);
    },
  };
}

test("a node that joins is sent a busy key once, and reads it back from its disk", async () => {
  const { cluster, time, start, fill, slowLinks, transfers, assertHeld } = await stage();
  await start(["a"], []);
  await fill("a");
  slowLinks();
  cluster.start("b", { join: ["a"] });
  await time.sleep(3_000);
  await fill("a", 12);
  await time.sleep(60_000);
  for (const id of ["a", "b"]) cluster.powerOff(id);
  await start(["a", "b"]);
  await assertHeld(["a", "b"], rowCount);
  assert.equal(transfers(), 1);
});

for (const [missed, wanted] of variants([
  ["a few commits", 0],
  ["many commits", 1],
])) {
  test(`a failover with a follower that missed ${missed} sends the key ${wanted} times`, async () => {
    for (const isSwapped of [false, true]) {
      const { cluster, time, key, start, fill, slowLinks, transfers, assertHeld } = await stage();
      const [primary, ...others] = await start(["a", "b", "c"]);
      await fill(primary);
      cluster.network.paths.cut(primary, others[Number(isSwapped)]!);
      for (const row of ["x", "y"]) await time.settled(key(primary).note(row));
      await fill(primary, 2 * wanted);
      cluster.crash(primary);
      slowLinks();
      await time.sleep(30_000);
      assert.equal(transfers(), wanted);
      await assertHeld(others, rowCount + 2);
    }
  });
}

test("both sides of a split keep their rows, and the key is not sent again", async () => {
  const { cluster, time, key, start, fill, slowLinks, transfers, assertHeld } = await stage();
  const [primary, ...others] = await start(["a", "b", "c"]);
  await fill(primary);
  slowLinks();
  cluster.network.split([primary], others);
  await time.sleep(10_000);
  for (const id of [primary, ...others]) await time.settled(key(id).note(id));
  cluster.network.heal();
  await time.sleep(60_000);
  await assertHeld([primary, ...others], rowCount + 3);
  assert.equal(transfers(), 0);
});

test("tables do not grow while an owner is short of memory, and sent rows wait", async () => {
  const { cluster, time, key, start, assertHeld } = await stage();
  const [primary, follower] = await start(["a", "b"]);
  const sender = cluster.life(primary).node!.get<typeof relay>("relay", "r");
  await time.settled(Promise.all([key(primary).note("x"), sender.begin()]));
  await time.settled(key(primary).note("y"));
  const { memory } = cluster.life(follower).platform;
  memory.used = 0.9;
  await time.sleep(2_000);
  await assert.rejects(time.settled(key(primary).put(1)), {
    code: "overloaded",
    message: /short of memory/,
  });
  await time.settled(key(primary).note("x"));
  await time.settled(key(primary).drop("y"));
  await time.settled(sender.forward("z"));
  await time.sleep(60_000);
  await assertHeld([primary, follower], 1);
  memory.used = 0.1;
  await time.sleep(60_000);
  await assertHeld([primary, follower], 2);
});

test("a busy primary holds each page once, and commits no row early", async () => {
  const { cluster, time, key, replica, start, fill, assertHeld } = await stage();
  const ids = await start(["a", "b", "c"]);
  const [primary] = ids;
  await fill(primary, 2);
  cluster.network.paths.setAllLinks({ delayMs: () => 50, bytesPerMs: 1_000_000 });
  const calls = [];
  for (const row of [2, 3, 4]) {
    calls.push(key(primary).put(row));
    await time.sleep(20);
  }
  await time.settled(calls[0]!);
  const committed = new Set(chunksOf(replica(primary).committedEntity("album/k")!.encodeChunked()));
  const newest = chunksOf(replica(primary).tip("album/k", false)!.encodeChunked());
  const shared = newest
    .filter(({ length }) => length > rowBytes)
    .map((page) => committed.has(page));
  assert.deepEqual(shared, [true, true, true, false, false]);
  await time.settled(Promise.all(calls));
  await time.sleep(1_000);
  await assertHeld(ids, 5);
});
