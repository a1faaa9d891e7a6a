/** Keys that nobody calls for a while, on whole nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../../src/definition/kinds.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add(ctx, by: number): number {
      ctx.state.count.add(by);
      return ctx.state.count.value;
    },
  },
  queries: { value: (ctx) => ctx.state.count.value },
});

test("idle keys are at rest after a minute, and remember their values and calls", async () => {
  const cluster = await SimulatedCluster.create({
    functions: { tally },
    seed: 1,
    partitionCount: 4,
  });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(500);
  for (const id of ["b", "c"]) cluster.start(id, { join: ["a"] });
  await time.sleep(5_000);
  const awakeCounts = (): readonly number[] =>
    cluster.running().map(({ parts: { partitions } }) => {
      const replicas = [...partitions.held()].map(([, replica]) => replica);
      return replicas.flatMap((replica) => [...replica.awakeEntities()]).length;
    });
  const client = await time.settled(cluster.connect<{ tally: typeof tally }>(["a"]));
  const keys = Array.from({ length: 20 }, (_, at) => String(at));
  for (const key of keys) {
    await time.settled(
      client
        .get("tally", key)
        .with({ idempotencyKey: `first ${key}` })
        .add(3),
    );
  }
  assert.deepEqual(awakeCounts(), [20, 20, 20]);
  await time.sleep(60_000);
  assert.deepEqual(awakeCounts(), [0, 0, 0]);
  const stats = cluster.running().flatMap((node) => node.stats().functions);
  assert(stats.reduce((sum, { stateBytes }) => sum + stateBytes, 0) > 20);
  assert.deepEqual(awakeCounts(), [0, 0, 0]);
  assert.equal(await time.settled(client.get("tally", "7").value()), 3);
  assert.equal(await time.settled(client.get("tally", "8").add(4)), 7);
  const again = client.get("tally", "9").with({ idempotencyKey: "first 9" });
  assert.equal(await time.settled(again.add(3)), 3);
  cluster.crash("b");
  await time.sleep(5_000);
  for (const key of keys) {
    const value = await time.settled(client.get("tally", key).value());
    assert.equal(value, key === "8" ? 7 : 3);
  }
});
