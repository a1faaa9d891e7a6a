/** A run that exceeds a limit by itself is too large. It is overloaded only if waiting can help. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { limits } from "../../../src/model/limits.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const dayMs = 86_400_000;
type Kind = "timers" | "timer inputs" | "tasks" | "task inputs" | "callbacks";
type Order = { kind: Kind; count: number; replaces?: boolean; catches?: boolean };

const seen = { endCount: 0, callCount: 0 };
const planner = defineFunction({
  state: { notes: crdt.counter() },
  tasks: { wait: (task, _input?: string) => task.sleep("long", dayMs) },
  handlers: {
    note: (ctx): void => ctx.state.notes.add(1),
    plan(ctx, { kind, count, replaces = false, catches = false }: Order): void {
      if (replaces) for (const { id } of ctx.timers()) ctx.cancelTimer(id);
      try {
        for (let at = 0; at < count; at++) {
          if (kind === "timers") ctx.schedule("note", { every: dayMs });
          else if (kind === "timer inputs")
            ctx.schedule("note", { inMs: dayMs }, "x".repeat(8_000));
          else if (kind === "tasks") ctx.start("wait");
          else if (kind === "task inputs") ctx.start("wait", "x".repeat(1_000_000));
          else ctx.afterCommit(() => undefined);
        }
        seen.endCount += 1;
      } catch (error) {
        if (!catches) throw error;
      }
    },
  },
  queries: { notes: (ctx) => ctx.state.notes.value, timers: (ctx) => ctx.timers().length },
});
const boss = defineFunction({
  state: {},
  handlers: {
    order(ctx, order: Order): void {
      ctx.send(planner, ctx.key).plan(order);
      ctx.send(planner, ctx.key).note();
    },
    noteAll: transaction(async (ctx, count: number) => {
      const note = (at: number) => ((seen.callCount += 1), ctx.get(planner, `p${at}`).note());
      await Promise.all(Array.from({ length: count }, (_, at) => note(at)));
    }),
  },
});
const crowd = defineFunction({
  queries: {
    async notes(ctx, count: number) {
      const read = () => ((seen.callCount += 1), ctx.get(planner, "p").notes());
      await Promise.all(Array.from({ length: count }, read));
    },
  },
});
const start = () => createTestCluster({ functions: { planner, boss }, nodes: 1, partitions: 4 });

for (const [kind, count] of [
  ["timers", 300],
  ["timer inputs", 9],
  ["tasks", 300],
  ["task inputs", 9],
  ["callbacks", 300],
] as const) {
  test(`a send whose handler makes too many ${kind} is failed work, and later sends arrive`, async () => {
    await using cluster = await start();
    await cluster.client.get("planner", "busy").plan({ kind, count: 1 });
    for (const key of ["empty", "busy"])
      await cluster.client.get("boss", key).order({ kind, count });
    await cluster.advance(1_000);
    const failed = cluster.nodes[0]!.failedSends();
    assert.deepEqual(
      failed.map(({ code }) => code),
      ["too_large", "too_large"],
    );
    for (const key of ["empty", "busy"])
      assert.equal(await cluster.client.get("planner", key).notes(), 1);
  });
}

test("timers that only fail to fit beside others are overloaded, and none of them is set", async () => {
  await using cluster = await start();
  const ann = cluster.client.get("planner", "ann");
  const plan = (order: Omit<Order, "kind">) =>
    ann.with({ timeoutMs: 500 }).plan({ kind: "timers", ...order });
  await plan({ count: 100 });
  await assert.rejects(plan({ count: 200 }), { code: "overloaded" });
  await plan({ count: 155 });
  seen.endCount = 0;
  await assert.rejects(plan({ count: 2 }), { code: "overloaded" });
  assert.equal(seen.endCount, 0, "a handler that adds little is stopped at once");
  await assert.rejects(plan({ count: 300, replaces: true }), { code: "too_large" });
  await assert.rejects(plan({ count: 300, replaces: true, catches: true }), { code: "too_large" });
  assert.equal(await ann.timers(), 255);
});

test("a transaction is stopped at its first key too many, before it has made its other calls", async () => {
  await using cluster = await start();
  seen.callCount = 0;
  const calling = cluster.client.get("boss", "b").noteAll(10 * limits.calledKeysMax);
  await assert.rejects(calling, { code: "too_large", message: /can call 10000 keys/ });
  assert.ok(seen.callCount <= limits.calledKeysMax + 2, `${seen.callCount} calls`);
  assert.equal(await cluster.client.get("planner", "p0").notes(), 0);
});

test("a run is stopped once it has more calls under way than its node's heap allows", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { planner, crowd }, partitionCount: 4 });
  const node = cluster.node("a");
  Object.assign(node.parts.foundation.platform, { heapBytesMax: 2 ** 27 });
  seen.callCount = 0;
  const reading = cluster.settled(node.get<typeof crowd>("crowd", "c").notes(100_000));
  await assert.rejects(reading, { code: "too_large", message: /await them in batches/ });
  assert.equal(seen.callCount, 16_385);
  await cluster.end();
});
