/** Cold keys whose tables are read on demand, through cleaning, restarts and damage. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { VirtualFolder } from "../../../src/platform/virtual/virtual-folder.ts";
import { Entity } from "../../../src/state/entity.ts";
import { tablesOf } from "../../../src/state/whole-tables.ts";
import { logSizes } from "../../../src/storage/disk-log.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { damage, filesIn } from "./stored-files.ts";

const name = "chat/room";
const rowCount = 500;
const rowBytes = 2_000;
const tableBytes = rowCount * rowBytes;
const chat = defineFunction({
  state: { rows: crdt.table<string>(), failures: crdt.counter() },
  handlers: {
    say({ state: { rows } }, count: number) {
      for (let left = count; left > 0; left -= 1)
        rows.set(rows.size, `text of ${rows.size}.`.padEnd(rowBytes));
    },
    edit: ({ state }, at: number) => state.rows.set(at, "edited"),
    readOrCount({ state }, at: number) {
      try {
        return state.rows.get(at)?.trimEnd();
      } catch {
        state.failures.add(1);
        return "missing";
      }
    },
  },
  queries: {
    read: ({ state }, at: number) => state.rows.get(at)?.trimEnd(),
    failures: ({ state }) => state.failures.value,
  },
});

/** Starts nodes with one partition and small segments, on each of which a long chat is cold. */
async function coldChat(t: TestContext, ids = ["a"]) {
  const sizes = { ...logSizes };
  Object.assign(logSizes, { segmentBytes: 128 * 1024, groupBytes: 64 * 1024 });
  t.after(() => Object.assign(logSizes, sizes));
  const options = { seed: 1, partitionCount: 1, hasDisks: true, coldKeys: true };
  const cluster = await SimulatedCluster.create({ functions: { chat }, ...options });
  const { time } = cluster;
  const start = async (id = "a") => {
    cluster.start(id, { join: id === "a" ? [] : ["a"] });
    await time.sleep(5_000);
  };
  const parts = (id = "a") => cluster.life(id).node!.parts;
  const replica = (id = "a") => parts(id).partitions.replica(0)!;
  const root = (id = "a") => cluster.disks.get(id)!.root;
  const room = (id = "a") =>
    cluster.life(id).node!.get<typeof chat>("chat", "room").with({ timeoutMs: 30_000 });
  for (const id of ids) await start(id);
  for (let count = 0; count < rowCount; count += 100) await time.settled(room().say(100));
  await time.sleep(2_000);
  for (const id of ids) {
    replica(id).pack(Infinity, () => false);
    replica(id).evict(Infinity);
    await time.sleep(500);
    assert.ok(replica(id).isCold(name));
  }
  /** Replaces every segment that holds rows. */
  const clean = async () => {
    const old = filesIn(root()).filter(({ bytes }) => bytes.length > tableBytes);
    parts().partitions.writeImage(0);
    parts().foundation.disk!.note({});
    await time.sleep(1_000);
    assert.ok(old.length > 0 && !filesIn(root()).some((file) => old.includes(file)));
  };
  const primary = ids.find((id) => parts(id).partitions.ledCount === 1)!;
  const follower = ids.findLast((id) => id !== primary)!;
  return { cluster, time, start, parts, replica, root, room, clean, primary, follower };
}

/** The hash of an entity, after all of its rows have been read and verified. */
const verifiedHash = (entity: Entity) => Entity.decode(name, entity.encode()).stateHash();

test("a call reads only the pages that it uses, also after a restart", async (t) => {
  const { cluster, time, start, parts, room } = await coldChat(t);
  const readBytes = () => parts().foundation.disk!.coldReadBytes;
  const before = readBytes();
  assert.equal(await time.settled(room().read(250)), "text of 250.");
  assert.ok(readBytes() - before < tableBytes / 10);
  await time.settled(room().say(1));
  await time.sleep(500);
  cluster.powerOff("a");
  await start();
  assert.equal(await time.settled(room().read(rowCount)), `text of ${rowCount}.`);
  assert.ok(readBytes() > 0 && readBytes() < tableBytes / 2, `read ${readBytes()} bytes`);
});

test("pages count as memory once they are read", async (t) => {
  const { parts, replica } = await coldChat(t);
  const awakeBytes = () => parts().partitions.budget.totals.sum.awakeBytes;
  const entity = replica().committedEntity(name)!;
  assert.ok(awakeBytes() < tableBytes / 20);
  entity.encode();
  assert.ok(awakeBytes() > tableBytes);
});

test("unread pages follow their image through cleaning", async (t) => {
  const { replica, clean } = await coldChat(t);
  const clone = replica().glance(name)!.clone();
  await clean();
  await clean();
  assert.equal(clone.unreadBytes, clone.tableBytes);
  assert.equal(verifiedHash(clone), clone.stateHash());
});

test("a clone keeps its rows when the key changes and the old image is deleted", async (t) => {
  const { time, replica, room, clean } = await coldChat(t);
  const clone = replica().glance(name)!.clone();
  const hash = clone.stateHash();
  await time.settled(room().edit(7));
  await clean();
  assert.deepEqual([clone.unreadBytes, verifiedHash(clone)], [0, hash]);
  assert.equal(await time.settled(room().read(7)), "edited");
  assert.equal(await time.settled(room().read(400)), "text of 400.");
});

test("damage to a replaced image stops the node only if its rows are used", async (t) => {
  const { time, parts, replica, root, room, clean } = await coldChat(t);
  const clone = replica().glance(name)!.clone();
  await time.settled(room().edit(7));
  const unpin = parts().foundation.disk!.pin();
  parts().partitions.writeImage(0);
  await time.sleep(1_000);
  damage(root(), "7");
  unpin();
  await clean();
  assert.equal(parts().isStopped, false);
  assert.throws(() => clone.encode(), /\.segment.*damaged/);
  assert.equal(parts().isStopped, true);
});

test("a handler that catches the error of a damaged page neither answers nor writes", async (t) => {
  const { cluster, time, parts, root, room, primary, follower } = await coldChat(t, [
    "a",
    "b",
    "c",
  ]);
  damage(root(primary), "250");
  assert.equal(await time.settled(room(follower).readOrCount(250)), "text of 250.");
  assert.equal(await time.settled(room(follower).failures()), 0);
  assert.match(cluster.life(primary).problem!.message, /\.segment.*damaged/);
  assert.equal(parts(primary).foundation.defects.count, 0);
});

test("a lone node saves nothing of a handler that catches a failed read", async (t) => {
  const { cluster, time, start, room } = await coldChat(t);
  failNextRows(t);
  await assert.rejects(time.settled(room().readOrCount(250)));
  await time.sleep(1_000);
  assert.match(cluster.life("a").problem!.message, /\.segment.*input\/output/);
  await start();
  assert.equal(await time.settled(room().failures()), 0);
});

test("a follower that applies a commit to a damaged page stops, and a restart repairs it", async (t) => {
  const { cluster, time, start, replica, root, room, primary, follower } = await coldChat(t, [
    "a",
    "b",
    "c",
  ]);
  damage(root(follower), "250");
  await time.settled(room(primary).edit(251));
  await time.sleep(1_000);
  assert.match(cluster.life(follower).problem!.message, /\.segment.*damaged/);
  await start(follower);
  await time.sleep(30_000);
  const rowsOn = (id: string) =>
    tablesOf(replica(id).glance(name)!.contents).map(([, table]) => [...table.rows()]);
  assert.deepEqual(rowsOn(follower), rowsOn(primary));
});

test("a replay that cannot read the page of a commit fails the start, and loses nothing", async (t) => {
  const { cluster, time, start, room } = await coldChat(t);
  await time.settled(room().edit(250));
  await time.sleep(500);
  cluster.powerOff("a");
  failNextRows(t);
  await start();
  assert.match(cluster.life("a").problem!.message, /\.segment.*input\/output/);
  await start();
  assert.equal(await time.settled(room().read(250)), "edited");
});

/** Makes the disk fail once, when the pages around row 250 are read. */
function failNextRows(t: TestContext): void {
  // eslint-disable-next-line @typescript-eslint/unbound-method -- it is called with its folder
  const { readSync } = VirtualFolder.prototype;
  const { mock } = t.mock.method(VirtualFolder.prototype, "readSync");
  mock.mockImplementation(function (this: VirtualFolder, path, position, into) {
    const count = readSync.call(this, path, position, into);
    if (count > tableBytes / 10 || !Buffer.from(into).includes("text of 250.")) return count;
    mock.restore();
    throw Object.assign(new Error("failed"), { code: "EIO" });
  });
}
