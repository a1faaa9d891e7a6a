/** What a sink does with messages that its receiver rejects or fails on, on virtual time. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { defineFunction, event, on } from "latticework";
import { defineSink, type OutgoingMessage, type Rejection } from "latticework/connectors";
import { createTestCluster } from "latticework/testing";
import { doctorOf } from "../../src/gateway/views/doctor.ts";
import { overviewOf } from "../../src/gateway/views/overview.ts";
import { refusedOf } from "../../src/gateway/views/refused.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";
import { slowTest } from "../support/is-thorough.ts";

type Answer = (data: unknown) => Rejection | Error | undefined;

type IdOf = (data: string) => string;

function shopWithSink(answer: Answer, id?: IdOf) {
  const receiver = { answer, attempts: [] as OutgoingMessage[], taken: [] as unknown[] };
  const publish = (message: OutgoingMessage) => {
    receiver.attempts.push(message);
    const given = receiver.answer(message.data);
    if (given === undefined) receiver.taken.push(message.data);
    return given instanceof Error ? Promise.reject(given) : Promise.resolve(given);
  };
  const out = defineSink<string>({ to: { publish }, id });
  const shop = defineFunction({
    state: {},
    handlers: { tell: (ctx, data: string) => ctx.send(out, "a").put(data) },
  });
  return { functions: { shop, out }, receiver };
}

async function start(t: TestContext, answer: Answer, options: { id?: IdOf; nodes?: number } = {}) {
  const { functions, receiver } = shopWithSink(answer, options.id);
  const cluster = await createTestCluster({ functions, nodes: options.nodes ?? 1 });
  t.after(() => cluster[Symbol.asyncDispose]());
  const put = async (...all: string[]) => {
    for (const data of all) await cluster.client.get("shop", "1").tell(data);
    await cluster.advance(5_000);
  };
  return { cluster, receiver, put, sink: cluster.client.get("out", "a") };
}

const waitFor = (retryAfterMs: number) => Object.assign(new Error("busy"), { retryAfterMs });

test("rejected messages outlast a crash, and are resent in order with their ids", async (t) => {
  const { cluster, receiver, put, sink } = await start(t, () => ({ rejected: "no" }), { nodes: 3 });
  await put("a", "b", "c");
  cluster.crash(cluster.primaryOf("out", "a"));
  await cluster.advance(40_000);
  assert.match((await sink.status()).problem, /^3 messages are set aside/);
  receiver.answer = () => undefined;
  await sink.resend();
  await put("d");
  assert.deepEqual(receiver.taken, ["a", "b", "c", "d"]);
  assert.deepEqual(receiver.attempts.slice(3, 6), receiver.attempts.slice(0, 3));
  for await (const key of cluster.client.keys("out")) assert.fail(`${key} is left`);
});

test("skip sets aside only the failing message, also the last of a queue", async (t) => {
  const { receiver, put, sink } = await start(t, (data) =>
    data === "bad" ? new Error("500") : undefined,
  );
  await put("a", "bad", "b", "bad");
  assert.equal((await sink.skip()).setAside, 1);
  await put();
  assert.equal((await sink.skip()).setAside, 2);
  await assert.rejects(sink.skip(), { code: "failed_precondition" });
  await put("c");
  receiver.answer = () => undefined;
  await sink.resend();
  await put();
  assert.deepEqual(receiver.taken, ["a", "b", "c", "bad", "bad"]);
});

test("a message that is set aside does not make a sink collect timers", async (t) => {
  const { cluster, put } = await start(t, (data) =>
    data === "a" ? { rejected: "no" } : undefined,
  );
  for (const data of "abcd") await put(data);
  assert.equal(cluster.nodes[0]!.status().timers, 1);
});

const numbers = (length: number) => Array.from({ length }, (_, number) => number);
/** Messages of which a queue holds two, and a key sets aside 83. */
const large = (count: number) => numbers(count).map((number) => String(number).padEnd(400_000));
const rejectLarge: Answer = (data) => (String(data).length > 9 ? { rejected: "no" } : undefined);

test("more rejected messages than a queue holds delay no others, and are resent in order", async (t) => {
  const { cluster, receiver, put, sink } = await start(t, rejectLarge, { nodes: 3 });
  await put(...large(7), "-1");
  assert.deepEqual(receiver.taken.splice(0), ["-1"]);
  for await (const { setAside } of sink.watch("status")) if (setAside === 7) break;
  assert.deepEqual(await sink.resend(), { lag: 7, problem: "" });
  await put();
  assert.deepEqual([(await sink.status()).setAside, receiver.attempts.length], [7, 15]);
  receiver.answer = () => waitFor(0);
  await sink.resend();
  await put("7");
  cluster.crash(cluster.primaryOf("out", "a"));
  receiver.answer = () => undefined;
  await cluster.advance(90_000);
  assert.deepEqual(receiver.taken.map(Number), numbers(8));
  for await (const key of cluster.client.keys("out")) assert.fail(`${key} is left`);
});

test("discard spares the messages that resend has yet to publish", async (t) => {
  const { cluster, receiver, put, sink } = await start(t, rejectLarge);
  await put(...large(6));
  receiver.answer = (data) => (Number(data) === 0 ? { rejected: "no" } : waitFor(0));
  await sink.resend();
  await put();
  assert.deepEqual(await sink.discard(), { lag: 5, problem: "busy" });
  receiver.answer = () => undefined;
  await cluster.advance(60_000);
  assert.deepEqual(receiver.taken.map(Number), [1, 2, 3, 4, 5]);
});

test("when rejected messages fill a key, sends wait until discard", async (t) => {
  const { cluster, receiver, put, sink } = await start(t, rejectLarge);
  for (const data of large(84)) await put(data);
  assert.match((await sink.status()).problem, /^83 messages .* 99 %/);
  receiver.answer = () => undefined;
  assert.deepEqual(await sink.discard(), { lag: 0, problem: "" });
  await cluster.advance(60_000);
  assert.deepEqual(receiver.taken.map(Number), [83]);
});

slowTest("when rejected messages fill a key, events wait at their source", async () => {
  const shop = defineFunction({
    state: {},
    events: { sold: event<string>() },
    handlers: { tell: (ctx, number: number) => ctx.emit("sold", String(number).padEnd(250_000)) },
  });
  const seen: number[] = [];
  const publish = ({ data }: OutgoingMessage) => {
    seen.push(Number(data));
    return Promise.resolve(seen.length <= 140 ? { rejected: "no" } : undefined);
  };
  const out = defineSink({ to: { publish }, follows: [on(shop.events.sold, () => "a", "put")] });
  await using cluster = await createTestCluster({ functions: { shop, out }, nodes: 1 });
  for (const number of numbers(140)) {
    await cluster.client.get("shop", "1").tell(number);
    await cluster.advance(200);
  }
  const sink = cluster.client.get("out", "a");
  assert.match((await sink.status()).problem, /^134 messages /);
  await sink.discard();
  await cluster.advance(60_000);
  assert.deepEqual(seen, numbers(140));
});

test("a sink lists the fields that earlier releases list", async () => {
  const { functions } = shopWithSink(rejectLarge);
  const cluster = new VirtualCluster();
  await cluster.form(["a"], { functions, partitionCount: 16 });
  const node = cluster.node("a");
  // Other fields would make `doctor` say that the nodes run different functions.
  assert.equal(
    node.registry
      .summary()
      .find(({ name }) => name === "out")
      ?.fields.join(" "),
    "queue first bytes problem failures aside asideBytes isStopped abandoned",
  );
});

test("a message that is nested too deeply does not hold up its key", async (t) => {
  const { receiver, put, sink } = await start(t, () => waitFor(Infinity));
  const nested = (depth: number) => JSON.parse("[".repeat(depth) + "]".repeat(depth)) as string;
  await put("a", nested(61), nested(62), "b");
  receiver.answer = () => undefined;
  await sink.resend();
  await put();
  assert.deepEqual(receiver.taken, ["a", nested(61), "b"]);
});

test("a rejected message is set aside even if its id is too long for an event", async (t) => {
  const { put, sink } = await start(t, () => ({ rejected: "no" }), { id: (data) => data });
  await put("é".repeat(50_000), "b");
  assert.equal((await sink.status()).setAside, 2);
});

test("a sink waits as long as its receiver asks, or until resend", async (t) => {
  for (const [ms, attemptCount] of [
    [100_000, 2],
    [Infinity, 1],
  ] as const) {
    const { cluster, receiver, put, sink } = await start(t, () => waitFor(ms));
    await put("a", "b");
    await cluster.advance(150_000);
    assert.equal(receiver.attempts.length, attemptCount);
    receiver.answer = () => undefined;
    await sink.resend();
    await put();
    assert.deepEqual(receiver.taken, ["a", "b"]);
  }
});

test("status and doctor show each kind of problem, and refused shows the message", async () => {
  const shop = defineFunction({
    state: {},
    events: { sold: event<string>() },
    handlers: { tell: (ctx, data: string) => ctx.emit("sold", data) },
  });
  const publish = ({ key }: OutgoingMessage) =>
    key === "bad"
      ? Promise.resolve({ rejected: "no" })
      : Promise.reject(waitFor(key === "away" ? 0 : Infinity));
  const out = defineSink<string>({
    to: { publish },
    id: (data) => (data === "odd" ? assert.fail("no id") : data),
    follows: [on(shop.events.sold, (data) => data, "put")],
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { functions: { shop, out }, partitionCount: 16 });
  const node = cluster.node("a");
  await cluster.sleep(5_000);
  for (const data of ["bad", "away", "gone1", "gone2", "odd"]) {
    await cluster.settled(node.get<typeof shop>("shop", "1").tell(data));
  }
  await cluster.sleep(5_000);
  const { troubles } = await cluster.settled(overviewOf(node, anybody));
  const { findings } = await cluster.settled(doctorOf(node, anybody));
  for (const remarks of [troubles, findings.filter(({ isGood }) => !isGood)]) {
    const text = remarks.map(({ what, command = [] }) => `${what} ${command.join(" ")}`).join("\n");
    assert.match(text, /2 keys of out, such as out\/gone., have stopped/);
    assert.match(text, /1 key of out cannot publish: busy call out\/away skip/);
    assert.match(text, /out\/bad has undelivered messages: .* call out\/bad resend/);
  }
  const { oldest } = await cluster.settled(refusedOf(node, anybody));
  assert.equal(oldest?.input, '"odd"');
});

test("messages whose id is missing do not share one", async (t) => {
  const id = (data: string) => (JSON.parse(data) as { id: string }).id;
  const { receiver, put } = await start(t, () => undefined, { id });
  const lacking = ["{}", '{"id":null}', '{"id":""}', '{"id":{}}'];
  await put('{"id":0}', ...lacking, ...lacking);
  const ids = receiver.attempts.map((message) => message.id);
  assert.deepEqual([ids[0], new Set(ids).size], ["0", 9]);
});
