/** Events leave the memory of every copy when their time is over, without another call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, event } from "../../../src/entry/main.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const chat = defineFunction({
  state: {},
  events: { part: event() },
  eventsKept: 3,
  eventsKeptMs: 300_000,
  tasks: {
    async answer(task) {
      await task.step("model", (step) => {
        for (let at = 0; at < 50; at++) step.emit("part");
      });
      await task.sleep("linger", 100_000);
    },
  },
  handlers: { ask: (ctx) => ctx.start("answer") },
});

/** Starts a cluster, and runs a task to its end. */
async function answered(ids: readonly string[]): Promise<SimulatedCluster> {
  const options = { functions: { chat }, seed: 1, partitionCount: 1, hasDisks: true };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(20_000);
  await time.settled(cluster.running()[0]!.get<typeof chat>("chat", "c").ask());
  await time.sleep(90_000);
  assert.deepEqual(keptCounts(cluster), Array(ids.length).fill(50));
  await time.sleep(20_000);
  assert.deepEqual(keptCounts(cluster), Array(ids.length).fill(3));
  return cluster;
}

function keptCounts(cluster: SimulatedCluster): number[] {
  return cluster
    .running()
    .map(({ parts }) => parts.partitions.replica(0)!.committedEntity("chat/c")!)
    .map(({ feedIfAny }) => new Feed(feedIfAny).count);
}

test("the next primary drops old events", async () => {
  const cluster = await answered(["a", "b", "c"]);
  cluster.crash(
    cluster
      .running()
      .find(({ parts }) => parts.partitions.isPrimary(0))!
      .status().node,
  );
  await cluster.time.sleep(200_000);
  assert.deepEqual(keptCounts(cluster), [0, 0]);
});

test("a node may sleep through the time of its events, and drops them when it starts", async () => {
  const cluster = await answered(["a"]);
  assert.equal(cluster.running()[0]!.parts.scheduler.nextDueAt(), Infinity);
  cluster.crash("a");
  await cluster.time.sleep(200_000);
  cluster.start("a", { join: [] });
  await cluster.time.sleep(20_000);
  assert.deepEqual(keptCounts(cluster), [0]);
});
