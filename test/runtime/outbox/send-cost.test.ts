/** The work that a call with two sends causes on three nodes. Unlike times, these counts repeat exactly. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Leadership } from "../../../src/replication/primary/leadership.ts";
import { StateCommit } from "../../../src/state/commit.ts";
import { Entity } from "../../../src/state/entity.ts";
import { Outbox } from "../../../src/state/envelope/outbox.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
});
const source = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    report(ctx, at: number) {
      ctx.state.count.add(1);
      ctx.send(tally, `a${at % 7}`).add();
      ctx.send(tally, `b${at % 11}`).add();
    },
  },
});

test("a call with two sends takes three commits, each applied once, and no outbox", async (t) => {
  const functions = { source, tally };
  await using cluster = await createTestCluster({ functions, nodes: 3, partitions: 8, seed: 1 });
  await cluster.advance(60_000);
  const commits = t.mock.method(Leadership.prototype, "commit").mock;
  const applications = t.mock.method(Entity.prototype, "apply").mock;
  const entries = t.mock.method(Outbox.prototype, "add").mock;
  const callCount = 500;
  for (let at = 0; at < callCount; at++)
    await cluster.client.get("source", `k${at % 13}`).report(at);
  await cluster.advance(50);
  // Simulated followers apply records too, but only to check each shipment.
  const byPrimaries = applications.calls.filter(
    ({ arguments: [one] }) => one instanceof StateCommit,
  );
  assert.deepEqual(
    [commits.callCount(), byPrimaries.length, entries.callCount()],
    [3 * callCount, 3 * callCount, 0],
  );
});
