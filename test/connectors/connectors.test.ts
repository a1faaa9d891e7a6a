/** Sources and sinks under faults, on virtual time. The broker is an array; `brokers/` has real ones. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event, on, type Value } from "latticework";
import {
  defineSink,
  defineSource,
  jetStream,
  redisStream,
  webhook,
  type OutgoingMessage,
  type SinkAdapter,
  type SourceAdapter,
} from "latticework/connectors";
import { createTestCluster, type TestCluster } from "latticework/testing";
import { keptOf, messageOf } from "../../src/connectors/kept-message.ts";
import type { UsageEvent } from "../../src/features/usage/usage-event.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";
import { caseCount, slowTest } from "../support/is-thorough.ts";

function pipeline(padding = "") {
  const broker = { log: [] as string[], first: 0, fetchedCount: 0, isAway: false };
  const far = { messages: [] as OutgoingMessage[], isAway: false };
  const from: SourceAdapter<string> = {
    read({ after = String(broker.first), limit }) {
      if (broker.isAway) return Promise.reject(new Error("redis://ann:hunter2@host is away"));
      if (Number(after) < broker.first) return Promise.resolve({ lost: "it was trimmed" });
      const entries = broker.log.slice(Number(after), Number(after) + limit).map((message, at) => {
        const id = String(Number(after) + at + 1);
        return { id, position: id, message };
      });
      broker.fetchedCount += entries.length;
      const position = entries.at(-1)?.position ?? after;
      return Promise.resolve({ entries, position, lag: broker.log.length - Number(position) });
    },
    locate: (id) => Promise.resolve(id === "newest" ? String(broker.log.length) : id),
  };
  const to: SinkAdapter = {
    publish(message) {
      if (far.isAway) return Promise.reject(new Error("away"));
      if (message.data === -1) return Promise.resolve({ rejected: "negative" });
      far.messages.push(message);
      return Promise.resolve();
    },
  };
  const meter = defineFunction({
    state: { all: crdt.counter(), inOrder: crdt.counter() },
    events: { read: event<number>() },
    handlers: {
      read(ctx, [n]: [number, string]) {
        if (n === ctx.state.all.value) ctx.state.inOrder.add(1);
        ctx.state.all.add(1);
        ctx.emit("read", n);
      },
    },
    queries: { seen: ({ state }) => [state.all.value, state.inOrder.value] },
  });
  const readings = defineSource({
    from,
    to: meter,
    handler: "read",
    route(message) {
      if (message === "ignored") return undefined;
      const [key, n] = JSON.parse(message) as [string, number];
      return { key, input: [n, padding] as [number, string] };
    },
  });
  const out = defineSink({ to, follows: [on(meter.events.read, (_, key) => key, "put")] });
  const add = (count: number, keys = 4): void => {
    for (let left = count, n = broker.log.length; left > 0; left--, n++) {
      broker.log.push(JSON.stringify([`m${n % keys}`, Math.floor(n / keys)]));
    }
  };
  return { functions: { meter, readings, out }, broker, far, add };
}

type Cluster = TestCluster<ReturnType<typeof pipeline>["functions"]>;

const seenBy = (cluster: Cluster, key: string) => cluster.client.get("meter", key).seen();
const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

function firstDeliveries(messages: readonly OutgoingMessage[], key: string): unknown[] {
  const own = messages.filter((message) => message.key === key);
  return [...new Map(own.map(({ id, data }) => [id, data])).values()];
}

test("through crashes and splits, each message takes effect once and is published in order", async () => {
  for (let seed = 1; seed <= caseCount(2); seed++) {
    const { functions, far, add } = pipeline();
    await using cluster = await createTestCluster({ functions, seed, partitions: 16 });
    await cluster.client.get("readings", "0").start();
    const victims = [
      ["readings", "0"],
      ["meter", "m0"],
      ["out", "m0"],
    ] as const;
    for (const [round, [name, key]] of victims.entries()) {
      add(200);
      await cluster.advance(240 + 7 * seed);
      const victim = cluster.primaryOf(name, key);
      const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== victim);
      const isCrash = (seed + round) % 2 === 0;
      if (isCrash) cluster.crash(victim);
      else cluster.split([victim], others);
      add(40);
      await cluster.advance(8_000);
      if (isCrash) await cluster.restart(victim);
      else cluster.heal();
      await cluster.advance(20_000);
    }
    await cluster.advance(30_000);
    for (const key of ["m0", "m1", "m2", "m3"]) {
      assert.deepEqual(await seenBy(cluster, key), [180, 180], `seed ${seed}`);
      assert.deepEqual(firstDeliveries(far.messages, key), upTo(180), `seed ${seed}`);
    }
  }
});

test("a message that cannot be routed or published is reported, and the next one goes on", async () => {
  const { functions, broker, far } = pipeline();
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  broker.log.push('["a",0]', "{", "ignored", "[7,1]", '["a",-1]', '["a",2]');
  const source = cluster.client.get("readings", "0");
  await source.start();
  await cluster.advance(2_000);
  const expected = { state: "reading", lag: 0, sending: 0, read: 6, rejected: 2, problem: "" };
  assert.deepEqual(await source.status(), expected);
  const errors: string[] = [];
  for await (const { data } of source.events())
    if (errors.push(`${data.id}: ${data.error}`) === 2) break;
  assert.match(errors.join("\n"), /^2: .*JSON.*\n4: route must return/);
  assert.deepEqual(firstDeliveries(far.messages, "a"), [0, 2]);
  for await (const { data } of cluster.client.get("out", "a").events()) {
    assert.deepEqual([data.error, data.data], ["negative", -1]);
    break;
  }
});

for (const [form, wrap, isReadAgain] of [
  ["a value", (text: string) => text, false],
  ["no value", (text: string) => Buffer.from(text), true],
] as const) {
  test(`a message that is ${form} is kept until it can be routed, and takes effect once`, async () => {
    const { meter } = pipeline().functions;
    const world = { log: ["m0", "m1", "m2"], isBroken: true };
    const from: SourceAdapter<string | Buffer> = {
      read({ after = "0", limit }) {
        const entries = world.log
          .map((text, at) => ({ id: `${at + 1}`, position: `${at + 1}`, message: wrap(text) }))
          .slice(Number(after), Number(after) + limit);
        return Promise.resolve({ entries, position: entries.at(-1)?.position ?? after, lag: 0 });
      },
      locate: (id) => Promise.resolve(id),
    };
    function route(message: string | Buffer) {
      const key = message.toString();
      assert.ok(!world.isBroken || key !== "m1", "a bug");
      return { key, input: [0, ""] as [number, string] };
    }
    const readings = defineSource({ from, to: meter, handler: "read", route });
    await using cluster = await createTestCluster({ functions: { meter, readings }, nodes: 1 });
    const counts = () =>
      Promise.all(
        ["m0", "m1", "m2"].map(async (key) => (await cluster.client.get("meter", key).seen())[0]),
      );
    const node = cluster.nodes[0]!;
    const retry = async () => {
      for (const { sender, id } of node.failedSends()) await node.redeliver(sender, id);
      await cluster.advance(5_000);
    };
    await cluster.client.get("readings", "0").start();
    assert.match(node.failedSends()[0]!.message, /the message 2 could not be routed: a bug/);
    await retry();
    assert.deepEqual([await counts(), node.failedSends().length], [[1, 0, 1], 1]);
    world.isBroken = false;
    const trimmed = world.log.splice(0);
    await retry();
    assert.equal(node.failedSends().length, isReadAgain ? 1 : 0);
    world.log = trimmed;
    await retry();
    assert.deepEqual([await counts(), node.failedSends()], [[1, 1, 1], []]);
  });
}

test("the messages of Redis and JetStream are kept whole, in their stored forms", async () => {
  const request = { partition: "0", signal: new AbortController().signal };
  const bytes = (text: string) => new TextEncoder().encode(text);
  async function unpacked<M>(from: SourceAdapter<M>, message: Value): Promise<M> {
    const whole = await messageOf(from, { id: "7", message }, request);
    const entry = { id: "7", position: "", message: whole };
    assert.deepEqual(keptOf(from, entry, ""), { id: "7", message });
    return whole;
  }
  const pairs = [bytes("a"), bytes("1"), bytes("b"), Uint8Array.of(255)];
  const redis = redisStream({ url: "redis://127.0.0.1:1", stream: "s" });
  const entry = await unpacked(redis, { stream: "s", id: "7-0", pairs });
  assert.deepEqual([entry.id, entry.fields["a"], [...entry.bytes["b"]!]], ["7-0", "1", [255]]);
  const nats = jetStream({ servers: "nats://127.0.0.1:1", stream: "s" });
  const stored = { subject: "a.b", sequence: 7, headers: { h: "1" }, data: bytes("[1]") };
  assert.deepEqual((await unpacked(nats, stored)).json(), [1]);
});

test("a source waits for its broker, stops at a loss, and obeys pause and seek", async () => {
  const { functions, broker, add } = pipeline();
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  const source = cluster.client.get("readings", "0");
  const after = async (change: () => unknown) => {
    await change();
    await cluster.advance(15_000);
    const { state, read } = await source.status();
    return [state, read];
  };
  add(3);
  broker.isAway = true;
  assert.match((await source.start()).problem, /^redis:\/\/(?!ann).*@host is away/);
  assert.deepEqual(await after(() => (broker.isAway = false)), ["reading", 3]);
  await source.pause();
  assert.deepEqual(await after(() => add(3)), ["paused", 3]);
  broker.first = 4;
  assert.deepEqual(await after(() => source.start()), ["stopped", 3]);
  assert.equal((await source.status()).problem, "it was trimmed; the source has read up to 3");
  assert.deepEqual(await after(() => source.seek("oldest")), ["reading", 5]);
  assert.deepEqual(await after(() => source.seek(5)), ["reading", 6]);
  await assert.rejects(source.seek(null as never), { code: "invalid_argument" });
});

test("an idle source is billed no calls, and a paused one leaves no timer", async () => {
  const { functions } = pipeline();
  const cluster = new VirtualCluster();
  let callCount = 0;
  const receiver = (events: readonly UsageEvent[]): void => {
    for (const { data } of events) callCount += data.calls;
  };
  cluster.featureOptions = () => ({ usage: { cluster: "c", everyMs: 10_000, receiver } });
  await cluster.form(["a"], { functions, partitionCount: 16 });
  const source = cluster.node("a").get<typeof functions.readings>("readings", "0");
  await cluster.settled(source.start());
  await cluster.sleep(30_000);
  assert.equal(callCount, 1);
  await cluster.settled(source.pause());
  assert.equal(cluster.node("a").status().timers, 0);
});

test("large messages are not fetched over and over", async () => {
  const { functions, broker, add } = pipeline("x".repeat(900_000));
  await using cluster = await createTestCluster({ functions, nodes: 1 });
  add(100, 1);
  await cluster.client.get("readings", "0").start();
  await cluster.advance(30_000);
  assert.deepEqual(await seenBy(cluster, "m0"), [100, 100]);
  assert.ok(broker.fetchedCount < 300, `${broker.fetchedCount} were fetched`);
});

slowTest(
  "a sink that is away keeps a backlog beyond its own queue, and holds up no source",
  async () => {
    const { functions, far, add } = pipeline();
    await using cluster = await createTestCluster({ functions, nodes: 1 });
    const sink = cluster.client.get("out", "m0");
    far.isAway = true;
    add(9_000, 1);
    await cluster.client.get("readings", "0").start();
    await cluster.advance(60_000);
    const { lag, problem } = await sink.status();
    assert.deepEqual(
      [await seenBy(cluster, "m0"), lag > 6_000 && lag < 9_000, problem],
      [[9_000, 9_000], true, "away"],
    );
    far.isAway = false;
    await cluster.advance(120_000);
    assert.deepEqual(
      far.messages.map(({ data }) => data),
      upTo(9_000),
    );
    for await (const key of cluster.client.keys("out")) assert.fail(`${key} is left`);
  },
);

test("mistakes in a definition are named, and secrets are not shown", () => {
  const { meter } = pipeline().functions;
  const from = redisStream({ url: "redis://127.0.0.1:1", stream: "s" });
  const parts = { from, to: meter, handler: "read", route: () => undefined };
  const mistakes: readonly (readonly [() => unknown, RegExp])[] = [
    [
      () => defineSource({ ...parts, handler: "seen" as "read" }),
      /one of the handlers of `to`: read/,
    ],
    [() => defineSource({ ...parts, to: "meter" } as never), /to must be the definition/],
    [() => defineSink({ to: meter } as never), /to must be an adapter that publishes/],
    [
      () => redisStream({ url: "host:6379", stream: "s" }),
      /begins with redis:\/\/ or rediss:\/\/$/,
    ],
    [() => webhook({ url: "https://a.example", secret: "hunter2" }), /openssl rand -base64 32$/],
    [
      () =>
        webhook({ url: "https://a.example", secret: "A".repeat(32), headers: { a: "hun\nter2" } }),
      /HTTP does not allow$/,
    ],
    [() => redisStream({ url: "redis://127.0.0.1:1", stream: "s", tls: {} }), /tls needs a url/],
  ];
  for (const [make, message] of mistakes)
    assert.throws(make, { code: "invalid_argument", message });
});
