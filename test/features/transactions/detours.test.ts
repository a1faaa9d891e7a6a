/** Transactions between two nodes whose link is broken go through a third. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const ledger = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    async add(ctx, next?: string): Promise<void> {
      ctx.state.count.add(1);
      if (next !== undefined) await ctx.get(ledger, next).add();
    },
  },
});

test("a transaction does not wait in vain while only its coordinator has found the detour", async (t) => {
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  cluster.settings = { functions: { ledger }, partitionCount: 16 };
  await cluster.form(["a", "b", "c"]);
  const [a, b] = [cluster.node("a"), cluster.node("b")];
  const [from, to] = [cluster.keyLedBy("a"), cluster.keyLedBy("b")];
  const look = t.mock.method(b.parts.detours, "look", () => {});
  cluster.network.cut("a", "b");
  await cluster.sleep(15_000);
  assert.deepEqual([a.parts.detours.nodes, b.parts.detours.nodes], [["b"], []]);
  const passed = a.get<typeof ledger>("ledger", from).with({ timeoutMs: 10_000 }).add(to);
  await cluster.sleep(100);
  look.mock.restore();
  const began = cluster.time.now;
  await cluster.settled(passed);
  assert.ok(cluster.time.now - began < 5_000);
});
