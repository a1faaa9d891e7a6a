/** Transactions whose calls fill the outbox of one key. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { sendsMax } from "../../../src/state/envelope/outbox.ts";

const inbox = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1), stall: (ctx) => ctx.sleep(500) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const sender = defineFunction({
  state: { unused: crdt.counter() },
  handlers: {
    stall: (ctx) => ctx.send(inbox, "i").stall(),
    send(ctx, count: number) {
      for (let at = 0; at < count; at++) ctx.send(inbox, "i").add();
    },
  },
});
let runCount = 0;
const mailing = defineFunction({
  handlers: {
    run: transaction(async (ctx, counts: number[]) => {
      runCount += 1;
      for (const count of counts) await ctx.get(sender, "s").send(count);
    }),
  },
});

function open() {
  runCount = 0;
  return createTestCluster({ functions: { inbox, sender, mailing }, nodes: 1, partitions: 8 });
}

test("a transaction that overflows an outbox by itself is too large, and is not retried", async () => {
  await using cluster = await open();
  await assert.rejects(cluster.client.get("mailing", "m").run([sendsMax - 1, 1, 1]), {
    code: "too_large",
    message: /split the transaction/,
  });
  await cluster.advance(1_000);
  assert.deepEqual([runCount, await cluster.client.get("inbox", "i").count()], [1, 0]);
});

test("a transaction that fits once earlier sends have left is retried", async () => {
  await using cluster = await open();
  await cluster.client.get("sender", "s").stall();
  await cluster.client.get("mailing", "m").run([sendsMax - 1, 1]);
  await cluster.advance(1_000);
  assert.deepEqual([runCount, await cluster.client.get("inbox", "i").count()], [5, sendsMax]);
});
