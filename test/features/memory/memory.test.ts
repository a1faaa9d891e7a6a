/** What a cluster does when a node is short of memory, which here is as full as a test says. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  type HandlerContext,
  type QueryContext,
} from "../../../src/entry/main.ts";
import { memoryFeature } from "../../../src/features/memory/feature.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const state = { text: crdt.register("") };
type State = typeof state;
const handlers = {
  write(ctx: HandlerContext<State>, text: string) {
    ctx.state.text.set(text);
  },
};
const queries = { read: (ctx: QueryContext<State>) => ctx.state.text.value };
const functions = {
  note: defineFunction({ state, handlers, queries }),
  page: defineFunction({ state, handlers, queries, cache: true }),
  visit: defineFunction({ state, handlers, queries, ttlMs: 60_000 }),
};

/** Three nodes, and a client whose calls take their virtual time. */
async function start(seed: number) {
  const cluster = await SimulatedCluster.create({ functions, seed, partitionCount: 4 });
  for (const id of ["a", "b", "c"]) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  const { time } = cluster;
  await time.sleep(20_000);
  const client = await time.settled(cluster.connect<typeof functions>(["a", "b", "c"]));
  const write = (name: keyof typeof functions, key: string): Promise<void> =>
    time.settled(client.get(name, key).with({ timeoutMs: 5_000 }).write(key));
  const read = (name: keyof typeof functions, key: string): Promise<string> =>
    time.settled(client.get(name, key).read());
  const parts = (id: string) => cluster.lives.get(id)!.node!.parts;
  /** From now on a node uses so much of its memory. */
  const use = async (id: string, share: number): Promise<void> => {
    cluster.lives.get(id)!.platform.memory.used = share;
    await time.sleep(2_000);
  };
  return { cluster, time, write, read, parts, use };
}

test("while any owner is full, new keys are refused on all nodes, and the others are served", async () => {
  const { cluster, time, write, read, parts, use } = await start(1);
  await write("note", "old");
  await use("b", 0.87);
  const refused = { code: "overloaded", retryable: true, message: /b is short of memory/ };
  for (const key of ["k1", "k2", "k3", "k4"]) await assert.rejects(write("note", key), refused);
  const entry = { function: "note", key: "k5", state: { text: "imported" } };
  await assert.rejects(time.settled(cluster.running()[0]!.writeState(entry)), refused);
  await write("note", "old");
  assert.equal(await read("note", "old"), "old");
  assert.equal(await read("note", "k1"), "");
  await use("b", 0.7);
  await assert.rejects(write("note", "k1"), refused);
  assert.equal(parts("b").memory.level, "full");
  await use("b", 0.6);
  await write("note", "k1");
  assert.equal(parts("b").memory.level, "ample");
});

test("caches make room: the least recently used keys go, from all copies", async () => {
  const { cluster, time, write, read, use } = await start(2);
  const keys = Array.from({ length: 200 }, (_, n) => `k${n}`);
  for (const key of keys) await write("page", key);
  for (const key of keys.slice(0, 100)) assert.equal(await read("page", key), key);
  await use("c", 0.8);
  await time.sleep(30_000);
  const left: string[] = [];
  for (const key of keys) if ((await read("page", key)) === key) left.push(key);
  // Three quarters may stay.
  assert.ok(left.length >= 140 && left.length <= 155, String(left.length));
  const recent = left.filter((key) => keys.indexOf(key) < 100);
  assert.equal(recent.length, 100);
  for (const { parts } of cluster.running()) {
    for (const [, replica] of parts.partitions.held()) {
      for (const name of replica.entityNames()) {
        if (replica.stateBytes(name) > 0) assert.ok(left.includes(name.slice("page/".length)));
      }
    }
  }
  // A new one takes the place of another.
  await write("page", "new");
  await time.sleep(1_000);
  assert.equal(await read("page", "new"), "new");
  const evicted = cluster
    .running()
    .map(({ parts }) => parts.feature(memoryFeature)!.caches.evictedCount);
  assert.equal(
    evicted.reduce((sum, count) => sum + count),
    200 - left.length + 1,
  );
});

test("a new primary evicts first what nobody has called since", async () => {
  const { cluster, time, write, read, parts, use } = await start(3);
  const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);
  for (const key of keys) await write("page", key);
  const [led] = [...cluster.lives.keys()].filter((id) => id !== "a");
  cluster.crash("a");
  await time.sleep(20_000);
  for (const key of keys.slice(0, 20)) assert.equal(await read("page", key), key);
  await use(led!, 0.85);
  await time.sleep(10_000);
  for (const key of keys.slice(0, 20)) assert.equal(await read("page", key), key);
  let gone = 0;
  for (const key of keys.slice(20)) if ((await read("page", key)) === "") gone += 1;
  assert.ok(gone >= 10, String(gone));
  assert.ok(parts(led!).memory.share > 0.8);
});

test("what has expired goes at once where memory is short, and deleted keys are forgotten", async () => {
  const { cluster, time, write, use } = await start(4);
  for (const key of ["k1", "k2", "k3"]) await write("visit", key);
  await write("note", "kept");
  await time.sleep(5 * 60_000);
  const names = (): string[] =>
    [...cluster.running()[0]!.parts.partitions.held()].flatMap(([, replica]) => [
      ...replica.entityNames(),
    ]);
  assert.equal(names().length, 4);
  await use("a", 0.82);
  await time.sleep(2 * 60_000);
  assert.deepEqual(names(), ["note/kept"]);
});
