/** `ctx.broadcast` and `handle.broadcasts()`, on the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type Value } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";
import { limits } from "../../../src/model/limits.ts";
import { nextOf } from "../../support/next-of.ts";

const room = defineFunction({
  state: { score: crdt.counter() },
  handlers: {
    say: (ctx, data: Value) => ctx.broadcast(data),
    score(ctx, data: Value) {
      ctx.state.score.add(1);
      ctx.broadcast(data);
    },
    count(ctx, { from, to }: { from: number; to: number }) {
      const data = { n: from };
      for (; data.n < to; data.n += 1) ctx.broadcast(data);
    },
    regret(ctx) {
      ctx.broadcast("never");
      ctx.fail("failed_precondition", "no");
    },
    tickLater: (ctx) => ctx.schedule("say", { inMs: 100 }, "tick"),
  },
  queries: { peek: (ctx) => (ctx as unknown as { broadcast(data: Value): void }).broadcast(1) },
});
const radio = defineFunction({
  state: { n: crdt.counter() },
  handlers: { broadcasts: () => "its own" },
});
const pure = defineFunction({ handlers: { one: () => 1 } });
const functions = { room, radio, pure };
type Cluster = TestCluster<typeof functions>;

/** Begins to listen. What it returns sends "end", and resolves with all that came before that. */
async function listen(cluster: Cluster, key: string, values: AsyncIterable<Value>) {
  const next = nextOf(values);
  await cluster.advance(500);
  return async (): Promise<Value[]> => {
    await cluster.client.get("room", key).say("end");
    const heard: Value[] = [];
    for (let value = await next(); value !== "end"; value = await next()) heard.push(value);
    return heard;
  };
}

/** A client that stays with one node, and a key that another one leads. */
async function stay(cluster: Cluster) {
  const client = await cluster.connect({ direct: false });
  for (let index = 0; ; index += 1) {
    const key = String(index);
    const { hops } = await client.get("room", key).with({ reply: "full" }).say("early");
    if (hops === 2) return { client, key };
  }
}

const watchCounts = (cluster: Cluster): number[] =>
  cluster.nodes.map((node) => node.status().watches).sort((a, b) => a - b);

test("clients, staying clients and nodes hear what is broadcast from then on, in order, repeats too", async () => {
  await using cluster = await createTestCluster({ functions });
  const { client, key } = await stay(cluster);
  const handle = cluster.client.get("room", key);
  const handles = [
    handle,
    client.get("room", key),
    ...cluster.nodes.map((node) => node.get("room", key)),
  ];
  const listeners = handles.map((one) => nextOf(one.broadcasts()));
  await cluster.advance(500);
  const said = ["same", "same", null, { at: [1, 2] }, new Uint8Array([7])];
  await cluster.client.get("room", "another").say("not here");
  for (const data of said) await handle.say(data);
  await handle.tickLater();
  for (const next of listeners) {
    for (const data of [...said, "tick"]) assert.deepEqual(await next(), data);
  }
});

test("a handler that throws broadcasts nothing, and a repeated call nothing more", async () => {
  await using cluster = await createTestCluster({ functions });
  const handle = cluster.client.get("room", "a");
  const heard = await listen(cluster, "a", handle.broadcasts());
  await assert.rejects(handle.regret(), { code: "failed_precondition" });
  await handle.with({ idempotencyKey: "k" }).say("once");
  await handle.with({ idempotencyKey: "k" }).say("once");
  assert.deepEqual(await heard(), ["once"]);
});

test("nothing is broadcast of a change that no majority has", async () => {
  await using cluster = await createTestCluster({ functions });
  const primary = cluster.primaryOf("room", "a");
  const handle = cluster.client.get("room", "a");
  const heard = await listen(cluster, "a", handle.broadcasts());
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== primary);
  for (const id of others) cluster.pause(id);
  await assert.rejects(handle.with({ timeoutMs: 200 }).score("unsafe"));
  cluster.crash(primary);
  for (const id of others) cluster.resume(id);
  await cluster.advance(20_000);
  assert.deepEqual(await heard(), []);
});

test("an unprotected call that only broadcasts needs no other node, and leaves no key", async () => {
  await using cluster = await createTestCluster({ functions });
  const handle = (await cluster.connect({ protection: false })).get("room", "a");
  const next = nextOf(handle.broadcasts());
  await cluster.advance(500);
  // The first call gets the primary its lease.
  await handle.say("first");
  assert.equal(await next(), "first");
  const others = cluster.nodes.filter(({ id }) => id !== cluster.primaryOf("room", "a"));
  for (const { id } of others) cluster.pause(id);
  await handle.with({ timeoutMs: 50 }).say("cursor");
  assert.equal(await next(), "cursor");
  for (const { id } of others) cluster.resume(id);
  for await (const key of cluster.client.keys("room")) assert.fail(key);
});

for (const fault of ["crash", "leave"] as const) {
  test(`listeners go on after the primary's ${fault}, and after it is back`, async () => {
    await using cluster = await createTestCluster({ functions, nodes: 4, seed: 5 });
    const { client, key } = await stay(cluster);
    const listeners = [cluster.client, client].map((one) =>
      nextOf(one.get("room", key).broadcasts()),
    );
    const primary = cluster.primaryOf("room", key);
    for (const step of [() => cluster[fault](primary), () => cluster.restart(primary)]) {
      await step();
      await cluster.settled();
      await cluster.advance(3_000);
      const now = cluster.primaryOf("room", key);
      await cluster.client.get("room", key).say(now);
      for (const next of listeners) assert.equal(await next(), now);
    }
  });
}

test("many staying listeners are one at the primary, and none is left when they go", async () => {
  await using cluster = await createTestCluster({ functions });
  const { client, key } = await stay(cluster);
  const loops = Array.from({ length: 20 }, () =>
    client.get("room", key).broadcasts()[Symbol.asyncIterator](),
  );
  await cluster.advance(500);
  assert.deepEqual(watchCounts(cluster), [0, 1, 20]);
  await loops[0]!.return?.();
  await cluster.advance(500);
  assert.deepEqual(watchCounts(cluster), [0, 1, 19]);
  await client.close();
  await cluster.advance(500);
  assert.deepEqual(watchCounts(cluster), [0, 0, 0]);
  assert.equal((await loops[1]!.next()).done, true);
});

test("a loop that does not read keeps the newest broadcasts, up to a bound", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const handle = cluster.client.get("room", "a");
  const heard = await listen(cluster, "a", handle.broadcasts());
  const total = 20_000;
  for (let from = 0; from < total; from += 250) await handle.count({ from, to: from + 250 });
  const values = await heard();
  assert.ok(values.length > 15_000 && values.length < limits.broadcastBacklogBytes / 256);
  const newest = values.map((_, index) => ({ n: total - values.length + index }));
  assert.deepEqual(values, newest);
});

test("a handler named broadcasts is called, from clients and nodes", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  assert.equal(await cluster.client.get("radio", "a").broadcasts(), "its own");
  assert.equal(await cluster.nodes[0]!.get("radio", "a").broadcasts(), "its own");
});

test("what cannot be broadcast is refused with the reason", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const handle = cluster.client.get("room", "a");
  await assert.rejects(handle.say("x".repeat(70_000)), { code: "too_large", message: /in parts/ });
  await assert.rejects(handle.count({ from: 0, to: 257 }), { code: "too_large", message: /array/ });
  await assert.rejects(handle.say(undefined as never), { code: "invalid_argument" });
  await assert.rejects(handle.peek(), { message: /no ctx.broadcast: make it a handler/ });
  const stateless = cluster.client.get("pure", "a") as unknown as typeof handle;
  await assert.rejects(nextOf(stateless.broadcasts())(), { message: /pure has no state/ });
});

test("a signal ends the loop", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const abort = new AbortController();
  const next = nextOf(cluster.client.get("room", "a").with({ signal: abort.signal }).broadcasts());
  abort.abort();
  await assert.rejects(next(), { code: "cancelled" });
});
