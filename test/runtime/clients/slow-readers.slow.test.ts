import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { callMessage } from "../../support/call-message.ts";
import { dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const answerBytes = 900_000;
const callCount = 60;

void test("a client that does not read is served no further than the first few answers, until it reads", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const input = encodeValue(answerBytes);
  cluster.network.cutOneWay("a", "client");
  for (let id = 0; id < callCount; id++) {
    peer.channel.send(callMessage({ id, operation: "blob", key: `k-${id}`, input }));
  }
  // Gone before its turn comes: it is not run for nobody.
  peer.channel.send({ type: "cancel", id: callCount - 1 });
  await cluster.sleep(1_000);
  const { node } = cluster.nodes.get("a")!;
  const early = node.status().counters.served;
  assert.ok(early > 0 && early < 10, `${early} were served`);
  assert.equal(node.parts.clients.callsInFlight, callCount - 1 - early);
  cluster.network.healOneWay("a", "client");
  const answers = (): number => peer.received.filter(({ type }) => type === "reply").length;
  await cluster.until("all are answered", () => answers() === callCount - 1, 4_000);
  assert.equal(peer.closed, undefined);
  await cluster.end();
});

void test("a call whose time is over while it waits for its caller to read is not run", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "client", "a");
  const input = encodeValue(answerBytes);
  cluster.network.cutOneWay("a", "client");
  for (let id = 0; id < 20; id++) {
    const call = callMessage({ id, operation: "blob", key: `k-${id}`, input });
    peer.channel.send({ ...call, timeoutMs: 2_000 });
  }
  await cluster.sleep(3_000);
  const { node } = cluster.nodes.get("a")!;
  const early = node.status().counters.served;
  cluster.network.healOneWay("a", "client");
  await cluster.until("all are over", () => node.parts.clients.callsInFlight === 0);
  await cluster.sleep(1_000);
  assert.equal(peer.received.filter(({ type }) => type === "reply").length, early);
  await cluster.end();
});

void test("many large answers at the same time reach a client, also through another node", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a", "b", "c"]);
  // What is protected keeps its result, and large ones have no room there.
  const client = await cluster.client("client", ["a"], { direct: false, protection: false });
  const events = client.events();
  const values = await cluster.settled(
    Promise.all(
      Array.from({ length: 40 }, (_, n) => client.get("ledger", `k-${n}`).blob(answerBytes)),
    ),
  );
  assert.ok(values.every((value) => value.length === answerBytes));
  for (const { node } of cluster.nodes.values()) {
    assert.ok(node.status().members.every(({ linked, id }) => linked || id === node.identity.id));
  }
  await cluster.settled(client.close());
  assert.deepEqual(await events.next(), { value: undefined, done: true }, "it stayed connected");
  await cluster.end();
});
