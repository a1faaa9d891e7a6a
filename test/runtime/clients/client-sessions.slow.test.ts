import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { limits } from "../../../src/model/limits.ts";
import { closeCodes } from "../../../src/wire/close-codes.ts";
import type { TableMessage } from "../../../src/wire/messages.ts";
import type { ledger } from "../../node/support/functions.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { callMessage, type CallChanges } from "../../support/call-message.ts";
import { callRaw, dialClient, dialRaw } from "../../node/support/raw-peer.ts";

void test("what only nodes may say of a call is refused from clients", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const refused: [CallChanges, string, RegExp][] = [
    [{ outbox: true, caller: "@x:ledger/k", number: 1 }, "invalid_argument", /outbox/],
    [{ readTag: "1@a" }, "invalid_argument", /reserved for nodes/],
    [{ caller: "lane.http", number: 1 }, "invalid_argument", /reserved for nodes/],
    [{ chain: ["ledger/other"] }, "invalid_argument", /chain/],
    [{ caller: "@1a:ledger/other", number: 3 }, "invalid_argument", /caller "@1a/],
    [{ caller: "client\tledger/other", number: 3 }, "invalid_argument", /caller "client\\t/],
    [{ caller: "client\nledger/other", number: 3 }, "invalid_argument", /caller "client\\n/],
    [{ caller: "=key", number: 3 }, "invalid_argument", /caller "=key"/],
    [{ functionName: "__proto__" }, "not_found", /no function/],
    [{ functionName: "no such" }, "not_found", /no function/],
    [{ operation: "constructor" }, "not_found", /constructor/],
    [{ key: "" }, "invalid_argument", /must not be empty/],
    [{ key: "a\u0000b" }, "invalid_argument", /control character/],
    [{ key: "x".repeat(513) }, "invalid_argument", /longer than 512/],
    [{ key: "x".repeat(4_000) }, "invalid_argument", /longer than 512/],
  ];
  for (const [changes, code, message] of refused) {
    const answer = await callRaw(cluster, peer, changes);
    assert.equal(answer.type, "failure");
    assert.equal(answer.code, code, JSON.stringify(changes));
    assert.match(answer.message, message);
  }
  assert.equal(cluster.node("a").status().counters.served, 0);
  assert.equal(cluster.node("a").status().entities, 0);
  await cluster.end();
});

void test("an input above the limit is answered, not cut off", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  // As a foreign client: ours refuses to write it.
  peer.channel.become({ incoming: "to-client", outgoing: "data" });
  const input = encodeValue(new Uint8Array(limits.clientPayloadBytesMax));
  const answer = await callRaw(cluster, peer, { input });
  assert.equal(answer.type === "failure" && answer.code, "too_large");
  assert.equal(peer.closed, undefined);
  await cluster.end();
});

void test("a client is one leg away, whatever it says", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.form(["a", "b", "c"]);
  const peer = await dialClient(cluster, "client", "a");
  const key = cluster.keyLedBy("b");
  for (const hop of [0, 3, 255]) {
    const answer = await callRaw(cluster, peer, { key, hop });
    assert.deepEqual(answer.type === "reply" && [answer.hops, answer.node], [2, "b"]);
  }
  await cluster.end();
});

void test("a failure whose data does not fit is told without it", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a", "b", "c"]);
  const client = await cluster.client("client", ["a"], { direct: false });
  const key = cluster.keyLedBy("b");
  const error: unknown = await cluster.settled(
    client
      .get("ledger", key)
      .refuse(20 * 1024 * 1024)
      .catch((thrown: unknown) => thrown),
  );
  assert.equal((error as LatticeError).code, "failed_precondition");
  assert.match((error as LatticeError).message, /as asked.*too large/);
  assert.equal(await cluster.settled(client.get("ledger", key).add(1)), 1);
  await cluster.end();
});

void test("calls beyond the bound of a connection are refused, and the others answered", async () => {
  const cluster = new VirtualCluster(4);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const input = encodeValue(1_000);
  const count = limits.callsPerConnectionMax + 10;
  for (let i = 0; i < count; i++) {
    const key = `slow-${i}`;
    peer.channel.send(callMessage({ id: i, operation: "slowly", key, input }));
  }
  const answers = (): number => peer.received.length - 2;
  await cluster.until("all are answered", () => answers() === count);
  const failures = peer.received.filter((message) => message.type === "failure");
  assert.equal(failures.length, 10);
  for (const failure of failures) {
    assert.equal(failure.code, "overloaded");
    assert.ok(failure.retryAfterMs > 0);
  }
  await cluster.end();
});

void test("one id names one call at a time, and is free again when that is answered", async () => {
  const cluster = new VirtualCluster(14);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const input = encodeValue(1_000);
  const count = limits.callsPerConnectionMax + 10;
  for (let i = 0; i < count; i++) {
    const key = `slow-${i}`;
    peer.channel.send(callMessage({ id: 1, operation: "slowly", key, input }));
  }
  const { node } = cluster.nodes.get("a")!;
  const answers = () => peer.received.filter(({ type }) => type === "reply" || type === "failure");
  await cluster.until("the others are refused", () => answers().length === count - 1);
  assert.equal(node.status().callsInFlight, 1);
  for (const answer of answers()) {
    assert.deepEqual(answer.type === "failure" && answer.code, "invalid_argument");
  }
  await cluster.until("the first is answered", () => answers().length === count);
  assert.equal(answers().at(-1)?.type, "reply");
  peer.channel.send(callMessage({ id: 1, operation: "slowly", input }));
  await cluster.until("it runs", () => node.status().callsInFlight === 1);
  peer.channel.terminate();
  await cluster.until("it ended", () => node.status().callsInFlight === 0, 900);
  await cluster.end();
});

void test("what a client asked for ends with its connection", async () => {
  const cluster = new VirtualCluster(5);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  for (let i = 0; i < 5; i++) {
    peer.channel.send(callMessage({ id: i, operation: "slowly", input: encodeValue(10_000) }));
  }
  peer.channel.send({
    type: "watch",
    id: 1,
    partition: 0,
    functionName: "ledger",
    key: "k",
    field: "",
    query: false,
    input: new Uint8Array(0),
    resume: "",
  });
  const { node } = cluster.nodes.get("a")!;
  await cluster.until("it came", () => node.status().callsInFlight === 5);
  assert.deepEqual([node.status().clients, node.status().watches], [1, 1]);
  peer.channel.terminate();
  await cluster.until("it ended", () => node.status().callsInFlight === 0, 1_000);
  assert.deepEqual([node.status().clients, node.status().watches], [0, 0]);
  await cluster.end();
});

void test("a connection that does not say hello is closed after five seconds", async () => {
  const cluster = new VirtualCluster(6);
  await cluster.form(["a"]);
  const peer = await dialRaw(cluster, "silent", "a");
  await cluster.sleep(4_900);
  assert.equal(peer.closed, undefined);
  await cluster.sleep(200);
  assert.equal(peer.closed!.code, closeCodes.handshake);
  assert.equal(cluster.node("a").parts.links.greetingCount, 0);
  await cluster.end();
});

void test("of too many strangers that say nothing the oldest has to go, wherever it comes from", async () => {
  const cluster = new VirtualCluster(7);
  await cluster.form(["a"]);
  const { links } = cluster.node("a").parts;
  const ended: number[] = [];
  for (let i = 0; i <= limits.greetingConnectionsMax; i++) {
    links.accept({
      state: "open",
      remoteAddress: `10.0.0.1:${50_000 + i}`,
      bufferedBytes: 0,
      send: () => undefined,
      close: () => undefined,
      terminate: () => ended.push(i),
    });
  }
  assert.deepEqual(ended, [0]);
  assert.equal(links.greetingCount, limits.greetingConnectionsMax);
  const client = await dialClient(cluster, "client", "a");
  assert.equal(client.closed, undefined);
  assert.deepEqual(ended, [0, 1]);
  await cluster.end();
});

void test("a suspicion alone sends no table, a death does", async () => {
  const cluster = new VirtualCluster(9);
  await cluster.form(["a", "b", "c"]);
  const peer = await dialClient(cluster, "client", "a");
  await cluster.sleep(1_000);
  const before = peer.received.length;
  const pause = cluster.nodes.get("c")!.platform;
  pause.pause();
  await cluster.until(
    "c is suspect",
    () => cluster.node("a").parts.cluster.members.get("c")?.status === "suspect",
  );
  await cluster.sleep(100);
  const full = (): TableMessage[] =>
    peer.received.slice(before).filter((m): m is TableMessage => m.type === "table" && m.full);
  assert.equal(full().length, 0);
  pause.resume();
  await cluster.sleep(3_000);
  assert.equal(full().length, 0);
  cluster.crash("c");
  await cluster.until("a table without c comes", () =>
    full().some(({ members }) => members.every(({ id }) => id !== "c")),
  );
  await cluster.end();
});

void test("a client of several nodes ends with the same table from each", async () => {
  const cluster = new VirtualCluster(10);
  await cluster.form(["a", "b", "c", "d"]);
  const hosts = ["a", "b", "d"];
  const peers = [];
  for (const host of hosts) peers.push(await dialClient(cluster, `client-${host}`, host));
  cluster.crash("c");
  await cluster.sleep(1_000);
  await cluster.start("c", { join: [cluster.address("a")] });
  await cluster.until("whole", () => cluster.isWhole && cluster.isHome, 120_000);
  await cluster.sleep(500);
  const tables = peers.map(({ received }) => {
    const owners = new Map<number, string>();
    for (const message of received) {
      if (message.type !== "table") continue;
      for (const { partition, members } of message.owners) {
        owners.set(partition, members.map((index) => message.members[index]!.id).join(" "));
      }
    }
    return owners;
  });
  assert.equal(tables[0]!.size, 64);
  assert.deepEqual(tables[1], tables[0]);
  assert.deepEqual(tables[2], tables[0]);
  await cluster.end();
});

void test("an idempotency key makes two calls one, also over a crash and from another client", async () => {
  const cluster = new VirtualCluster(11);
  await cluster.form(["a", "b", "c"]);
  const key = cluster.keyLedBy("b");
  const first = await cluster.client("client-1", ["a"]);
  const once = (client: typeof first, idempotencyKey: string) =>
    cluster.settled(client.get("ledger", key).with({ idempotencyKey }).add(5));
  assert.equal(await once(first, "order-1"), 5);
  assert.equal(await once(first, "order-1"), 5);
  assert.equal(await once(first, "@order>2="), 10);
  cluster.crash("b");
  const second = await cluster.client("client-2", ["c"]);
  assert.equal(await once(second, "order-1"), 5);
  assert.equal(await once(second, "@order>2="), 10);
  assert.equal(await cluster.settled(second.get("ledger", key).total()), 10);
  // Another operation or input under the same key is a mistake of the caller.
  await assert.rejects(
    cluster.settled(second.get("ledger", key).with({ idempotencyKey: "order-1" }).add(6)),
    (error: LatticeError) => error.code === "invalid_argument",
  );
  // The handles of nodes take part.
  const own = cluster.node("a").get<typeof ledger>("ledger", key);
  assert.equal(await cluster.settled(own.with({ idempotencyKey: "order-1" }).add(5)), 5);
  await cluster.end();
});

void test("the value of a reply crosses two nodes unchanged", async () => {
  const cluster = new VirtualCluster(13);
  await cluster.form(["a", "b", "c"]);
  const peer = await dialClient(cluster, "client", "a");
  const answer = await callRaw(cluster, peer, {
    key: cluster.keyLedBy("c"),
    operation: "blob",
    input: encodeValue(100_000),
  });
  assert.equal(answer.type, "reply");
  assert.deepEqual(decodeValue(answer.value), new Uint8Array(100_000));
  await cluster.end();
});
