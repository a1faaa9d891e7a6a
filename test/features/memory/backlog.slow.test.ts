/** A receiver that hangs must not exhaust a node's memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { sum } from "../../../src/views/sum.ts";

test("a full node refuses sends only while undelivered ones take much of its memory", async () => {
  let gate = Promise.resolve();
  let open = (): void => undefined;
  const mailer = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      async mail({ state }, _text: string) {
        await gate;
        state.count.add(1);
      },
    },
  });
  const order = defineFunction({
    state: { text: crdt.register("") },
    handlers: {
      write: ({ state }) => state.text.set("x".repeat(20_000)),
      ship: (ctx) => ctx.send(mailer, "main").mail(ctx.state.text.value),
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
  // Sends pile up, but the gauge shows that there is room.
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

for (const ending of ["nothing", "a failover", "a restart of all"]) {
  test(`senders go cold while their receiver hangs, and deliver once after ${ending}`, async () => {
    let open = (): void => undefined;
    const gate = new Promise<void>((resolve) => (open = resolve));
    const mailer = defineFunction({
      state: { mails: crdt.list<string>() },
      handlers: {
        async mail({ state }, text: string) {
          await gate;
          state.mails.push(text);
        },
      },
      queries: { mails: ({ state }) => state.mails.toArray() },
    });
    const order = defineFunction({
      state: { text: crdt.register("") },
      handlers: {
        ship(ctx) {
          ctx.state.text.set("x".repeat(20_000));
          for (const step of ["packed", "sent"]) ctx.send(mailer, ctx.key).mail(step);
        },
      },
    });
    const keys = Array.from({ length: 12 }, (_, at) => `o${at}`);
    const shop = defineFunction({
      state: { count: crdt.counter() },
      handlers: {
        shipAll(ctx) {
          for (const key of keys) ctx.send(order, key).ship();
        },
      },
    });
    const cluster = await SimulatedCluster.create({
      functions: { shop, order, mailer },
      seed: 1,
      partitionCount: 4,
      hasDisks: true,
      coldKeys: true,
      buggify: { evictAlways: true },
    });
    const { time } = cluster;
    const ids = ["a", "b", "c"];
    const startAll = (): void => {
      for (const id of ids) cluster.start(id, { join: ids, createWith: 3 });
    };
    startAll();
    await time.sleep(30_000);
    await time.settled(cluster.running()[0]!.get<typeof shop>("shop", "main").shipAll());
    await time.sleep(5_000);
    for (const node of cluster.running()) {
      const awake = [...node.parts.partitions.held()].flatMap(([, replica]) => [
        ...replica.awakeEntities(),
      ]);
      assert.equal(awake.filter(({ name }) => name.startsWith("order/")).length, 0);
      assert.ok(node.parts.partitions.budget.total("coldBytes") > keys.length * 20_000);
    }
    // Retries do not read the senders.
    const readCount = (): number =>
      sum(cluster.running(), (node) => node.status().coldReads!.count);
    await time.sleep(120_000);
    const before = readCount();
    await time.sleep(120_000);
    assert.equal(readCount(), before);

    if (ending === "a failover") cluster.crash("a");
    if (ending === "a restart of all") {
      for (const id of ids) cluster.crash(id);
      startAll();
    }
    await time.sleep(30_000);
    open();
    await time.sleep(60_000);
    const node = cluster.running()[0]!;
    const mails = keys.map((key) => node.get<typeof mailer>("mailer", key).mails());
    for (const received of await time.settled(Promise.all(mails)))
      assert.deepEqual(received, ["packed", "sent"]);
    for (const each of cluster.running()) assert.equal(each.parts.outbox.heapBytes, 0);
  });
}
