/** Keys that their sends keep awake must not exhaust a node's memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

test("a full node refuses sends only while undelivered ones keep many keys awake", async () => {
  let gate = Promise.resolve();
  let open = (): void => undefined;
  const mailer = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async mail({ state }) {
        await gate;
        state.count.add(1);
      },
    },
  });
  const order = defineFunction({
    state: { text: crdt.register("") },
    handlers: {
      write: ({ state }) => state.text.set("x".repeat(20_000)),
      ship: (ctx) => ctx.send(mailer, "main").mail(),
    },
  });
  const cluster = await SimulatedCluster.create({
    functions: { order, mailer },
    seed: 1,
    partitionCount: 1,
    hasDisks: true,
    coldKeys: true,
    buggify: { keyBudgetBytes: 800_000 },
  });
  const { time } = cluster;
  const { platform } = cluster.start("a", { join: [] });
  await time.sleep(20_000);
  Object.assign(cluster.running()[0]!.parts.turnServices.platform, { heapBytesMax: 1_600_000 });
  const orders = Array.from({ length: 30 }, (_, at) =>
    cluster.running()[0]!.get<typeof order>("order", `o${at}`).with({ timeoutMs: 2_000 }),
  );
  const shipAll = async (): Promise<void> => {
    for (const one of orders) {
      await time.settled(one.ship());
      await time.sleep(300);
    }
  };
  for (const one of orders) await time.settled(one.write());
  // Sends pile up, but the gauge shows that the keys are smaller than estimated.
  gate = new Promise((resolve) => (open = resolve));
  await shipAll();
  open();
  await time.sleep(10_000);
  platform.memory.used = 0.87;
  await time.sleep(3_000);
  await shipAll();

  gate = new Promise((resolve) => (open = resolve));
  await assert.rejects(shipAll(), { code: "overloaded", message: /not delivered yet/ });
  await time.settled(orders.at(-1)!.write());
  open();
  await time.sleep(10_000);
  await shipAll();
});

test("failed timers wait to become sends while memory is full of awake keys", async () => {
  const order = defineFunction({
    state: { text: crdt.register("") },
    handlers: {
      place(ctx, at: number) {
        ctx.state.text.set("x".repeat(20_000));
        ctx.schedule("remind", { at });
      },
      remind: () => assert.fail("a bad release"),
    },
  });
  const cluster = await SimulatedCluster.create({
    functions: { order },
    seed: 1,
    partitionCount: 1,
  });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(20_000);
  const node = cluster.running()[0]!;
  const at = node.parts.clusterNow() + 1_000;
  for (const key of ["a", "b", "c"])
    await time.settled(node.get<typeof order>("order", key).place(at));
  const { platform } = node.parts.turnServices;
  Object.assign(platform, { heapBytesMax: 1_000 });
  await time.sleep(3_000);
  assert.deepEqual([node.status().timers, node.failedSends({}).length], [3, 0]);
  Object.assign(platform, { heapBytesMax: 1e9 });
  await time.sleep(60_000);
  assert.deepEqual([node.status().timers, node.failedSends({}).length], [0, 3]);
});
