/** What a node finds on its disk when it starts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeEntry } from "../../../src/runtime/disk/entry-codec.ts";
import { NodeDisk, type NodeDiskOptions } from "../../../src/runtime/disk/node-disk.ts";
import { PartitionRecords } from "../../../src/runtime/disk/partition-records.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { StoredFile, VirtualDisk } from "../../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Copy } from "../../../src/replication/copy/copy.ts";
import { Entity } from "../../../src/state/entity.ts";
import type { MemberIdentity } from "../../../src/wire/membership-messages.ts";

const peer = { id: "attic", boot: 1, address: "ws://attic:1", zone: "", weight: 1 };

/** Damages a disk, and returns its former owner and a function that opens it. */
async function damaged(members: readonly MemberIdentity[] = []) {
  const time = new VirtualTime({ seed: 3 });
  const disk = new VirtualDisk(time.random);
  const open = (options: Partial<NodeDiskOptions> = {}): Promise<NodeDisk> => {
    const node = time.node("a");
    const folder = new VirtualFolder(disk, node);
    return time.settled(NodeDisk.open({ folder, platform: node, ...options }));
  };
  const owner = { node: "cellar", cluster: "default", partitionCount: 32, lives: [7], members };
  const first = await open();
  const nothing = {
    synced: () => {},
    writeImage: () => {},
    evictionsLost: () => {},
    unreadable: () => {},
    changed: () => {},
  };
  await time.settled(first.begin(owner, nothing));
  const file = disk.root.find("log-1/000000000001.segment");
  assert.ok(file instanceof StoredFile);
  const { byteCount } = file;
  for (let group = 0; group < 2; group++) {
    first.note({ members });
    await time.sleep(100);
  }
  await time.settled(first.close());

  file.bytes.fill(0, byteCount + 30, byteCount + 40);
  return { owner, open };
}

test("a damaged disk speaks for nobody, and is still that of its node", async () => {
  for (const options of [{}, { coldKeys: true }]) {
    const { owner, open } = await damaged([peer]);
    const { cleanedAt: _, ...read } = (await open(options)).owner!;
    assert.deepEqual(read, { ...owner, lives: [], hasAllInMemory: true });
  }
});

test("a node with the only copy of cold keys refuses a damaged disk at every attempt", async () => {
  const refusal = /1\.segment is damaged.*a backup/;
  const { open } = await damaged();
  // A lone node's join address may be its own.
  for (const options of [{}, {}, { hasPeers: true }])
    await assert.rejects(open({ coldKeys: true, ...options }), refusal);
  await assert.rejects((await damaged([peer])).open({ coldKeys: true, replicas: 1 }), refusal);
});

test("a start that takes long says how far it is, and how long the rest will take", async () => {
  const time = new VirtualTime({ seed: 3 });
  const disk = new VirtualDisk(time.random);
  const said: { message: string; at: number }[] = [];
  const node = time.node("a", {
    ...silentLogger,
    info: (message) => void said.push({ message, at: time.now }),
  });
  const open = (): Promise<NodeDisk> =>
    time.settled(NodeDisk.open({ folder: new VirtualFolder(disk, node), platform: node }));
  const owner = { node: "cellar", cluster: "default", partitionCount: 32, lives: [7], members: [] };
  // Progress is told file by file, and each process begins one.
  for (let life = 0; life < 4; life++) {
    const written = await open();
    const nothing = {
      synced: () => {},
      writeImage: () => {},
      evictionsLost: () => {},
      unreadable: () => {},
      changed: () => {},
    };
    await time.settled(written.begin(owner, nothing));
    await time.settled(written.close());
  }
  assert.equal(said.length, 0);

  const folder = new VirtualFolder(disk, node);
  const read = folder.read.bind(folder);
  folder.read = (...what) => time.sleep(3_000).then(() => read(...what));
  const begunAt = time.now;
  const slow = await time.settled(NodeDisk.open({ folder, platform: node }));
  const [{ message, at } = assert.fail("nothing was said")] = said;
  const [, percent, leftS] =
    /^reading the data folder: (\d+) %, about (\d+) s left$/.exec(message) ?? [];
  const expectedS = ((at - begunAt) / 1_000) * (100 / Number(percent) - 1);
  assert.ok(expectedS > 2 && Math.abs(Number(leftS) - expectedS) <= 1, message);
  await time.settled(slow.close());
});

test("a whole image replaces all records before it, but not what was promised", async () => {
  const records = new PartitionRecords(1);
  records.add(Uint8Array.of(0), 0);
  const copy = new Copy(Entity, "genesis", { number: 1, process: "a#1" }, "a#1");
  copy.keepIn({
    write: (entry) => {
      assert.ok(entry.type !== "evicted");
      records.add(encodeEntry(entry), 1);
    },
    mark: () => 0,
  });
  const promised = { number: 9, process: "b#2" };
  copy.install(copy.image(undefined), [], promised);
  await records.apply(() => Promise.resolve());
  const restored = records.replay;
  assert.deepEqual([restored.copy?.genesis, restored.promised], ["genesis", promised]);
});

test("an image of differences makes no copy where there is nothing that it could build upon", async () => {
  const term = { number: 3, process: "a#1" };
  const copy = new Copy(Entity, "genesis", term, "a#1");
  const records = new PartitionRecords();
  records.add(encodeEntry({ type: "dropped", promised: undefined }), 1);
  const image = copy.image(copy.at);
  records.add(encodeEntry({ type: "image", image, promised: undefined }), 2);
  await records.apply(() => Promise.resolve());
  const restored = records.replay;
  assert.deepEqual([restored.copy, restored.promised], [undefined, term]);
});

test("the replay of one partition's long log lets the event loop run", async () => {
  const records = new PartitionRecords();
  const entry = encodeEntry({ type: "dropped", promised: { number: 3, process: "a#1" } });
  for (let bytes = 0; bytes < 500_000; bytes += entry.length) records.add(entry, bytes);
  let pauseCount = 0;
  await records.apply(() => {
    pauseCount += 1;
    return Promise.resolve();
  });
  assert.ok(pauseCount >= 5, `${pauseCount} pauses`);
});
