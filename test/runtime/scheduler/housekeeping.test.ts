/** Commits that nobody waits for are made once a second, and nobody mistakes them for pending work. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { discardPendingOperation } from "../../../src/features/failed-sends/failed-send-operations.ts";
import { pendingWorkOf } from "../../../src/node/reports/pending-work.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Housekeeping, periodMs, waitingMax } from "../../../src/runtime/scheduler/housekeeping.ts";
import { item } from "../everyday-item.ts";
import { openStage } from "../turns/stage.ts";

test("chores run together when the period ends, and those beyond the limit do not wait", async () => {
  const time = new VirtualTime({ seed: 1 });
  const housekeeping = new Housekeeping(time.timers, () => time.now);
  const doneAt: number[] = [];
  const putOff = () => housekeeping.putOff({ doChore: () => void doneAt.push(time.now) });
  for (let count = 0; count < waitingMax; count++) {
    assert.ok(putOff());
    await time.sleep(1);
  }
  assert.ok(!putOff());
  await time.sleep(periodMs);
  assert.deepEqual([doneAt.length, [...new Set(doneAt)]], [waitingMax, [periodMs]]);
});

test("a delivered send that waits for its removal is not shown or discarded as pending", async (t) => {
  const { client, done, time, leaderOf } = await openStage(t, { item });
  const node = leaderOf("item/a");
  const { parts } = node;
  await time.sleep(periodMs - (parts.clusterNow() % periodMs) + 10);
  await done(client.get("item", "a").tell("b"));
  await time.sleep(50);
  assert.equal(parts.outbox.isIdle, false);
  assert.equal(node.status().outboxDepth, 0);
  assert.equal(pendingWorkOf(parts, "item/a").sendCount, 0);
  assert.equal(await done(parts.caller.change("item/a", discardPendingOperation, "item")), 0);
});

test("a node that leaves removes its delivered sends first, so that nobody repeats them", async (t) => {
  const { cluster, client, done, time, leaderOf } = await openStage(t, { item });
  const node = leaderOf("item/a");
  await time.sleep(periodMs - (node.parts.clusterNow() % periodMs) + 10);
  await done(client.get("item", "a").tell("b"));
  await time.sleep(50);
  await done(node.leave());
  await time.sleep(5_000);
  for (const other of cluster.running()) assert.equal(other.status().counters.outboxRedelivered, 0);
});

test("a test cluster settles without waiting for the end of the period", async () => {
  await using cluster = await createTestCluster({ functions: { item }, nodes: 3, seed: 1 });
  for (let round = 0; round < 5; round++) {
    const before = cluster.time.now;
    await cluster.client.get("item", "a").tell("b");
    await cluster.client.get("item", "a").pay("b");
    await cluster.settled();
    assert.ok(cluster.time.now - before < 300, `${cluster.time.now - before} ms`);
  }
});
