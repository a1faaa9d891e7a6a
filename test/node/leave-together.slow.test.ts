/** Nodes with disks that leave at the same time, on the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";

const tally = defineFunction({
  state: { sum: crdt.counter() },
  handlers: { add: ({ state }) => (state.sum.add(1), state.sum.value) },
});
const keys = Array.from({ length: 30 }, (_, at) => `k${at}`);

test("a leaving primary does not wait for a handover once its majority has left", async () => {
  for (const seed of [2, 3]) {
    const options = { functions: { tally }, nodes: 5, partitions: 32, dataDir: true, seed };
    await using cluster = await createTestCluster(options);
    for (const key of keys) await cluster.client.get("tally", key).add();
    const leaving = cluster.nodes.slice(0, 3).map(({ id }) => id);
    const startedAt = cluster.time.now;
    await Promise.all(leaving.map((id) => cluster.leave(id)));
    assert.ok(cluster.time.now - startedAt < 5_000);
    await Promise.all(leaving.map((id) => cluster.restart(id)));
    await cluster.settled();
    for (const key of keys) assert.equal(await cluster.client.get("tally", key).add(), 2);
  }
});
