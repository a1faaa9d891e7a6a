/** A session learns of every partition that one of its calls has used. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { readToken } from "../../../src/wire/session-token.ts";

const keys = Array.from({ length: 400 }, (_, at) => `k${at}`);
const account = defineFunction({
  state: { cents: crdt.counter() },
  handlers: { deposit: (ctx) => ctx.state.cents.add(1) },
});
const payroll = defineFunction({
  state: { runs: crdt.counter() },
  handlers: {
    async pay(ctx) {
      for (const key of keys) await ctx.get(account, key).deposit();
    },
  },
});

test("a call that changes keys in hundreds of partitions adds them all to its session", async () => {
  const partitions = 1_024;
  await using cluster = await createTestCluster({
    functions: { account, payroll },
    nodes: 1,
    partitions,
  });
  const session = cluster.node("node-1").session();
  await session.get("payroll", "may").pay();
  const { positions } = readToken(session.token());
  const missing = keys.filter((key) => !positions.has(partitionOf("account", key, partitions)));
  assert.deepEqual(missing, []);
});
