/** A delivered send that was still in its outbox at a crash does not take effect again, long after. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { periodMs } from "../../../src/runtime/scheduler/housekeeping.ts";
import { item } from "../everyday-item.ts";

const minuteMs = 60_000;

test("a send takes effect once although its sender is down for a week, and its target in use", async () => {
  const functions = { item };
  await using cluster = await createTestCluster({ functions, replicas: 1, dataDir: true, seed: 1 });
  const sender = cluster.primaryOf("item", "from");
  const key = Array.from({ length: 99 }, (_, at) => `k${at}`).find(
    (one) => cluster.primaryOf("item", one) !== sender,
  )!;
  const node = cluster.node(cluster.primaryOf("item", key));
  await cluster.advance(periodMs - (cluster.time.wallNow % periodMs) + 20);
  await node.get("item", "from").tell(key);
  await cluster.advance(periodMs / 2);
  cluster.crash(sender);
  await cluster.advance(20_000);
  cluster.time.jump(7 * 86_400_000);
  for (let round = 0; round < 2; round++) {
    await cluster.advance(minuteMs);
    await node.get("item", key).add();
  }
  await cluster.advance(minuteMs);
  await cluster.restart(sender);
  await cluster.advance(minuteMs);
  assert.equal(cluster.node(sender).status().counters.outboxRedelivered, 1);
  assert.equal(await node.get("item", key).value(), 3);
});
