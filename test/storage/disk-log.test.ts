/** The log of a node on a simulated disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crc32 } from "node:zlib";
import { StoredFile, StoredFolder, VirtualDisk } from "../../src/platform/virtual/virtual-disk.ts";
import { VirtualFolder } from "../../src/platform/virtual/virtual-folder.ts";
import type { VirtualNode } from "../../src/platform/virtual/virtual-node.ts";
import { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { DiskLog, logSizes } from "../../src/storage/disk-log.ts";
import { formatVersion, segmentHeaderBytes } from "../../src/storage/format.ts";
import { ofNode, type RecordKind } from "../../src/storage/records.ts";
import { Registers, smallSizes } from "./registers.ts";

class Stage {
  readonly time = new VirtualTime({ seed: 5 });
  readonly disk = new VirtualDisk(this.time.random);
  #node: VirtualNode | undefined;

  /** The next process on this disk; the one before is dead. */
  start(): Registers {
    this.#node?.stop();
    this.#node = this.time.node("a");
    return new Registers(new VirtualFolder(this.disk, this.#node), this.#node);
  }

  async started(): Promise<Registers> {
    const registers = this.start();
    await this.time.settled(registers.read());
    return registers;
  }

  /** What is in the node's folder. */
  get names(): string[] {
    return [...this.disk.root.names.keys()].sort();
  }

  file(log: string, index: number): StoredFile {
    const folder = this.disk.root.names.get(log);
    assert.ok(folder instanceof StoredFolder);
    const file = [...folder.names.values()][index];
    assert.ok(file instanceof StoredFile);
    return file;
  }
}

test("changes that nobody waits for share a sync, and whoever waits does not linger", async () => {
  const { time, disk } = new Stage();
  const platform = time.node("a");
  const folder = new VirtualFolder(disk, platform);
  const marks: number[] = [];
  const onSynced = (mark: number): void => void marks.push(mark);
  const log = new DiskLog({
    folder,
    platform,
    lingerMs: 10_000,
    onSynced,
    onFailed: assert.ifError,
  });
  await time.settled(log.read(() => assert.fail("there is nothing")));
  const change = (): Promise<void> => {
    log.append(0, Uint8Array.of(1));
    return time.sleep(1_000);
  };
  await change();
  await change();
  await time.sleep(9_000);
  assert.deepEqual(marks, [2]);
  await change();
  log.hurry();
  await time.sleep(1_000);
  assert.deepEqual(marks, [2, 3]);
  await change();
  await time.settled(log.close(), 1_000);
  assert.deepEqual(marks, [2, 3, 4]);
});

test("a busy process delays a small group by 5 ms at most, an idle one not at all", async () => {
  const delayOf = async (busyMsPerWrite: number, bytes = 1, idleMs = 0): Promise<number> => {
    const { time, disk } = new Stage();
    const node = time.node("a");
    let looks = 0;
    const clock = { ...node.clock, busyMs: () => busyMsPerWrite * looks++ };
    let synced = (): void => {};
    const log = new DiskLog({
      folder: new VirtualFolder(disk, node),
      platform: { clock, timers: node.timers, random: node.random },
      onSynced: () => synced(),
      onFailed: assert.ifError,
    });
    await time.settled(log.read(() => assert.fail("there is nothing")));
    const write = (length: number): Promise<void> =>
      new Promise((resolve) => {
        synced = resolve;
        log.append(0, new Uint8Array(length));
      });
    const measure = async (): Promise<number> => {
      await write(1);
      if (idleMs > 0) await time.sleep(idleMs);
      const before = time.now - log.figures.syncMs;
      await write(bytes);
      return Math.round(time.now - log.figures.syncMs - before);
    };
    return time.settled(measure());
  };
  assert.equal(await delayOf(0.5), 0);
  assert.equal(await delayOf(3), 3);
  assert.equal(await delayOf(400), 5);
  assert.equal(await delayOf(400, logSizes.groupBytes), 0, "a full group has nothing to gain");
  assert.equal(await delayOf(400, 1, 10), 0, "that was a while ago");
});

test("records come back in order, as they were, whatever their size", async () => {
  const { time, disk } = new Stage();
  const sizes = [0, 1, 200, 65_535, 65_536, 3_000_000, 7];
  const kinds: RecordKind[] = ["image-begin", "plain", "image-end", "image"];
  const records = Array.from({ length: 40 }, (_, index) => ({
    partition: index % 5 === 0 ? ofNode : index * 1_000,
    kind: kinds[index % kinds.length]!,
    bytes: Buffer.alloc(sizes[index % sizes.length]!, index),
  }));
  const marks: number[] = [];
  const open = (): DiskLog => {
    const node = time.node("a");
    const folder = new VirtualFolder(disk, node);
    const onSynced = (mark: number): void => void marks.push(mark);
    return new DiskLog({ folder, platform: node, onSynced, onFailed: assert.ifError });
  };
  const log = open();
  assert.deepEqual(await time.settled(log.read(() => assert.fail("there is nothing"))), {
    type: "blank",
  });
  for (const [index, { partition, bytes, kind }] of records.entries()) {
    const cut = Math.floor(bytes.length / 3);
    const pieces = index % 2 === 0 ? bytes : [bytes.subarray(0, cut), bytes.subarray(cut)];
    assert.equal(log.append(partition, pieces, kind), index + 1);
  }
  await time.settled(log.close());
  assert.equal(marks.at(-1), records.length);

  const read: typeof records = [];
  const progress: number[] = [];
  const outcome = await time.settled(
    open().read(
      (partition, bytes, kind) => read.push({ partition, kind, bytes: Buffer.from(bytes) }),
      (done, all) => progress.push(done / all),
    ),
  );
  assert.deepEqual(outcome, { type: "whole" });
  assert.ok(read.every(({ bytes }, index) => bytes.equals(records[index]!.bytes)));
  assert.deepEqual(
    read.map(({ partition, kind }) => [partition, kind]),
    records.map(({ partition, kind }) => [partition, kind]),
  );
  assert.ok(progress.every((share, index) => share >= (progress[index - 1] ?? 0)));
  assert.equal(progress.at(-1), 1);
});

test("what is appended at the same time, or while the disk is busy, is one group", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  const { log } = registers;
  for (let count = 0; count < 5; count++) registers.change(1);
  await stage.time.sleep(0.1);
  for (let count = 0; count < 5; count++) {
    registers.change(2);
    await stage.time.sleep(0.01);
  }
  assert.deepEqual([log.figures.groupCount, registers.synced.size], [0, 0]);
  await stage.time.sleep(100);
  assert.deepEqual([log.figures.groupCount, registers.synced.size], [2, 2]);
  assert.equal(log.figures.waitingBytes, 0);
});

test("a node that does nothing writes nothing", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  await stage.time.sleep(10_000);
  assert.equal(registers.log.nextImage(), undefined);
  assert.deepEqual(stage.names, []);
});

test("a damaged log is put aside, and what was before the damage has been read", async () => {
  const stage = new Stage();
  for (const aside of ["aside-2026-01-01", "aside-2026-01-01-2"]) {
    const before = await stage.started();
    for (let value = 1; value <= 60; value++) {
      before.change(1);
      await stage.time.sleep(10);
    }
    const log = stage.names.at(-1)!;
    stage.file(log, 0).bytes[3_000]! ^= 1;
    const after = stage.start();
    const outcome = await stage.time.settled(after.read());
    assert.ok(outcome.type === "damaged");
    assert.equal(outcome.aside, aside);
    assert.match(outcome.problem, /^log-\d\/000000000001.segment is damaged at byte \d+$/);
    assert.ok(after.values.get(1)! > 5 && after.values.get(1)! < 40);
    const next = await stage.started();
    assert.equal(next.values.size, 0);
    assert.ok(stage.names.includes(aside));
  }
});

test("a log of a later version is left as it is", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  registers.change(1);
  await stage.time.settled(registers.log.close());
  const header = Buffer.from(stage.file("log-1", 0).bytes.buffer, 0, 24);
  header.writeUInt32LE(formatVersion + 1, 8);
  header.writeUInt32LE(crc32(header.subarray(0, 20)), 20);
  for (let count = 0; count < 2; count++) {
    const after = stage.start();
    const outcome = await stage.time.settled(after.read());
    assert.deepEqual(outcome, { type: "newer", version: formatVersion + 1, known: formatVersion });
    after.change(1);
    await stage.time.sleep(100);
    assert.deepEqual([after.synced.size, stage.names], [0, ["log-1"]]);
  }
});

test("a log of an earlier version survives a power cut at any moment of its first change", async () => {
  const seen = new Set<boolean>();
  for (let cutMs = 0; cutMs < 60; cutMs += 0.25) {
    const stage = new Stage();
    const earlier = await stage.started();
    earlier.change(1);
    await stage.time.sleep(100);
    const { bytes } = stage.file("log-1", 0);
    const header = Buffer.from(bytes.buffer, bytes.byteOffset, segmentHeaderBytes);
    header.writeUInt32LE(formatVersion - 1, 8);
    header.writeUInt32LE(crc32(header.subarray(0, -4)), segmentHeaderBytes - 4);

    (await stage.started()).change(2);
    await stage.time.sleep(cutMs);
    stage.disk.cutPower();
    const { values } = await stage.started();
    assert.equal(values.get(1), earlier.values.get(1));
    const { names } = stage.disk.root.names.get("log-1") as StoredFolder;
    const versions = [...names.keys()].map((_, at) => stage.file("log-1", at).bytes[8]!);
    // The earlier release must refuse the log as soon as it has a new record.
    if (values.has(2)) assert.ok(versions.includes(formatVersion));
    seen.add(values.has(2));
  }
  assert.equal(seen.size, 2);
});

test("two nodes on one folder: the second is told at once", async () => {
  const stage = new Stage();
  await stage.started();
  const node = stage.time.node("b");
  const second = new Registers(new VirtualFolder(stage.disk, node), node);
  await assert.rejects(stage.time.settled(second.read()), {
    code: "failed_precondition",
    message:
      "the data folder /data: another process uses it. " +
      "Two nodes cannot share a folder: stop the other one, or give this one its own.",
  });
});

const problems: Readonly<Record<string, RegExp>> = {
  ENOSPC: /^the data folder \/data: the disk is full. Make room there.$/,
  EACCES: /no permission. Let the user that this process runs as read and write there.$/,
  EROFS: /it is read-only. Mount it writable/,
  ENOENT: /it is gone. Mount it again, or restore it and restart the node.$/,
  EIO: /input\/output error. The disk may be failing/,
};

for (const [problem, text] of Object.entries(problems)) {
  test(`${problem} is told once, and a new log replaces the old one when it is over`, async () => {
    const stage = new Stage();
    const { time, disk } = stage;
    const registers = await stage.started();
    const { log } = registers;
    for (let partition = 0; partition < 5; partition++) registers.change(partition);
    await time.sleep(100);
    disk.problem = problem;
    for (let count = 0; count < 20; count++) {
      registers.change(1);
      await time.sleep(10);
    }
    assert.equal(registers.failures.length, 1);
    assert.match(registers.failures[0]!, text);
    assert.equal(log.failure?.message, registers.failures[0]);
    assert.equal(log.nextImage(), undefined);
    await assert.rejects(time.settled(log.restart()), { message: registers.failures[0] });

    disk.problem = undefined;
    registers.change(9);
    await time.settled(log.restart());
    assert.equal(log.failure, undefined);
    await time.sleep(100);
    assert.equal(registers.synced.get(1), 2, "not before all images are there");
    await registers.writeImages();
    await time.sleep(100);
    assert.deepEqual(registers.synced, registers.values);
    assert.deepEqual(stage.names, ["log-2"]);
    const { values } = await stage.started();
    assert.deepEqual(values, registers.values);
  });
}

test("a disk that fills up is told, and a restart needs room for all images", async () => {
  const stage = new Stage();
  const { time, disk } = stage;
  const registers = await stage.started();
  disk.bytesMax = 10_000;
  while (registers.failures.length === 0) {
    registers.change(1);
    await time.sleep(5);
  }
  assert.match(registers.failures[0]!, /the disk is full/);
  await assert.rejects(time.settled(registers.log.restart()), { message: /the disk is full/ });
  disk.bytesMax = Infinity;
  await time.settled(registers.log.restart());
  await registers.writeImages();
  await time.sleep(100);
  assert.deepEqual(registers.synced, registers.values);
});

test("until a new log is complete, the old one counts after a crash", async () => {
  const stage = new Stage();
  const { time } = stage;
  const registers = await stage.started();
  for (let partition = 0; partition < 5; partition++) registers.change(partition);
  await time.sleep(100);
  const old = new Map(registers.values);
  await time.settled(registers.log.restart());
  registers.change(3);
  await time.sleep(100);
  assert.deepEqual(stage.names, ["log-1", "log-2.part"]);
  const after = await stage.started();
  assert.deepEqual(after.values, old);
  assert.deepEqual(stage.names, ["log-1"]);
});

test("a log that was deleted is noticed, although its file takes writes as before", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  for (let count = 0; count < 30; count++) {
    registers.change(1);
    await stage.time.sleep(100);
    if (count === 3) stage.disk.root.remove("log-1");
  }
  assert.match(registers.failures.join(), /it is gone/);
  assert.ok(registers.synced.get(1)! < 20);
});

test("where writes are slow, the log is looked up less often", async (t) => {
  const stage = new Stage();
  const registers = await stage.started();
  stage.disk.callMsMax = 400;
  const { mock } = t.mock.method(VirtualFolder.prototype, "syncFile");
  for (let second = 0; second < 30; second++) {
    registers.change(1);
    await stage.time.sleep(1_000);
  }
  assert.ok(mock.callCount() >= 2 && mock.callCount() <= 8, String(mock.callCount()));
});

test("a disk that does not keep up is told before memory runs out", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  const { log } = registers;
  stage.disk.callMsMax = 1e6;
  let behindBytes = 0;
  while (log.failure === undefined) {
    registers.change(1);
    await stage.time.sleep(0.1);
    if (log.isBehind && behindBytes === 0) behindBytes = log.figures.waitingBytes;
    assert.ok(log.figures.waitingBytes < 1.1 * smallSizes.waitingBytesMax);
  }
  assert.ok(behindBytes >= smallSizes.behindBytes && behindBytes < 1.1 * smallSizes.behindBytes);
  assert.match(log.failure.message, /the disk does not keep up/);
  assert.equal(log.figures.waitingBytes < smallSizes.behindBytes, true);
  stage.disk.callMsMax = 2;
  await stage.time.settled(log.restart(), 1e9);
  await registers.writeImages();
  await stage.time.sleep(100);
  assert.deepEqual(registers.synced, registers.values);
});

async function churn({ time }: Stage, registers: Registers): Promise<void> {
  for (let count = 0; count < 400; count++) {
    registers.change(count % 3);
    await registers.writeImages();
    await time.sleep(5);
  }
  await time.sleep(1_000);
}

test("a pin keeps only its own segments, and an idle log deletes them after the release", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  await churn(stage, registers);
  const releaseFirst = registers.pin();
  await churn(stage, registers);
  const releaseSecond = registers.pin();
  assert.ok(stage.disk.root.byteCount > 10 * smallSizes.segmentBytes);
  assert.equal(registers.log.figures.bytes, stage.disk.root.byteCount);
  releaseFirst();
  await stage.time.sleep(1_000);
  assert.ok(stage.disk.root.byteCount < 5 * smallSizes.segmentBytes);
  assert.equal(registers.log.figures.bytes, stage.disk.root.byteCount);
  releaseSecond();
});

test("a pinned log stays readable on a full disk, and after it was replaced twice", async () => {
  const stage = new Stage();
  const { time, disk } = stage;
  const registers = await stage.started();
  await churn(stage, registers);
  const release = registers.pin();
  for (let round = 0; round < 2; round++) {
    disk.problem = "ENOSPC";
    registers.change(0);
    const lost = registers.log.lastAddress;
    await time.sleep(1_000);
    registers.readPlaces();
    disk.problem = undefined;
    await time.settled(registers.log.restart());
    await registers.writeImages();
    await time.sleep(1_000);
    assert.equal(registers.log.holds(lost), false);
  }
  assert.deepEqual(stage.names, ["log-1", "log-2", "log-3"]);
  release();
  await time.sleep(1_000);
  assert.deepEqual(stage.names, ["log-3"]);
  registers.readPlaces();
});

test("a record that is damaged or unreadable throws an error that names its file", async () => {
  const stage = new Stage();
  const registers = await stage.started();
  registers.change(0);
  await stage.time.sleep(1_000);
  stage.file("log-1", 0).bytes.fill(7, -1);
  assert.throws(() => registers.readPlaces(), /\/data\/log-1\/0+1\.segment .* is damaged/);
  stage.disk.problem = "EIO";
  assert.throws(() => registers.readPlaces(), /0+1\.segment .* input\/output error/);
});
