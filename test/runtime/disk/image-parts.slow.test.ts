/** Large images, which go into the log in parts, and power cuts between those parts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { VirtualDisk } from "../../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { NodeDisk } from "../../../src/runtime/disk/node-disk.ts";
import { PartPacer } from "../../../src/runtime/disk/part-pacer.ts";
import { Entity } from "../../../src/state/entity.ts";
import { Cleaning } from "../../../src/storage/cleaning.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const file = defineFunction({
  acks: "durable",
  state: { bytes: crdt.register<Uint8Array | null>(null), version: crdt.counter() },
  handlers: {
    put: (ctx) => ctx.state.bytes.set(new Uint8Array(1_000_000)),
    touch: (ctx) => ctx.state.version.add(1),
  },
  queries: { read: (ctx) => [ctx.state.bytes.value?.length ?? 0, ctx.state.version.value] },
});
const keys = Array.from({ length: 16 }, (_, at) => `k${at}`);
const imageBytes = keys.length * 1_000_000;

/** A node with one large partition. */
async function filled() {
  const cluster = await SimulatedCluster.create({
    functions: { file },
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
  });
  const { time } = cluster;
  const node = () => cluster.life("a").node!;
  const get = (key: string) => node().get<typeof file>("file", key);
  const start = async () => {
    cluster.start("a", { join: [] });
    await time.sleep(5_000);
  };
  await start();
  for (const key of keys) await time.settled(get(key).put());
  const restartAndRead = async () => {
    cluster.powerOff("a");
    await start();
    return time.settled(Promise.all(keys.map((key) => get(key).read())));
  };
  return { time, node, get, restartAndRead, disk: cluster.disks.get("a")! };
}

test("durable calls go on while the log is cleaned, and survive a power cut between any parts", async () => {
  const { time, node, get, restartAndRead, disk } = await filled();
  for (const [round, cutAfterMs] of [0, 5, 15, 1_000, 0].entries()) {
    const before = disk.root.byteCount;
    node().parts.partitions.writeImage(0);
    await time.settled(Promise.all(keys.map((key) => get(key).touch())));
    assert.ok(disk.root.byteCount - before < imageBytes / 2, "the calls waited for the image");
    await time.sleep(cutAfterMs);
    assert.deepEqual(
      await restartAndRead(),
      keys.map(() => [1_000_000, round + 1]),
    );
  }
});

test("a round of parts ends after its time, also while the last round is still being written", async () => {
  const time = new VirtualTime({ seed: 1 });
  const { timers } = time.node("a");
  const log = { figures: { waitingBytes: 0 }, isWaiting: () => false, hurry: () => undefined };
  let now = 0;
  const partCounts: number[] = [];
  const journal = {
    isIdle: false,
    waitingBytes: 0,
    writeQueued(areEnough: (bytes: number) => boolean): number {
      let count = 0;
      for (; !areEnough(count * 1_000); count++) now += 4;
      journal.isIdle = partCounts.push(count) === 3;
      return (log.figures.waitingBytes = count * 1_000);
    },
  };
  new PartPacer(log as never, { timers, clock: { now: () => now } as never }).add(journal as never);
  await time.sleep(100);
  assert.deepEqual(partCounts, [3, 3, 3]);
});

test("a disk that fails between parts gets a whole new log", async () => {
  const { time, node, get, restartAndRead, disk } = await filled();
  node().parts.partitions.writeImage(0);
  await time.sleep(10);
  disk.failsNextSync = true;
  await time.sleep(10_000);
  await time.settled(Promise.all(keys.map((key) => get(key).touch())));
  assert.equal(disk.root.find("log-1"), undefined);
  assert.deepEqual(
    await restartAndRead(),
    keys.map(() => [1_000_000, 1]),
  );
});

for (const kind of ["whole image", "image of differences"]) {
  test(`what follows another node's ${kind} is neither synced nor replayed without it`, async () => {
    const replica = (await filled()).node().parts.partitions.replica(0)!;
    const entities = [...replica.entityNames()].map((name) => ({
      name,
      image: replica.glance(name)!.encode(),
    }));
    const outcomes = new Set<string>();
    for (const end of [5, 20, "synced", "closed"] as const) {
      const time = new VirtualTime({ seed: 1 });
      const stored = new VirtualDisk(time.random);
      const open = (platform = time.node("next")) =>
        time.settled(NodeDisk.open({ folder: new VirtualFolder(stored, platform), platform }));
      const process = time.node("first");
      const disk = await open(process);
      let syncedMark = 0;
      const owner = { node: "a", cluster: "c", partitionCount: 1, lives: [1], members: [] };
      await time.settled(
        disk.begin(owner, {
          synced: (_partition, mark) => void (syncedMark = mark),
          writeImage: () => {},
          evictionsLost: () => {},
          unreadable: () => {},
          changed: () => {},
        }),
      );
      const journal = disk.journalOf(0);
      const copy = new Copy(Entity, "genesis", { number: 1, process: "b#1" }, "b#1");
      copy.keepIn(journal);
      copy.install(copy.image(undefined));
      await time.sleep(100);

      copy.install({ ...copy.image(kind === "whole image" ? undefined : copy.at), entities });
      copy.appendBarrier();
      const mark = journal.mark();
      if (end === "closed") await time.settled(disk.close());
      else if (end !== "synced") await time.sleep(end);
      else while (syncedMark < mark) await time.sleep(1);
      process.stop();
      stored.cutPower();

      const { keys, position } = (await open()).restored.get(0)!.copy!;
      outcomes.add(`${end}: ${keys.size} keys at ${position}`);
    }
    assert.deepEqual(
      [...outcomes],
      ["5: 0 keys at 0", "20: 0 keys at 0", "synced: 16 keys at 1", "closed: 16 keys at 1"],
    );
  });
}

test("an image that a crash has interrupted is the next to be written", () => {
  const cleaning = new Cleaning(1_000);
  for (const partition of [0, 1]) cleaning.note(partition, 100, "image", 1);
  cleaning.note(0, 10, "image-begin", 2);
  cleaning.abandonImages();
  cleaning.note(0, 10_000, "plain", 3);
  assert.equal(cleaning.next(), 0);
});
