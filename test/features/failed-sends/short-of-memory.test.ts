/** A retry of failed work keeps its `ctx.callId`, also when memory is short. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Partitions } from "../../../src/runtime/partitions/partitions.ts";

test("a retry waits until there is room to remember its id", async (t) => {
  const ids: unknown[] = [];
  const card = defineFunction({
    state: { charges: crdt.counter() },
    handlers: {
      charge(ctx) {
        if (ids.push(ctx.callId) === 1) throw new Error("the answer of the bank was lost");
      },
    },
  });
  const order = defineFunction({
    state: { placed: crdt.flag() },
    handlers: { place: (ctx) => ctx.send(card, "ann").charge() },
  });
  await using cluster = await createTestCluster({ functions: { card, order }, nodes: 1 });
  await cluster.client.get("order", "17").place();
  await cluster.settled();
  const fill = t.mock.getter(Partitions.prototype, "retryFill", () => 0.75);
  const node = cluster.node("node-1");
  const { sender, id } = node.failedSends()[0]!;
  await node.redeliver(sender, id);
  await cluster.advance(10_000);
  assert.equal(ids.length, 1);
  fill.mock.restore();
  await cluster.advance(60_000);
  assert.deepEqual(ids, [ids[0], ids[0]]);
});
