import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeValue } from "../../../src/codec/value-bytes.ts";
import { maxSyncsPerLink } from "../../../src/features/watch/subscriptions/limits.ts";
import type { Message, WatchMessage } from "../../../src/wire/messages.ts";
import { dialClient, type RawPeer } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

function watch(changes: Partial<WatchMessage> = {}): WatchMessage {
  return {
    type: "watch",
    id: 1,
    partition: 0,
    functionName: "ledger",
    key: "k",
    field: "",
    query: false,
    input: new Uint8Array(0),
    resume: "",
    ...changes,
  };
}

/** What came for a watch. */
function heard({ received }: RawPeer, id = 1): Message[] {
  const kinds = ["snapshot", "change", "watch-end"];
  return received.filter(
    (message) => kinds.includes(message.type) && "id" in message && message.id === id,
  );
}

void test("watches that cannot be are ended with what is wrong", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const wrong: [Partial<WatchMessage>, string][] = [
    [{ functionName: "nothing" }, "not_found"],
    [{ field: "nothing" }, "not_found"],
    [{ field: "add", query: true }, "invalid_argument"],
    [{ field: "nothing", query: true }, "not_found"],
    [{ key: "" }, "invalid_argument"],
    [{ key: "a\u0000" }, "invalid_argument"],
  ];
  for (const [index, [changes]] of wrong.entries()) {
    peer.channel.send(watch({ id: index, ...changes }));
  }
  await cluster.sleep(100);
  for (const [index, [changes, code]] of wrong.entries()) {
    const [end] = heard(peer, index);
    assert.equal(end?.type === "watch-end" && end.code, code, JSON.stringify(changes));
  }
  assert.equal(cluster.node("a").status().watches, 0);
  await cluster.end();
});

void test("a watch of what another node leads is told where to go", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.form(["a", "b", "c"]);
  const peer = await dialClient(cluster, "client", "a");
  peer.channel.send(watch({ key: cluster.keyLedBy("c") }));
  await cluster.until("it is ended", () => heard(peer).length === 1);
  const [end] = heard(peer);
  assert.deepEqual(end?.type === "watch-end" && [end.code, end.primary], ["not_owner", "c"]);
  await cluster.end();
});

void test("a watcher sees committed state only, from any node's calls", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a", "b", "c"]);
  const key = cluster.keyLedBy("b");
  const peer = await dialClient(cluster, "watcher", "b");
  peer.channel.send(watch({ key, field: "total", query: true }));
  await cluster.until("a first value comes", () => heard(peer).length === 1);
  const client = await cluster.client("client", ["a"], { direct: false });
  // Nothing that b alone holds is shown.
  for (const other of ["a", "c"]) cluster.network.cutOneWay("b", other);
  const call = client.get("ledger", key).add(7);
  await cluster.sleep(300);
  assert.equal(heard(peer).length, 1);
  cluster.network.healAll();
  await cluster.settled(call);
  await cluster.until("the change comes", () => heard(peer).length > 1);
  const last = heard(peer).at(-1);
  assert.equal(
    last?.type === "snapshot" ? decodeValue(last.value) : last?.type,
    last?.type === "snapshot" ? 7 : "change",
  );
  await cluster.end();
});

void test("a watch goes over to the next primary and misses nothing", async () => {
  const cluster = new VirtualCluster(4);
  await cluster.form(["a", "b", "c"]);
  await cluster.sleep(2_000);
  const key = cluster.keyLedBy("b");
  const client = await cluster.client("client", ["a"]);
  const ledger = client.get("ledger", key);
  const seen: number[] = [];
  const watching = (async () => {
    for await (const { total } of ledger.watch()) {
      seen.push(total);
      if (total === 20) return;
    }
  })();
  for (let i = 0; i < 10; i++) await cluster.settled(ledger.add(1));
  cluster.crash("b");
  for (let i = 0; i < 10; i++) await cluster.settled(ledger.add(1));
  await cluster.settled(watching);
  assert.deepEqual(
    seen,
    [...seen].sort((x, y) => x - y),
    "it never steps back",
  );
  await cluster.end();
});

void test("a snapshot too large for its link ends the watch and nothing else", async () => {
  const cluster = new VirtualCluster(5);
  await cluster.form(["a"]);
  const { clients } = cluster.node("a").parts;
  const peer = await dialClient(cluster, "client", "a");
  const push = clients.push.bind(clients);
  const value = new Uint8Array(17 * 1024 * 1024);
  clients.push = (link, message) =>
    push(link, message.type === "snapshot" ? { ...message, value } : message);
  peer.channel.send(watch({ id: 8 }));
  await cluster.sleep(100);
  const [end] = heard(peer, 8);
  assert.equal(end?.type === "watch-end" && end.code, "too_large");
  assert.equal(peer.closed, undefined);
  await cluster.end();
});

void test("of a crowd of watches that come at once, those that end again leave nothing behind", async () => {
  const cluster = new VirtualCluster(6);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const count = 1_000;
  for (let id = 0; id < count; id += 1) peer.channel.send(watch({ id, key: `k${id}` }));
  for (let id = 0; id < count; id += 2) peer.channel.send({ type: "unwatch", id });
  await cluster.sleep(200);
  assert.equal(cluster.node("a").status().watches, count / 2);
  for (let id = 1; id < count; id += 2) assert.equal(heard(peer, id).length, 1);
  peer.channel.close(1000, "");
  await cluster.sleep(200);
  assert.equal(cluster.node("a").status().watches, 0);
  await cluster.end();
});

void test("syncs beyond a connection's limit are answered as unsure, and those of no watch not at all", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a", "b"]);
  cluster.network.setLink("a", "b", { delayMs: () => 50, bytesPerMs: 1_000_000 });
  const peer = await dialClient(cluster, "client", "a");
  const answers = () => peer.received.filter((message) => message.type === "synced");
  peer.channel.send(watch({ key: cluster.keyLedBy("a") }));
  for (let round = 0; round <= maxSyncsPerLink; round++)
    peer.channel.send({ type: "sync", id: 1, round });
  await cluster.sleep(500);
  assert.deepEqual(answers()[0], {
    type: "synced",
    id: 1,
    round: maxSyncsPerLink,
    isCurrent: false,
  });
  peer.received.length = 0;
  for (const id of [1, 2]) peer.channel.send({ type: "sync", id, round: 9_999 });
  await cluster.sleep(500);
  assert.deepEqual(answers(), [{ type: "synced", id: 1, round: 9_999, isCurrent: true }]);
  await cluster.end();
});

void test("a node may have more syncs under way than a client, since it asks for many", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a", "b"]);
  cluster.network.setLink("a", "b", { delayMs: () => 50, bytesPerMs: 1_000_000 });
  const token = cluster.node("a").parts.foundation.access.ownToken;
  const peer = await dialClient(cluster, "client", "a", { token });
  peer.channel.send(watch({ key: cluster.keyLedBy("a") }));
  for (let round = 0; round <= maxSyncsPerLink; round++)
    peer.channel.send({ type: "sync", id: 1, round });
  await cluster.sleep(500);
  const answers = peer.received.filter((message) => message.type === "synced");
  assert.deepEqual(new Set(answers.map(({ isCurrent }) => isCurrent)), new Set([true]));
  await cluster.end();
});
