/** One client's calls to a key take effect in order, and stay pipelined. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, pipe, type LatticeError } from "../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../src/entry/testing.ts";
import { caseCount } from "../support/is-thorough.ts";

let runCount = 0;
const list = defineFunction({
  state: { items: crdt.register<readonly number[]>([]) },
  handlers: {
    add(ctx, item: number) {
      runCount += 1;
      if (item < 0) ctx.fail("failed_precondition", "no negative items");
      ctx.state.items.set([...ctx.state.items.value, item]);
      return item;
    },
    /** Refuses the first item, so a retry behind another call would succeed. */
    append(ctx, item: number) {
      if (ctx.state.items.value.length === 0) ctx.fail("failed_precondition", "it is empty");
      ctx.state.items.set([...ctx.state.items.value, item]);
    },
  },
  queries: { items: (ctx) => ctx.state.items.value },
});
const waiter = defineFunction({
  autonomous: true,
  deadlineMs: 30_000,
  state: { count: crdt.counter() },
  handlers: {
    async untilTwoHaveRun(ctx, _item: number) {
      while (runCount < 2) await ctx.sleep(10);
    },
  },
});
const cart = defineFunction({
  whenSplit: "serve",
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
});
const functions = { list, waiter, cart };
type Cluster = TestCluster<typeof functions>;

const start = (seed = 1): Promise<Cluster> => createTestCluster({ functions, partitions: 4, seed });
const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    (error: unknown) => (error as LatticeError).code,
  );

for (const fault of ["pause", "crash", "leave"] as const) {
  for (const caller of ["client", "node"] as const) {
    test(`the calls of a ${caller} keep their order through a ${fault} of the primary`, async () => {
      for (const seed of upTo(caseCount(8))) {
        await using cluster = await start(seed);
        const primary = cluster.primaryOf("list", "a");
        const other = cluster.nodes.find(({ id }) => id !== primary)!;
        const handle = (caller === "client" ? cluster.client : other).get("list", "a");
        const calls: Promise<unknown>[] = [];
        for (const item of upTo(150)) {
          const idempotencyKey = item % 3 === 0 ? `item ${item}` : undefined;
          calls.push(handle.with({ idempotencyKey }).add(item));
          if (item === 10) calls.push(Promise.resolve(cluster[fault](primary)));
          if (item % 2 === 0) await cluster.advance(item < 30 ? 1 : 100);
        }
        await Promise.all(calls);
        assert.deepEqual(await handle.items(), upTo(150), `seed ${seed}`);
      }
    });
  }
}

test("calls are sent once and in one round trip, also behind refusals and with idempotency keys", async () => {
  await using cluster = await start();
  const handle = cluster.client.get("list", "a");
  const primary = cluster.node(cluster.primaryOf("list", "a"));
  await handle.add(0);
  const before = primary.status().counters.served;
  const items = upTo(60).map((item) => (item % 4 === 1 ? -item : item));
  const codes = await Promise.all(
    items.map((item) =>
      codeOf(handle.with({ idempotencyKey: item % 3 === 0 ? `k${item}` : undefined }).add(item)),
    ),
  );
  assert.deepEqual(
    codes,
    items.map((item) => (item < 0 ? "failed_precondition" : "ok")),
  );
  assert.equal(primary.status().counters.served - before, items.length);
});

for (const idempotencyKey of [undefined, "later"]) {
  test(`a call whose refusal was lost does not run behind a later one (idempotency key: ${idempotencyKey})`, async () => {
    await using cluster = await start();
    const handle = cluster.client.get("list", "a");
    await handle.items();
    const primary = cluster.primaryOf("list", "a");
    cluster.network.paths.cutOneWay(primary, "client-1");
    const calls = [handle.append(1), handle.with({ idempotencyKey }).add(2)].map(codeOf);
    await cluster.advance(100);
    cluster.crash(primary);
    assert.deepEqual(await Promise.all(calls), ["overloaded", "ok"]);
    assert.deepEqual(await handle.items(), [2]);
  });
}

test("a chain that waits for a later call to its first key lets that call pass, also after a failover", async () => {
  await using cluster = await start();
  const handle = cluster.client.get("list", "a");
  await handle.items();
  cluster.pause(cluster.primaryOf("list", "a"));
  runCount = 0;
  const chain = pipe(handle.add, cluster.client.get("waiter", "w").untilTwoHaveRun)(1);
  const codes = [chain, handle.add(2)].map(codeOf);
  assert.deepEqual(await Promise.all(codes), ["ok", "ok"]);
  assert.deepEqual(await handle.items(), [1, 2]);
});

for (const [options, downCount] of [
  [{ acks: 3 }, 1],
  [{ acks: 3, idempotencyKey: "pay" }, 1],
  [{ whenSplit: "refuse" }, 2],
] as const) {
  test(`a call that is refused for ${JSON.stringify(options)} does not hold up calls that need less`, async () => {
    await using cluster = await start();
    const handle = cluster.client.get("cart", "a");
    await handle.add();
    await cluster.settled();
    for (const node of cluster.ownersOf("cart", "a").slice(-downCount)) cluster.crash(node);
    await cluster.advance(15_000);
    // An idle primary notices the loss only at its next call.
    await handle.add();
    const startedAt = cluster.time.now;
    const refused = [1, 2].map(() => codeOf(handle.with(options).add()));
    for (let count = 0; count < 20; count++) await handle.add();
    assert.deepEqual(await Promise.all(refused), ["unavailable", "unavailable"]);
    assert.ok(cluster.time.now - startedAt < 2_000);
  });
}

for (const acks of [undefined, 3]) {
  test(`calls with equal options all run, in order, after a spell without a majority (acks: ${acks})`, async () => {
    for (const seed of upTo(caseCount(8))) {
      await using cluster = await start(seed);
      const handle = cluster.client.get("list", "a").with({ acks });
      await handle.items();
      cluster.split(...cluster.nodes.map(({ id }) => [id]));
      await cluster.advance(15_000);
      const calls: Promise<unknown>[] = [];
      for (const item of upTo(100)) {
        calls.push(handle.add(item));
        if (item === 20) cluster.heal();
        await cluster.advance(50);
      }
      await Promise.all(calls);
      assert.deepEqual(await handle.items(), upTo(100), `seed ${seed}`);
    }
  });
}
