/** New sends wait in notes of their partition, and enter their key's outbox only if they must. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Outbox } from "../../../src/state/envelope/outbox.ts";

const ledger = defineFunction({
  state: { count: crdt.counter(), strays: crdt.counter() },
  handlers: {
    book({ state, fail }, number: number) {
      if (number < 0) fail("invalid_argument", "no debts");
      if (number !== state.count.value) state.strays.add(1);
      state.count.add(1);
    },
    pause: (ctx, ms: number) => ctx.sleep(ms),
    look: ({ state }) => state.count.value,
  },
  queries: { tally: ({ state }) => [state.count.value, state.strays.value] },
});
const till = defineFunction({
  state: { sales: crdt.counter() },
  handlers: {
    sell(ctx) {
      ctx.send(ledger, "all").book(ctx.state.sales.value);
      ctx.state.sales.add(1);
    },
    /** Its send goes straight into the outbox, because it calls another key. */
    async sellChecked(ctx) {
      await ctx.get(ledger, "other").look();
      ctx.send(ledger, "all").book(ctx.state.sales.value);
      ctx.state.sales.add(1);
    },
    pause: (ctx, ms: number) => ctx.send(ledger, "all").pause(ms),
    flood(ctx, key: string) {
      for (let at = 0; at < 100; at++) ctx.send(ledger, key).pause(2_000);
    },
    refund: (ctx) => ctx.send(ledger, "all").book(-1),
  },
});

/** A till and a ledger on different nodes, which have disks. */
async function open(t: TestContext) {
  const functions = { ledger, till };
  const auth = () => ({ id: "ops", grants: [{ may: "operate" as const }] });
  const cluster = await createTestCluster({
    functions,
    nodes: 3,
    partitions: 8,
    dataDir: true,
    auth,
  });
  t.after(() => cluster.close());
  // The first node leads all partitions at first.
  await cluster.advance(60_000);
  const target = cluster.primaryOf("ledger", "all");
  const key = Array.from({ length: 99 }, (_, at) => `k${at}`).find(
    (each) => cluster.primaryOf("till", each) !== target,
  )!;
  const { mock } = t.mock.method(Outbox.prototype, "add");
  const handle = cluster.client.get("till", key);
  let soldCount = 0;
  return {
    cluster,
    handle,
    key,
    sender: cluster.primaryOf("till", key),
    /** Sells without a break, and returns how often any copy has put a send into an outbox meanwhile. */
    sellFor: async (ms: number) => {
      mock.resetCalls();
      for (const until = cluster.time.now + ms; cluster.time.now < until; soldCount += 4)
        await Promise.all([handle.sell(), handle.sell(), handle.sell(), handle.sell()]);
      return mock.callCount();
    },
    expectEachOnceAndInOrder: async () => {
      await cluster.settled();
      assert.deepEqual(await cluster.client.get("ledger", "all").tally(), [soldCount, 0]);
    },
  };
}

test("a key that sends at full rate uses its outbox only while its target pauses", async (t) => {
  const { handle, sellFor, expectEachOnceAndInOrder } = await open(t);
  assert.equal(await sellFor(2_500), 0);
  await handle.pause(5_000);
  assert.ok((await sellFor(7_000)) > 0);
  assert.equal(await sellFor(2_500), 0);
  await expectEachOnceAndInOrder();
});

test("a new primary delivers the sends in the notes that it inherits", async (t) => {
  const { cluster, handle, sender, sellFor, expectEachOnceAndInOrder } = await open(t);
  await handle.pause(800);
  assert.equal(await sellFor(100), 0);
  cluster.crash(sender);
  await sellFor(100);
  await cluster.restart(sender);
  await expectEachOnceAndInOrder();
});

test("the sends in notes outlast a crash of all nodes", async (t) => {
  const { cluster, handle, sellFor, expectEachOnceAndInOrder } = await open(t);
  await sellFor(100);
  await handle.pause(800);
  assert.equal(await sellFor(100), 0);
  const ids = cluster.nodes.map(({ id }) => id);
  for (const id of ids) cluster.crash(id);
  await Promise.all(ids.map((id) => cluster.restart(id)));
  await expectEachOnceAndInOrder();
});

test("a send in the outbox does not pass those whose move a restart finds uncommitted", async () => {
  for (const waitMs of [1_400, 1_700, 2_000, 2_300, 2_600]) {
    const options = { nodes: 2, partitions: 4, dataDir: true };
    await using cluster = await createTestCluster({ functions: { ledger, till }, ...options });
    const handle = cluster.client.get("till", "one");
    await handle.pause(3_000);
    await handle.sell();
    await handle.sellChecked();
    await cluster.advance(waitMs);
    const ids = cluster.nodes.map(({ id }) => id);
    for (const id of ids) cluster.crash(id);
    await Promise.all(ids.map((id) => cluster.restart(id)));
    await cluster.settled();
    assert.deepEqual(await cluster.client.get("ledger", "all").tally(), [2, 0], `${waitMs} ms`);
  }
});

test("a refused send is kept as failed work, and those behind it go on", async (t) => {
  const { cluster, handle, sender, sellFor, expectEachOnceAndInOrder } = await open(t);
  await handle.refund();
  await sellFor(100);
  await expectEachOnceAndInOrder();
  assert.equal(cluster.node(sender).failedSends().length, 1);
});

test("an operator can discard sends that are still in notes", async (t) => {
  const { cluster, handle, key, sender, sellFor } = await open(t);
  await handle.pause(800);
  await sellFor(20);
  const address = `http://localhost/admin/discard/till/${key}?to=ledger`;
  const headers = { "content-type": "application/json" };
  const answer = await cluster
    .node(sender)
    .fetch(new Request(address, { method: "POST", headers }));
  assert.equal(answer.status, 200);
  await cluster.settled();
  assert.deepEqual(await cluster.client.get("ledger", "all").tally(), [0, 0]);
});

test("a stuck target fills only its share of the room, wherever its sends are", async (t) => {
  const { handle } = await open(t);
  const once = handle.with({ timeoutMs: 100 });
  const ends = await Promise.allSettled(Array.from({ length: 30 }, () => once.flood("stuck")));
  assert.equal(ends.filter(({ status }) => status === "fulfilled").length, 10);
  await once.flood("other");
});
