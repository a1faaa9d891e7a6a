/** Strangers, clones and older folders do not get a prefix unasked, and its owner always does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeHead } from "../../../src/features/bucket/format/head.ts";
import {
  StoredFile,
  StoredFolder,
  VirtualDisk,
} from "../../../src/platform/virtual/virtual-disk.ts";
import { money, openBank, prod, type Bank } from "./bank.ts";

const abc = ["a", "b", "c"];
const oldSecret = "old".repeat(15);
const newSecret = "new".repeat(15);
const forced = { bucket: { url: prod, force: true } };
const older = /is newer than this cluster's data folders.*--bucket-force/;

async function withDisks(ids: readonly string[]): Promise<Bank> {
  // Calls go on while the disks fail, so that the bucket gets ahead of them.
  const bank = await openBank({ hasDisks: true, acks: "majority" });
  await bank.start(ids);
  await bank.fund();
  await bank.time.sleep(15_000);
  return bank;
}

function snapshotOf({ cluster, time }: Bank, id: string): VirtualDisk {
  const copy = (from: StoredFolder, to: StoredFolder): StoredFolder => {
    for (const [name, entry] of from.names) {
      const file = new StoredFile();
      if (entry instanceof StoredFile) file.append(entry.bytes);
      to.add(name, entry instanceof StoredFolder ? copy(entry, new StoredFolder()) : file);
    }
    return to;
  };
  const disk = new VirtualDisk(time.random);
  copy(cluster.disks.get(id)!.root, disk.root);
  return disk;
}

/** The money in the newest instant. */
async function saved(bank: Bank): Promise<number> {
  const id = `reader-${bank.cluster.allLives.length}`;
  await bank.start([id], { bucket: undefined, from: prod });
  const total = await bank.total(id);
  bank.kill([id]);
  return total;
}

async function assertRefused({ cluster, ...bank }: Bank, ids: readonly string[]): Promise<void> {
  await bank.until("they stop", () => ids.every((id) => cluster.life(id).state === "fatal"));
  for (const id of ids) assert.match(cluster.life(id).problem!.message, older);
}

test("a prefix gets a secret, demands it, and lets it be changed or overridden", async () => {
  const bank = await openBank();
  const run = async (options: Parameters<Bank["start"]>[1]): Promise<void> => {
    await bank.start(["a"], options);
    await bank.fund();
    await bank.stop(["a"]);
  };
  await run({});
  await run({ secret: oldSecret });
  const before = bank.head();
  for (const secret of [undefined, newSecret]) {
    const eager = { secret, from: prod, bucket: { url: prod, takeOver: true } };
    assert.match(await bank.refusal("x", eager), /secret that this node lacks.*--bucket-force/);
  }
  assert.deepEqual(bank.head(), before);
  await run({ secret: [newSecret, oldSecret] });
  await run({ secret: newSecret });
  assert.match(await bank.refusal("x", { secret: oldSecret }), /secret that this node lacks/);
  await run({ secret: oldSecret, ...forced });
  await run({ secret: oldSecret });
  assert.equal(await saved(bank), 6 * money);

  await bank.start(["y"], { secret: oldSecret, bucket: "s3://simulated/other" });
  assert.notDeepEqual(bank.head("other").owner!.fingerprints, bank.head().owner!.fingerprints);
});

test("no secret is demanded after an earlier release has claimed the head", async () => {
  const bank = await openBank();
  await bank.start(["a"], { secret: oldSecret });
  await bank.stop(["a"]);
  bank.bucket.objects.set("prod/head.json", encodeHead({ ...bank.head(), genesis: "another" }));
  await bank.start(["b"]);
});

for (const ids of [["a"], abc]) {
  test(`a fresh clone of ${ids.join()} stops without a write, and the original goes on`, async () => {
    const bank = await withDisks(ids);
    const { cluster } = bank;
    const clones = ids.map((id) => `${id}2`);
    const before = bank.keysIn("prod/");
    cluster.network.split(ids, clones);
    for (const nodeId of ids) {
      cluster.disks.set(`${nodeId}2`, snapshotOf(bank, nodeId));
      cluster.start(`${nodeId}2`, { nodeId, join: clones, bucket: prod });
    }
    await assertRefused(bank, clones);
    assert.deepEqual(bank.keysIn("prod/"), before);
    await bank.fund();
    await bank.stop(ids);
    assert.equal(await saved(bank), 2 * money);
  });

  test(`older folders of ${ids.join()} replace the bucket's state only when forced`, async () => {
    const bank = await withDisks(ids);
    const snapshots = ids.map((id) => [id, snapshotOf(bank, id)] as const);
    await bank.fund();
    await bank.stop(ids);
    for (const [id, disk] of snapshots) bank.cluster.disks.set(id, disk);
    for (let count = 0; count < 2; count++) {
      bank.begin(ids);
      await assertRefused(bank, ids);
      await bank.time.sleep(1_000);
    }
    assert.equal(await saved(bank), 2 * money);
    for (const options of [forced, {}]) {
      await bank.start(ids, options);
      await bank.time.sleep(15_000);
      await bank.stop(ids);
    }
    assert.equal(await saved(bank), money);
  });

  test(`power cuts of ${ids.join()} during writes of the head are not taken for clones`, async () => {
    const bank = await withDisks(ids);
    const { bucket, cluster, time } = bank;
    for (let round = 0; round < 6; round++) {
      let isDue = false;
      const note = (key: string): undefined => void (isDue ||= key === "prod/head.json");
      if (round % 2 === 0) bucket.onChange = note;
      else bucket.onRequest = ({ method, key }) => (method === "swap" ? note(key) : undefined);
      await time.run({ condition: () => isDue || cluster.running().length < ids.length });
      assert.ok(isDue, bank.logs.at(-1));
      for (const id of ids) cluster.powerOff(id);
      await bank.start(ids);
    }
    await bank.fund();
    await bank.stop(ids);
    assert.equal(await saved(bank), 2 * money);
  });
}

test("after most disks have failed and the power is cut, the bucket keeps what they lack", async () => {
  const bank = await withDisks(abc);
  const { cluster, time } = bank;
  let isFailing = true;
  function fail(): void {
    for (const id of ["a", "b"]) cluster.disks.get(id)!.failsNextSync = isFailing;
    if (isFailing) time.timers.after(1, fail);
  }
  fail();
  await bank.fund();
  await time.sleep(15_000);
  for (const id of abc) cluster.powerOff(id);
  isFailing = false;
  await time.sleep(10);
  bank.begin(abc);
  await assertRefused(bank, abc);
  assert.equal(await saved(bank), 2 * money);
});

test("one old folder among current ones catches up, whichever it is", async () => {
  const bank = await withDisks(abc);
  for (const id of abc) {
    const snapshot = snapshotOf(bank, id);
    await bank.fund();
    await bank.stop(abc);
    bank.cluster.disks.set(id, snapshot);
    await bank.start(abc);
    await bank.time.sleep(15_000);
  }
  await bank.stop(abc);
  assert.equal(await saved(bank), 4 * money);
});

test("the snapshot of a node that has since been replaced saves nothing, and says so", async () => {
  const bank = await withDisks(["a"]);
  const snapshot = snapshotOf(bank, "a");
  await bank.start(["b"]);
  await bank.time.settled(bank.node("a").retire());
  bank.kill(["a"]);
  await bank.fund();
  await bank.stop(["b"]);
  bank.cluster.disks.set("a", snapshot);
  await bank.start(["a"]);
  await bank.time.sleep(40_000);
  assert.match(bank.node("a").figures().bucket!.problem!, older);
  assert.equal(await saved(bank), 2 * money);
});

for (const [ids, full, end] of [
  [["a"], ["a"], "kill"],
  [abc, abc, "kill"],
  [abc, ["a", "b"], "stop"],
] as const)
  test(`${ids.join()} go on from the bucket after a ${end}, if the disks of ${full.join()} were full`, async () => {
    const bank = await withDisks(ids);
    const setRoom = (bytes: number) =>
      full.map((id) => (bank.cluster.disks.get(id)!.bytesMax = bytes));
    setRoom(0);
    await bank.fund();
    await bank.time.sleep(15_000);
    await bank[end](ids);
    setRoom(Infinity);
    // The last node comes when the others have begun a new cluster.
    for (const id of ids)
      await bank.start([id], { join: ids.length > 1 ? ids : [], createWith: 1 });
    assert.equal(await bank.total(), 2 * money);
    await bank.fund();
    await bank.stop(ids);
    assert.equal(await saved(bank), 3 * money);
  });

test("after a crash, full folders do not replace the bucket, nor it a folder that may be ahead", async () => {
  const bank = await withDisks(abc);
  for (const id of ["a", "b"]) bank.cluster.disks.get(id)!.bytesMax = 0;
  await bank.fund();
  await bank.time.sleep(15_000);
  bank.kill(abc);
  for (const id of ["a", "b"]) bank.cluster.disks.get(id)!.bytesMax = Infinity;
  bank.begin(abc);
  await assertRefused(bank, abc);
});

test("nodes that need each other meet through an empty or a used prefix", async () => {
  const bank = await openBank();
  for (const ids of [abc, ["x", "y", "z"]]) {
    await bank.start(ids, { join: [] });
    await bank.fund();
    await bank.time.sleep(3_000);
    assert.deepEqual(bank.keysIn("prod/waiting/"), []);
    await bank.stop(ids);
  }
  assert.equal(await saved(bank), 2 * money);
});

test("a bucket with the same URL in another store is copied, and only once", async () => {
  const bank = await openBank();
  const from = { url: prod, endpoint: "https://old.invalid/" };
  await bank.start(["a"], { bucket: from });
  for (const count of [1, 2]) {
    await bank.fund();
    await bank.stop(["a"]);
    await bank.start(["a"], { bucket: { url: prod, endpoint: "https://new.invalid/" }, from });
    assert.equal(await bank.total(), count * money);
  }
});

test("an owner as format 11 stores it keeps its meaning", async () => {
  const bank = await openBank();
  await bank.start(["a"]);
  await bank.stop(["a"]);
  const head = bank.head();
  const stamps = [{ node: "a", boot: 1, count: 2 }];
  const owner = {
    genesis: head.genesis,
    salt: "first",
    fingerprints: ["4d5fefe3c2f1"],
    writer: "a#1",
    stamps,
  };
  bank.bucket.objects.set("prod/head.json", encodeHead({ ...head, owner }));
  assert.match(await bank.refusal("x", { secret: newSecret }), /secret that this node lacks/);
  await bank.start(["y"], { secret: oldSecret });
});
