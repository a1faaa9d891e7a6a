/** A client whose connection to one node is silent, slow or impossible, while the nodes are healthy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientWorld } from "../../src/client/client.ts";
import { encodeValue } from "../../src/codec/value-bytes.ts";
import { crdt, defineFunction, event } from "../../src/entry/main.ts";
import { createTestCluster, type TestCluster } from "../../src/entry/testing.ts";
import { onDoubt } from "../../src/platform/browser/on-doubt.ts";
import { fastLink } from "../../src/transport/memory-pipe.ts";
import type { Connection } from "../../src/transport/transport.ts";
import { FakeCluster } from "./fake-node.ts";
import { assertQuiet, refusal } from "./outcomes.ts";

const room = defineFunction({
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

/** A page checks its connections regularly, and sees nothing of a frame until it is whole. */
function pageOf(cluster: FakeCluster): ClientWorld {
  const { platform, transport } = cluster.world("client");
  const dial = transport.dial.bind(transport);
  transport.dial = (...args) =>
    new Proxy(dial(...args), {
      get(connection, name: keyof Connection) {
        const member = name === "receivedBytes" ? undefined : connection[name];
        return typeof member === "function" ? member.bind(connection) : member;
      },
    });
  return { platform, transport, onDoubt: (look) => onDoubt(look, platform.timers, {}) };
}

const worlds = { "Node.js": (cluster: FakeCluster) => cluster.world("client"), "a page": pageOf };
const large = "x".repeat(900_000);
const snapshot = { type: "snapshot", version: "v", degraded: false } as const;

/** Makes a connection stand still in the middle of the frame that `send` causes. New ones work. */
async function breakOff(cluster: FakeCluster, from: string, to: string, send: () => void) {
  cluster.network.setLink(from, to, { ...fastLink, bytesPerMs: 0.05 });
  send();
  await cluster.time.sleep(200);
  cluster.network.setLink(from, to, fastLink);
}

/** Starts a watch, and has the node `a` break off its first value. */
async function breakOffWatch(cluster: FakeCluster, watch: AsyncIterable<unknown>): Promise<void> {
  const a = cluster.node("a");
  collect(watch);
  await cluster.until(() => a.watches.length === 1);
  const { id } = a.watches[0]!;
  await breakOff(cluster, "a", "client", () =>
    a.broadcast({ ...snapshot, id, value: encodeValue(large) }),
  );
}

for (const [where, worldOf] of Object.entries(worlds)) {
  test(`in ${where}, a call follows a takeover although its large answer has begun`, async () => {
    const cluster = await FakeCluster.start();
    const client = await cluster.connect({}, worldOf(cluster));
    const a = cluster.node("a");
    a.answer = () => undefined;
    const total = client.get("cart", "alice").total();
    await cluster.until(() => a.calls.length === 1);
    await breakOff(cluster, "a", "client", () => a.respond(a.calls[0]!, FakeCluster.value(large)));
    cluster.move(["b", "c"], "b");
    await cluster.until(() => cluster.callLog.includes("b total"), 5_000);
    assert.equal(await cluster.time.settled(total), 1);
  });

  for (const transfer of ["upload", "download"]) {
    test(`in ${where}, a missed deadline ends the only connection, which died in a large ${transfer}`, async () => {
      const cluster = await FakeCluster.start({ nodes: ["a"] });
      const client = await cluster.connect({}, worldOf(cluster));
      const handle = client.get("cart", "alice");
      const hasty = handle.with({ timeoutMs: 2_000 });
      const a = cluster.node("a");
      const isUpload = transfer === "upload";
      let call!: Promise<unknown>;
      a.answer = () => FakeCluster.value(large);
      await breakOff(cluster, isUpload ? "client" : "a", isUpload ? "a" : "client", () => {
        call = isUpload ? hasty.add({ sku: large, quantity: 1 }) : hasty.total();
      });
      a.answer = () => FakeCluster.value(7);
      assert.equal((await refusal(cluster, call)).code, "deadline_exceeded");
      await cluster.time.sleep(5_500);
      assert.equal(await cluster.time.settled(hasty.total()), 7);
    });
  }

  test(`in ${where}, a watch leaves a connection that died in a large value`, async () => {
    const cluster = await FakeCluster.start();
    const client = await cluster.connect({}, worldOf(cluster));
    await breakOffWatch(cluster, client.get("cart", "alice").watch());
    const isRenewed = () => cluster.nodes.flatMap(({ watches }) => watches).length > 1;
    await cluster.until(isRenewed, 30_000);
  });

  test(`in ${where}, a staying client's watch leaves a node that died in a large value`, async () => {
    const cluster = await FakeCluster.start({ nodes: ["a", "b"] });
    const nodes = cluster.nodes.map(({ address }) => address);
    cluster.network.cut("client", "b");
    const client = await cluster.connect({ nodes, direct: false }, worldOf(cluster));
    cluster.network.healAll();
    await breakOffWatch(cluster, client.get("cart", "alice").watch());
    const b = cluster.node("b");
    await cluster.until(() => b.channels.size === 1, 12_000);
    const table = cluster.table();
    const owners = table.owners.map(({ partition }) => ({ partition, members: [] }));
    b.broadcast({ ...table, members: table.members.slice(1), owners });
    await cluster.until(() => b.watches.length === 1, 5_000);
  });

  for (const direct of [true, false]) {
    test(`in ${where}, slow downloads arrive at a client that is ${direct ? "direct" : "staying"}`, async () => {
      const cluster = await FakeCluster.start();
      const nodes = cluster.nodes.map(({ address }) => address);
      const client = await cluster.connect({ nodes, direct }, worldOf(cluster));
      const handle = client.get("cart", "alice");
      await cluster.time.settled(handle.total());
      const value = "x".repeat(500_000);
      for (const node of cluster.nodes) {
        cluster.network.setLink(node.name, "client", { delayMs: () => 50, bytesPerMs: 20 });
        node.answer = () => FakeCluster.value(value);
      }
      assert.equal(await cluster.time.settled(handle.total()), value);
      assert.equal(cluster.callLog.length, 2);
      const values = collect(handle.watch());
      let sentCount = 0;
      for (let second = 0; second < 60 && values.length === 0; second++) {
        await cluster.time.sleep(1_000);
        for (const node of cluster.nodes)
          for (const { id } of node.watches.splice(0)) {
            node.broadcast({ ...snapshot, id, value: encodeValue(value) });
            sentCount += 1;
          }
      }
      assert.equal(values.length, 1);
      // A page gives up its first download, and may return to the primary during its second.
      assert.ok(sentCount <= (worldOf === pageOf ? 3 : 1));
    });
  }
}

test("in Node.js, a missed deadline does not end a connection on which bytes arrive", async () => {
  const cluster = await FakeCluster.start({ nodes: ["a"] });
  const handle = (await cluster.connect({}, cluster.world("client"))).get("cart", "alice");
  const value = "x".repeat(100_000);
  cluster.network.setLink("a", "client", { delayMs: () => 50, bytesPerMs: 5 });
  cluster.node("a").answer = ({ operation }) =>
    operation === "total" ? FakeCluster.value(value) : undefined;
  const total = handle.total();
  await refusal(cluster, handle.with({ timeoutMs: 1_000 }).visit());
  assert.equal(await cluster.time.settled(total), value);
  assert.deepEqual(cluster.callLog, ["a total", "a visit"]);
});
