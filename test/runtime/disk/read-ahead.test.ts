/** Cold keys on a slow disk: they are fetched ahead of their turns, and hold up no other key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { MemoryBackpressure } from "../../../src/runtime/partitions/memory-backpressure.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const upTo = (length: number) => Array.from({ length }, (_, at) => at);

async function started(keyCount = 1) {
  const ran: string[] = [];
  const item = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      add({ state, key }) {
        ran.push(key);
        state.count.add(1);
        return state.count.value;
      },
    },
    queries: { count: ({ state }) => state.count.value },
  });
  const cluster = await SimulatedCluster.create({
    functions: { item },
    seed: 1,
    partitionCount: 1,
    verifyFrames: false,
    hasDisks: true,
    coldKeys: true,
    buggify: { evictAlways: true },
  });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const node = cluster.running()[0]!;
  const at = (key: number | string) => node.get<typeof item>("item", String(key));
  await time.settled(Promise.all(upTo(keyCount).map((key) => at(key).add())));
  await time.sleep(3_000);
  ran.length = 0;
  const { ahead } = node.parts.foundation.disk!.cold!;
  // Blocking reads take no virtual time.
  while (!ahead.isSlow) ahead.measured(100, 1);
  return { cluster, time, at, ran, ahead, disk: cluster.disks.get("a")! };
}

test("other keys are served while a cold key is fetched", async () => {
  const { time, at, ran, ahead } = await started();
  assert.deepEqual(await time.settled(Promise.all([at(0).add(), at("new").add()])), [2, 1]);
  assert.deepEqual([ran, ahead.takenCount], [["new", "0"], 1]);
});

for (const count of [6, 100]) {
  test(`${count} handlers and queries of a key that is being fetched keep their order`, async () => {
    const { time, at } = await started();
    const calls = upTo(count).map((index) => (index % 2 === 0 ? at(0).add() : at(0).count()));
    const counts = upTo(count).map((index) => 2 + Math.floor(index / 2));
    assert.deepEqual(await time.settled(Promise.all(calls)), counts);
  });
}

test("a call that times out while its key is fetched never runs", async () => {
  const { time, at, ran, disk } = await started();
  disk.callMsMax = 10_000;
  await assert.rejects(time.settled(at(0).with({ timeoutMs: 20 }).add()));
  await time.sleep(20_000);
  assert.deepEqual(ran, []);
});

test("a key that cannot be fetched stops the node, and never looks empty", async () => {
  const { cluster, time, at, disk } = await started();
  disk.problem = "EIO";
  await assert.rejects(time.settled(at(0).count()));
  assert.equal(cluster.life("a").state, "fatal");
});

test("a node goes back to blocking reads when those are quick again", async () => {
  const { time, at, ahead } = await started(100);
  for (const key of upTo(100)) await time.settled(at(key).count());
  assert.ok(!ahead.isSlow && ahead.takenCount > 0);
  ahead.measured(10_000_000, 20);
  assert.ok(!ahead.isSlow, "a long read is no sign of a slow disk");
});

/** Gives a follower 30 messages of this size at once, each of which needs a slow read. */
async function followSlowly(messageBytes: number) {
  const announced: boolean[] = [];
  const time = new VirtualTime({ seed: 1 });
  const { clock, timers } = time.node("a");
  const cold = { blockedMs: 0 };
  let sliceCount = 0;
  const run = (work: () => void): boolean => {
    work();
    return true;
  };
  const backpressure: MemoryBackpressure = new MemoryBackpressure({
    clock,
    timers,
    cold,
    defects: { run },
    budget: { step: () => ++sliceCount < 0, retry: () => undefined, isDiskBehind: false },
    pauseCalls: () => () => undefined,
    announce: () => announced.push(backpressure.isBehind),
  });
  const read = (): void => {
    backpressure.charge(5_000);
    cold.blockedMs += 1;
  };
  for (let count = 0; count < 30; count++) {
    if (backpressure.mustWait) backpressure.postpone("b", messageBytes, read);
    else read();
  }
  assert.equal(cold.blockedMs, 3);
  await time.sleep(100);
  assert.deepEqual([cold.blockedMs, sliceCount >= 9], [30, true]);
  return announced;
}

test("without cold keys, only a burst of replication waits for later slices", async () => {
  const time = new VirtualTime({ seed: 1 });
  const { clock, timers } = time.node("a");
  const backpressure = new MemoryBackpressure({
    clock,
    timers,
    cold: undefined,
    defects: { run: (work) => (work(), true) },
    budget: { step: () => false, retry: () => undefined, isDiskBehind: false },
    pauseCalls: () => () => undefined,
    announce: () => undefined,
  });
  let appliedCount = 0;
  const apply = (): void => {
    backpressure.charge(512 * 1024);
    appliedCount += 1;
  };
  for (let count = 0; count < 100; count++) {
    if (backpressure.mustWait) backpressure.postpone("b", 16_000, apply);
    else apply();
  }
  assert.equal(appliedCount, 16);
  await time.sleep(100);
  assert.deepEqual([appliedCount, backpressure.mustWait], [100, false]);
});

test("slow reads end a slice early, but do not make a follower count as behind", async () => {
  assert.deepEqual(await followSlowly(5_000), []);
});

test("a follower is behind while large messages pile up after its slow reads", async () => {
  assert.deepEqual(await followSlowly(250_000), [true, false]);
});
