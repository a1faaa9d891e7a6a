/** `ctx.callId` through crashes, for every way in which a handler is reached. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on, pipe } from "../../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../../src/entry/testing.ts";

/** What an outside service would be told. */
let ids: (string | undefined)[] = [];
const state = { count: crdt.counter() };

const source = defineFunction({
  state,
  events: { happened: event<string>() },
  handlers: { emit: (ctx, key: string) => ctx.emit("happened", key) },
});

async function charge(ctx: { callId: string | undefined; sleep(ms: number): Promise<void> }) {
  ids.push(ctx.callId);
  await ctx.sleep(500);
}

const target = defineFunction({
  state,
  follows: [on(source.events.happened, (key) => key, "charge")],
  handlers: {
    charge,
    later: (ctx) => void ctx.schedule("charge", { inMs: 50, id: "same" }),
    often: (ctx) => void ctx.schedule("charge", { every: 1_000 }),
    expire: (ctx) => ctx.expireIn(50),
  },
  onExpire: charge,
});
const stateless = defineFunction({ handlers: { charge } });
const front = defineFunction({
  state,
  handlers: {
    pass: () => undefined,
    send: (ctx, key: string) => ctx.send(target, key).charge(),
    sendStateless: (ctx) => ctx.send(stateless, "a").charge(),
    ask: (ctx, key: string) => ctx.get(target, key).charge(),
    askStateless: (ctx) => ctx.get(stateless, "a").charge(),
    async askTwice(ctx) {
      for (const key of ["a", "a"]) await ctx.get(target, key).charge();
    },
  },
});
const functions = { source, target, stateless, front };
type Client = TestCluster<typeof functions>["client"];

const ways: Record<string, (client: Client, round: number) => Promise<unknown>> = {
  "a call": (client) => client.get("target", "a").charge(),
  "a call with an idempotency key": (client, round) =>
    client
      .get("target", "a")
      .with({ idempotencyKey: `key ${round}` })
      .charge(),
  "a sent call": (client) => client.get("front", "f").send("a"),
  "a call by ctx.get": (client) => client.get("front", "f").ask("a"),
  "a stage of a pipe": (client) =>
    pipe(client.get("front", "f").pass, client.get("target", "a").charge)(),
  "an event": (client) => client.get("source", "s").emit("a"),
  "a timer": (client) => client.get("target", "a").later(),
  onExpire: (client) => client.get("target", "a").expire(),
};

for (const [name, start] of Object.entries(ways)) {
  test(`${name} has the same id when it runs again after a crash, and the next one has another`, async () => {
    await using cluster = await createTestCluster({ functions, nodes: 4 });
    await cluster.settled();
    ids = [];
    const first = start(cluster.client, 1);
    while (ids.length === 0) await cluster.advance(10);
    cluster.crash(cluster.primaryOf("target", "a"));
    await first;
    await cluster.advance(20_000);
    await start(cluster.client, 2);
    await cluster.advance(2_000);
    assert.match(ids[0]!, /^[0-9a-f]{32}$/);
    assert.equal(ids.length, 3);
    assert.equal(ids[1], ids[0]);
    assert.notEqual(ids[2], ids[0]);
  });
}

test("periods of a timer, calls of one handler, and keys under one idempotency key differ", async () => {
  await using cluster = await createTestCluster({ functions });
  const { client } = cluster;
  ids = [];
  await client.get("front", "f").askTwice();
  for (const key of ["a", "b"])
    await client.get("target", key).with({ idempotencyKey: "one" }).charge();
  await client.get("front", "f").sendStateless();
  await client.get("front", "f").askStateless();
  await client.get("target", "a").often();
  await cluster.advance(3_700);
  assert.equal(new Set(ids.filter((id) => id !== undefined)).size, 9);
});

test("a call whose second run could not be recognized has no id", async () => {
  await using cluster = await createTestCluster({ functions });
  ids = [];
  await cluster.client.get("stateless", "a").charge();
  const unprotected = await cluster.connect({ protection: false });
  await unprotected.get("target", "a").charge();
  assert.deepEqual(ids, [undefined, undefined]);
});
