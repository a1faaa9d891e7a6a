/** Nested calls wait for busy keys, and only deadlocks abort them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  transaction,
  type StatelessContext,
} from "../../../src/entry/main.ts";
import { openStage } from "./stage.ts";

/** A hop names a key, and how it is called. */
type Hop = readonly [way: "visit" | "atomically" | "desk", key: string];
interface Tour {
  readonly hops: readonly Hop[];
  readonly restMs?: number;
}

const runs: string[] = [];

async function goOn(
  ctx: StatelessContext,
  { hops: [hop, ...hops], restMs = 20 }: Tour,
): Promise<void> {
  await ctx.sleep(restMs);
  if (hop === undefined) return;
  const [way, key] = hop;
  await (way === "desk" ? ctx.get(desk, key).visit({ hops }) : ctx.get(room, key)[way]({ hops }));
}

const room = defineFunction({
  state: { visits: crdt.counter() },
  handlers: {
    async visit(ctx, tour: Tour): Promise<void> {
      runs.push(ctx.key);
      await goOn(ctx, tour);
      ctx.state.visits.add(1);
    },
    atomically: transaction(async (ctx, tour: Tour): Promise<void> => {
      runs.push(ctx.key);
      await goOn(ctx, tour);
      ctx.state.visits.add(1);
    }),
    async visitAll(ctx, tours: readonly Tour[]): Promise<void> {
      await Promise.all(tours.map((tour) => goOn(ctx, tour)));
    },
    rest: (ctx, ms: number) => ctx.sleep(ms),
    ask: (ctx, [key, ms]: readonly [string, number]): Promise<void> => ctx.get(room, key).rest(ms),
  },
  queries: { visits: (ctx) => ctx.state.visits.value },
});
const desk = defineFunction({
  handlers: { visit: (ctx, tour: Tour): Promise<void> => goOn(ctx, tour) },
});
const functions = { room, desk };

const visit = (key: string): Hop => ["visit", key];

test("calls wait for a key whose holder awaits another node, however long, and none is aborted", async (t) => {
  const { client, done, keyOn, abortedCount } = await openStage(t, functions);
  const [shop, slow] = [keyOn("b", "room"), keyOn("c", "room")];
  const holding = client.get("room", shop).ask([slow, 10_000]);
  const buyers = Array.from({ length: 20 }, (_, n) => client.get("room", `buyer ${n}`));
  await done(
    Promise.all([holding, ...buyers.map((one) => one.visit({ hops: [visit(shop), visit(slow)] }))]),
  );
  assert.equal(await done(client.get("room", shop).visits()), buyers.length);
  assert.equal(abortedCount(), 0);
});

test("of a cycle across three nodes, only the youngest call runs again, and soon", async (t) => {
  const { client, time, done, keyOn } = await openStage(t, functions);
  const keys = ["a", "b", "c"].map((id) => keyOn(id, "room"));
  runs.length = 0;
  const startedAt = time.now;
  const calls = [];
  for (const [at, key] of keys.entries()) {
    calls.push(client.get("room", key).visit({ hops: [visit(keys[(at + 1) % 3]!)] }));
    await time.sleep(3);
  }
  await done(Promise.all(calls));
  assert.ok(time.now - startedAt < 500, `it took ${time.now - startedAt} ms`);
  assert.deepEqual(
    keys.map((key) => runs.filter((run) => run === key).length),
    [2, 2, 3],
  );
});

const cycles: Record<string, (x: string, y: string, z: string) => [key: string, Tour["hops"]][]> = {
  "a function without state": (x, y) => [
    [x, [["desk", "d"], visit(y)]],
    [y, [["desk", "d"], visit(x)]],
  ],
  "the lock of a transaction": (x, y, z) => [
    [x, [["atomically", z], visit(y)]],
    [y, [visit(x)]],
  ],
  "a transaction that has not begun": (x, y) => [
    [x, [["atomically", y]]],
    [y, [["atomically", x]]],
  ],
};
for (const [name, callsOf] of Object.entries(cycles)) {
  test(`a cycle through ${name} ends soon, whichever call is older`, async (t) => {
    const { client, time, done, keyOn } = await openStage(t, functions);
    const calls = callsOf(keyOn("a", "room"), keyOn("b", "room"), keyOn("c", "room"));
    for (const [first, second] of [calls, calls.toReversed()]) {
      const startedAt = time.now;
      runs.length = 0;
      const older = client.get("room", first![0]).visit({ hops: first![1] });
      await time.sleep(3);
      await done(Promise.all([older, client.get("room", second![0]).visit({ hops: second![1] })]));
      assert.ok(time.now - startedAt < 1_000, `it took ${time.now - startedAt} ms`);
      assert.ok(
        runs.filter((key) => key === first![0] || key === second![0]).length > 4,
        "nothing ran again",
      );
    }
  });
}

test("a cycle ends whose older side has waited for a lock before the holder made its call", async (t) => {
  const { client, time, done } = await openStage(t, functions, { ids: ["a"] });
  const startedAt = time.now;
  const older = client.get("room", "x").visit({ hops: [["atomically", "z"], visit("y")] });
  await time.sleep(3);
  await done(
    Promise.all([older, client.get("room", "y").visit({ hops: [visit("x")], restMs: 100 })]),
  );
  assert.ok(time.now - startedAt < 1_000, `it took ${time.now - startedAt} ms`);
});

test("a cycle within one chain of parallel calls ends, and each call takes effect once", async (t) => {
  const { client, done, keyOn } = await openStage(t, functions);
  const [x, y] = [keyOn("a", "room"), keyOn("b", "room")];
  const tours = [{ hops: [visit(x), visit(y)] }, { hops: [visit(y), visit(x)] }];
  await done(client.get("room", "root").with({ timeoutMs: 2_000 }).visitAll(tours));
  assert.deepEqual(
    await done(Promise.all([x, y].map((key) => client.get("room", key).visits()))),
    [2, 2],
  );
});

test("a function without state repeats a call that a cycle has aborted", async (t) => {
  const { client, done, abortedCount } = await openStage(t, functions, { ids: ["a"] });
  const tours = [{ hops: [visit("x"), visit("y")] }, { hops: [visit("y"), visit("x")] }];
  await done(Promise.all(tours.map((tour) => client.get("desk", "d").visit(tour))));
  assert.equal(await done(client.get("room", "x").visits()), 2);
  assert.equal(abortedCount(), 1);
});

test("two hot keys that call each other abort about one call for each that succeeds", async (t) => {
  const { client, done, abortedCount } = await openStage(t, functions, { ids: ["a"] });
  const calls = Array.from({ length: 100 }, (_, n) =>
    client.get("room", `${n % 2}`).visit({ hops: [visit(`${(n + 1) % 2}`)], restMs: 1 }),
  );
  await done(Promise.all(calls));
  assert.ok(abortedCount() <= 2 * calls.length, `${abortedCount()} were aborted`);
});

test("the youngest call is aborted if a node on the way of its probe cannot answer", async (t) => {
  const { client, time, done, keyOn, leaderOf, abortedCount } = await openStage(t, functions);
  const keys: string[] = [];
  for (const id of ["a", "a", "a", "c"]) keys.push(keyOn(id, "room", keys));
  const [old, young, shop, slow] = keys as [string, string, string, string];
  t.mock.method(leaderOf(`room/${shop}`).parts.requests, "ask", () => Promise.reject(new Error()));
  const calls = [client.get("room", shop).ask([slow, 200])];
  calls.push(client.get("room", old).visit({ hops: [visit("first"), visit(young)] }));
  await time.sleep(30);
  calls.push(client.get("room", young).visit({ hops: [visit(shop)], restMs: 0 }));
  await done(Promise.all(calls));
  assert.ok(abortedCount() > 0, "nothing was aborted");
  assert.equal(await done(client.get("room", shop).visits()), 1);
});

for (const order of ["older", "younger"]) {
  test(`a line of 400 keys that each wait for one that is ${order} aborts nothing, with few probes`, async (t) => {
    const { cluster, client, time, done, abortedCount } = await openStage(t, functions, {
      ids: ["a"],
    });
    const steps = t.mock.method(cluster.running()[0]!.parts.turns.deadlockDetector, "followHolder");
    const places = Array.from({ length: 400 }, (_, at) => at);
    const calls = [client.get("room", "-1").rest(3_000)];
    for (const at of order === "older" ? places : places.toReversed()) {
      const tour = { hops: [visit(`${at - 1}`)], restMs: order === "older" ? 0 : 500 };
      calls.push(client.get("room", `${at}`).with({ timeoutMs: 30_000 }).visit(tour));
      await time.sleep(1);
    }
    await time.sleep(2_000);
    assert.ok(steps.mock.callCount() < 20 * places.length, `${steps.mock.callCount()} steps`);
    await done(Promise.all(calls));
    assert.equal(abortedCount(), 0);
  });
}
