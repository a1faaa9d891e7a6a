/** What timers, sources and feeds keep and report while the code is wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on } from "latticework";
import { defineSource, type SourceAdapter } from "latticework/connectors";
import { refusedOf } from "../../../src/gateway/views/refused.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { pendingWorkOf } from "../../../src/node/reports/pending-work.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

test("a one-off timer that throws runs once and is kept for redelivery, unlike one that repeats", async () => {
  let isBroken = true;
  let runCount = 0;
  const alarm = defineFunction({
    state: { sum: crdt.counter() },
    handlers: {
      set(ctx) {
        ctx.schedule("ring", { inMs: 10 }, 7);
        ctx.schedule("ring", { every: 1_000 }, 0);
      },
      ring(ctx, by: number) {
        if (by === 7) runCount += 1;
        if (isBroken) throw new Error("broken");
        ctx.state.sum.add(by);
      },
    },
    queries: { sum: ({ state }) => state.sum.value },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { functions: { alarm }, partitionCount: 16 });
  const node = cluster.node("a");
  const handle = node.get<typeof alarm>("alarm", "1");
  await cluster.settled(handle.set());
  await cluster.sleep(2_000);
  const { count, oldest } = await cluster.settled(refusedOf(node, anybody));
  assert.deepEqual([count, oldest?.input, oldest?.code], [1, "7", "handler_error"]);
  assert.equal(runCount, 1);
  isBroken = false;
  await cluster.settled(node.redeliver("alarm/1", oldest!.id));
  await cluster.sleep(2_000);
  assert.equal(await cluster.settled(handle.sum()), 7);
});

test("a source reports recent skips, and does not route with code that was replaced", async () => {
  const cluster = new VirtualCluster();
  const ids = ["1", "2"];
  const from: SourceAdapter<string> = {
    async read({ after = "0", waitMs }) {
      await new Promise<void>((resolve) => cluster.time.timers.after(waitMs, resolve));
      const entries = ids.slice(Number(after)).map((id) => ({ id, position: id, message: id }));
      return { entries, position: ids.at(-1)!, lag: 0 };
    },
    locate: (id) => Promise.resolve(id),
  };
  const shop = defineFunction({ state: {}, handlers: { order: () => 1 } });
  const sourceOf = (route: () => { key: string }) =>
    defineSource({ from, to: shop, handler: "order", route });
  const orders = sourceOf(() => assert.fail("broken"));
  await cluster.form(["a"], { functions: { shop, orders } });
  const node = cluster.node("a");
  const source = node.get<typeof orders>("orders", "0");
  await cluster.settled(source.start());
  await cluster.sleep(500);
  node.parts.registry.replace({ shop, orders: sourceOf(() => ({ key: "1" })) });
  ids.push("3");
  await cluster.sleep(3_000);
  const { read, rejected } = await cluster.settled(source.pause());
  assert.deepEqual([read, rejected], [3, 2]);
  assert.deepEqual(
    node.failedSends({}).map(({ input }) => (input as { id: string }).id),
    ["1", "2"],
  );
});

test("a key's pending work includes the events that wait for a stuck follower", async () => {
  const shop = defineFunction({
    state: {},
    events: { sold: event<number>() },
    handlers: {
      sell(ctx) {
        for (let n = 0; n < 3_000; n++) ctx.emit("sold", n);
      },
    },
  });
  const stuck = defineFunction({
    state: {},
    follows: [on(shop.events.sold, () => "1", "got")],
    handlers: { got: () => new Promise<void>(() => undefined) },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions: { shop, stuck } });
  const node = cluster.node("a");
  await cluster.settled(node.get<typeof shop>("shop", "1").sell());
  await cluster.sleep(1_000);
  const { sendCount, waitingEventCount } = pendingWorkOf(node.parts, "shop/1");
  assert.equal(waitingEventCount, 3_000 - sendCount);
});
