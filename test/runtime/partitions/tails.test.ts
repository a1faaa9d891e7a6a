/** Followers keep commits as bytes, and get the images of their keys from the primary (rule 38). */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { Entity } from "../../../src/state/entity.ts";
import { StateCommit } from "../../../src/state/commit.ts";
import {
  SimulatedCluster,
  type SimulatedClusterOptions,
} from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";

const state = { count: crdt.counter(), note: crdt.register(""), rows: crdt.table<number>() };
const tally = defineFunction({
  state,
  index: { count: ({ count }) => count.value },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    write: (ctx, note: string) => ctx.state.note.set(note),
    insert: (ctx, row: string) => ctx.state.rows.set(row, 1),
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
const keys = ["a", "b", "c", "d"];

async function open(options: Partial<SimulatedClusterOptions> = {}) {
  const ids = Array.from({ length: options.replicas ?? 3 }, (_, at) => `n${at}`);
  const cluster = await SimulatedCluster.create({
    functions: { tally },
    seed: 1,
    partitionCount: 1,
    ...options,
  });
  const { time } = cluster;
  const start = async () => {
    for (const id of ids) cluster.start(id, { join: ids, createWith: ids.length });
    await time.sleep(40_000);
    assert.equal(whyBusy(cluster.running()), undefined);
  };
  await start();
  const client = await time.settled(cluster.connect<{ tally: typeof tally }>(ids));
  const primary = () => cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
  const followers = () =>
    cluster
      .running()
      .filter((node) => node !== primary())
      .map(({ parts }) => parts.partitions.replica(0)!);
  return {
    cluster,
    time,
    client,
    ids,
    start,
    primary,
    followers,
    async addToEach(times: number) {
      for (let count = 0; count < times; count++)
        await time.settled(Promise.all(keys.map((key) => client.get("tally", key).add())));
    },
    counts: () => time.settled(Promise.all(keys.map((key) => client.get("tally", key).count()))),
    awakeCounts: () => followers().map(({ memory }) => memory.awakeKeys),
    defectCount: () =>
      cluster.running().reduce((sum, { parts }) => sum + parts.foundation.defects.count, 0),
  };
}

test("followers apply none of a thousand commits, and hold their keys packed", async (t) => {
  const stage = await open({ buggify: { tailBytesMin: 16 * 1024 } });
  const { mock } = t.mock.method(StateCommit, "decodeLazily");
  await stage.addToEach(250);
  await stage.time.sleep(20_000);
  const decoded = mock.calls.filter(({ arguments: [commit] }) => !(commit instanceof StateCommit));
  // Each follower checks at most one shipment.
  assert.ok(decoded.length <= 2 * 250, `${decoded.length} commits were decoded`);
  for (const { memory } of stage.followers())
    assert.deepEqual([memory.awakeKeys, memory.packedKeys], [0, keys.length]);
});

test("an idle follower gives up the room of its tail", async () => {
  const stage = await open();
  const largest = () => Math.max(...stage.followers().map(({ memory }) => memory.indexBytes));
  await stage.addToEach(70);
  const whileBusy = largest();
  await stage.time.sleep(120_000);
  assert.ok(largest() < whileBusy / 4, `${largest()} of ${whileBusy} bytes are left`);
});

test("a follower that takes over applies its tail", async () => {
  const stage = await open();
  await stage.addToEach(70);
  assert.deepEqual(stage.awakeCounts(), [0, 0]);
  stage.cluster.crash(stage.primary().parts.foundation.identity.id);
  assert.deepEqual(await stage.counts(), [70, 70, 70, 70]);
});

test("a read from a follower sees its tail", async () => {
  const stage = await open();
  await stage.addToEach(3);
  await stage.time.sleep(10);
  const digests = stage.followers().map((replica) => replica.committedEntity("tally/a")?.digest);
  const { digest } = stage.primary().parts.partitions.replica(0)!.committedEntity("tally/a")!;
  assert.deepEqual(digests, [digest, digest]);
});

test("a follower that has missed a shipment loses no commit by the next one", async () => {
  let shipmentCount = 0;
  const stage = await open({
    buggify: {
      tailBytesMin: 1,
      losesBatch: ({ entries }) =>
        entries.every(({ message }) => message.type === "images") &&
        entries.length > 0 &&
        ++shipmentCount <= 2,
    },
  });
  await stage.time.settled(stage.client.get("tally", "a").add());
  await stage.time.sleep(10);
  for (let count = 0; count < 20; count++)
    await stage.time.settled(stage.client.get("tally", "b").add());
  assert.ok(shipmentCount > 2);
  stage.cluster.crash(stage.primary().parts.foundation.identity.id);
  assert.deepEqual(await stage.counts(), [1, 20, 0, 0]);
});

test("a commit to a table is applied at once, and leaves the records of other keys in the tail", async () => {
  const stage = await open();
  await stage.addToEach(1);
  await stage.time.settled(stage.client.get("tally", "table").insert("x"));
  await stage.time.sleep(10);
  assert.deepEqual(stage.awakeCounts(), [1, 1]);
  await stage.time.settled(stage.client.get("tally", "a").insert("x"));
  await stage.time.sleep(10);
  assert.deepEqual(stage.awakeCounts(), [5, 5]);
});

test("a large key gets no image for a few small commits, but does for many", async () => {
  const stage = await open();
  await stage.time.settled(stage.client.get("tally", "a").write("x".repeat(5_000)));
  await stage.addToEach(3);
  await stage.time.sleep(16_000);
  assert.deepEqual(stage.awakeCounts(), [1, 1]);
  await stage.addToEach(300);
  await stage.time.sleep(16_000);
  assert.deepEqual(stage.awakeCounts(), [0, 0]);
});

test("followers apply the commits of a function that is being searched", async () => {
  const stage = await open();
  await stage.time.settled(Promise.resolve(stage.client.total("tally")));
  await stage.time.sleep(1_000);
  await stage.addToEach(1);
  await stage.time.sleep(10);
  assert.deepEqual(stage.awakeCounts(), [4, 4]);
});

test("with five owners, a follower keeps no tail, because it cannot tell what is committed", async () => {
  const stage = await open({ replicas: 5, buggify: { tailBytesMin: 1 } });
  await stage.addToEach(20);
  await stage.time.sleep(10);
  assert.deepEqual(stage.awakeCounts(), [4, 4, 4, 4]);
});

test("a checkpoint includes the tail", async () => {
  const stage = await open({ hasDisks: true });
  await stage.addToEach(5);
  await stage.time.sleep(100);
  for (const replica of stage.followers()) replica.writeImage();
  await stage.time.sleep(1_000);
  const lost = stage.primary().parts.foundation.identity.id;
  for (const id of stage.ids) stage.cluster.powerOff(id);
  stage.cluster.disks.delete(lost);
  await stage.start();
  assert.deepEqual(await stage.counts(), [5, 5, 5, 5]);
});

test("a follower reports records that do not lead to their image", async (t) => {
  const stage = await open({ buggify: { checksAll: true } });
  await stage.addToEach(2);
  const apply = Reflect.get(Entity.prototype, "apply");
  t.mock.method(Entity.prototype, "apply", function (this: Entity, commit: StateCommit) {
    return commit instanceof StateCommit && apply.call(this, commit);
  });
  await stage.time.sleep(16_000);
  assert.equal(stage.defectCount(), 2);
});

test("a burst of commits makes no shipment that would hold up a link", async () => {
  const stage = await open({ link: { delayMs: () => 20, bytesPerMs: 1_000_000 } });
  let frameBytesMax = 0;
  stage.cluster.network.listen((from, to, frame) => {
    if (stage.ids.includes(from) && stage.ids.includes(to))
      frameBytesMax = Math.max(frameBytesMax, frame.length);
  });
  const get = (at: number) => stage.primary().get<typeof tally>("tally", `k${at}`);
  const all = <T>(call: (at: number) => Promise<T>) =>
    stage.time.settled(Promise.all(Array.from({ length: 2_000 }, (_, at) => call(at))));
  await all((at) => get(at).write("x".repeat(1_500)));
  await stage.time.sleep(20_000);
  frameBytesMax = 0;
  await all((at) => get(at).add());
  assert.ok(frameBytesMax < 1_000_000, `a frame had ${frameBytesMax} bytes`);
});
