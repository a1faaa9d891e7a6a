import assert from "node:assert/strict";
import { test } from "node:test";
import { closeCodes } from "../../../src/wire/close-codes.ts";
import type { Message } from "../../../src/wire/messages.ts";
import { callRaw, dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

void test("a client is spoken to in its own version, and gets no more than that knows", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  for (const protocol of [7, 8]) {
    const peer = await dialClient(cluster, `client-${protocol}`, "a", { protocol });
    const [welcome] = peer.received;
    assert.equal(welcome?.type === "welcome" && welcome.protocol, protocol);
    assert.equal(peer.channel.protocol, protocol);
    assert.equal((await callRaw(cluster, peer, {})).type, "reply");
    peer.channel.send({ type: "echo", reply: false });
    const isEcho = (message: Message | undefined): boolean =>
      message?.type === "echo" && message.reply;
    await cluster.until(
      "it hears",
      () => peer.closed !== undefined || isEcho(peer.received.at(-1)),
    );
    assert.equal(peer.closed?.code, protocol === 7 ? closeCodes.malformed : undefined);
  }
  await cluster.end();
});

void test("clients of two versions work with one cluster, which outlives a node", async () => {
  const cluster = new VirtualCluster(2);
  cluster.old.add("old-client");
  cluster.old.add("late-client");
  await cluster.form(["a", "b", "c"]);
  const keys = ["a", "b", "c"].map((host) => cluster.keyLedBy(host));
  for (const host of ["old-client", "new-client"]) {
    const client = await cluster.client(host, ["a", "b"]);
    for (const key of keys) await cluster.settled(client.get("ledger", key).add(1));
  }
  cluster.crash("c");
  const client = await cluster.client("late-client", ["b"]);
  for (const key of keys) {
    assert.equal(await cluster.settled(client.get("ledger", key).total()), 2);
    assert.equal(await cluster.settled(client.get("ledger", key).add(1)), 3);
  }
  assert.deepEqual(
    cluster.log.filter(({ level }) => level === "error"),
    [],
  );
  await cluster.end();
});

void test("a node of version 7 is told why it cannot join", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a"]);
  cluster.old.add("b");
  await cluster.begin("b", { join: [cluster.address("a")] });
  const isTold = (): boolean => cluster.log.some(({ fields }) => saysWhy(fields));
  await cluster.until("it is told", () => isTold() || cluster.nodes.get("b")?.failed !== undefined);
  assert.ok(isTold() || cluster.nodes.get("b")!.failed!.message.includes("protocol"));
  await cluster.end();
});

function saysWhy(fields: Readonly<Record<string, unknown>>): boolean {
  return JSON.stringify(fields).includes("you speak protocol");
}
