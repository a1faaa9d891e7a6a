/** A client whose connection to one node is silent, slow or impossible, while the nodes are healthy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../src/entry/testing.ts";
import { FakeCluster } from "./fake-node.ts";
import { assertQuiet } from "./outcomes.ts";

const room = defineFunction({
  whenSplit: "refuse",
  deadlineMs: 60_000,
  state: { sum: crdt.counter(), body: crdt.text() },
  events: { added: event<number>() },
  documents: { read: true, write: true },
  handlers: {
    add(ctx) {
      ctx.state.sum.add(1);
      ctx.emit("added", ctx.state.sum.value);
      ctx.broadcast(ctx.state.sum.value);
      return ctx.state.sum.value;
    },
    write: (ctx, text: string) => ctx.state.body.insert(0, text),
    echo: (_, text: string) => text.length,
  },
  queries: { sum: (ctx) => ctx.state.sum.value, blob: (_, size: number) => "x".repeat(size) },
});
const functions = { room };
type Cluster = TestCluster<typeof functions>;

/** The cluster's own client is the first. */
const host = "client-2";

/** Collects what a stream yields, in the background. */
function collect(stream: AsyncIterable<unknown>): unknown[] {
  const values: unknown[] = [];
  void (async () => {
    for await (const value of stream) values.push(value);
  })().catch((error: unknown) => values.push(error));
  return values;
}

const faults: Record<string, (cluster: Cluster, primary: string) => void> = {
  "a NAT has forgotten": ({ network }, primary) => assert.ok(network.paths.silence(host, primary)),
  "a firewall has begun to block": ({ network }, primary) => network.paths.cut(host, primary),
};

for (const [name, begin] of Object.entries(faults)) {
  test(`all that uses a connection that ${name} goes on within seconds`, async () => {
    await using cluster = await createTestCluster({ functions, partitions: 8 });
    await using client = await cluster.connect();
    const handle = client.get("room", "a");
    await handle.add();
    const sums = collect(handle.watch("sum"));
    const events = collect(handle.events({ after: "now" }));
    const broadcasts = collect(handle.broadcasts());
    const document = await client.open("room", "a");
    await cluster.advance(100);
    begin(cluster, cluster.primaryOf("room", "a"));
    const answers: number[] = [];
    for (const afterMs of [2_000, 6_000]) {
      void handle.add().then((sum) => answers.push(sum));
      await cluster.advance(afterMs);
    }
    assert.deepEqual(answers, [2, 3], "each call ran once, and in order");
    await cluster.advance(1_000);
    await cluster.client.get("room", "a").add();
    await cluster.client.get("room", "a").write("tea");
    await cluster.advance(500);
    assert.deepEqual([sums.at(-1), events.length, broadcasts.at(-1)], [4, 3, 4]);
    assert.equal(document.state.body.toJSON(), "tea");
  });
}

test("a silent connection is replaced, but not while it holds a call that cannot be repeated", async () => {
  await using cluster = await createTestCluster({ functions, partitions: 8 });
  const primary = cluster.primaryOf("room", "a");
  await using client = await cluster.connect({ protection: false });
  const handle = client.get("room", "a");
  const hops = async () => (await handle.with({ reply: "full" }).sum()).hops;
  await handle.add();
  cluster.network.paths.cut(host, primary);
  const held = handle.add().catch((error: unknown) => error);
  await cluster.advance(12_000);
  assert.equal(await hops(), 2);
  cluster.network.paths.healAll();
  assert.equal(await held, 2);
  assert.equal(await hops(), 1);
  cluster.network.paths.silence(host, primary);
  assert.equal(await hops(), 2);
  await cluster.advance(2_000);
  assert.equal(await hops(), 1);
});

test("a watch is forwarded while its primary is out of reach, and then returns to it", async () => {
  await using cluster = await createTestCluster({ functions, partitions: 8 });
  const primary = cluster.primaryOf("room", "a");
  cluster.network.paths.cut(host, primary);
  await using client = await cluster.connect();
  const sums = collect(client.get("room", "a").watch("sum"));
  await cluster.advance(1_000);
  await cluster.client.get("room", "a").add();
  await cluster.advance(100);
  assert.deepEqual(sums, [0, 1]);
  cluster.network.paths.healAll();
  await cluster.advance(30_000);
  const watched = cluster.nodes.filter((node) => node.status().watches > 0);
  assert.deepEqual([watched.map(({ id }) => id), sums], [[primary], [0, 1]]);
});

test("nothing crosses a thin link twice, although it is silent for 15 s", async () => {
  await using cluster = await createTestCluster({ functions, partitions: 8 });
  await using client = await cluster.connect();
  const handle = client.get("room", "a");
  await handle.add();
  const thin = { delayMs: () => 50, bytesPerMs: 20 };
  for (const { id } of cluster.nodes) {
    cluster.network.paths.setLink(host, id, thin);
    cluster.network.paths.setLink(id, host, thin);
  }
  const size = 300_000;
  let bytes = 0;
  cluster.network.listen((from, to, frame) => {
    if (from === host || to === host) bytes += frame.length;
  });
  const transfers = [
    () => handle.echo("x".repeat(size)),
    () => handle.blob(size),
    () => handle.watch("blob", size)[Symbol.asyncIterator]().next(),
  ];
  for (const transfer of transfers) {
    const { now } = cluster.time;
    bytes = 0;
    await transfer();
    assert.ok(cluster.time.now - now < 16_000);
    await cluster.advance(20_000);
    assert.equal(Math.round(bytes / size), 1);
  }
});

for (const paused of ["a", "client"]) {
  test(`no call is repeated or overtaken because ${paused} is busy for 5 s`, async () => {
    const cluster = await FakeCluster.start();
    const own = cluster.time.node("client");
    const transport = cluster.network.transportFor("client", own.input);
    const client = await cluster.connect({}, { platform: own, transport });
    const a = cluster.node("a");
    const handle = client.get("cart", "alice");
    await cluster.time.settled(handle.total());
    a.answer = () => undefined;
    const calls = [handle.total(), handle.visit()];
    await cluster.time.sleep(1_000);
    const platform = paused === "a" ? a.platform : own;
    platform.pause();
    await cluster.time.sleep(5_000);
    calls.push(handle.visit());
    platform.resume();
    await cluster.time.sleep(10_000);
    assert.deepEqual(cluster.callLog, ["a total", "a total", "a visit", "a visit"]);
    for (const call of a.calls.slice(1)) a.respond(call, {});
    await cluster.time.settled(Promise.all(calls));
    await cluster.time.settled(client.close());
    await assertQuiet(cluster);
  });
}

test("with nodes of 0.7.0, later calls avoid a silent connection, and those in flight stay", async () => {
  const cluster = await FakeCluster.start({ protocol: 14 });
  const client = await cluster.connect({}, cluster.world("client"));
  const handle = client.get("cart", "alice");
  await cluster.time.settled(handle.total());
  cluster.network.silence("client", "a");
  const held = handle.visit();
  await cluster.time.sleep(6_000);
  await cluster.time.settled(handle.total());
  assert.deepEqual(cluster.callLog, ["a total", "b total"]);
  await cluster.time.settled(held);
});
