/** What "ready" promises, and what callers are told of keys that no node has any more. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { startNode } from "latticework/node";
import type { LatticeError } from "../../src/model/error.ts";
import { functions, type ledger } from "./support/functions.ts";
import { VirtualCluster } from "./support/virtual-cluster.ts";

const keys = Array.from({ length: 30 }, (_, n) => `key-${n}`);

for (const [seed, hosts] of ["abc", "abc", "abc", "abcde"].map((ids) => ids.split("")).entries()) {
  test(`${hosts.length} nodes with minNodes lose nothing that they answered first: seed ${seed}`, async () => {
    const cluster = new VirtualCluster(seed);
    const join = hosts.map((host) => cluster.address(host));
    for (const host of hosts) await cluster.begin(host, { join, minNodes: hosts.length });
    // Long before any node is ready.
    const client = await cluster.client("client", hosts);
    const handles = keys.map((key) => client.get("ledger", key));
    const first = await cluster.settled(
      Promise.all(handles.map((handle) => handle.with({ reply: "full" }).add(1))),
    );
    assert.deepEqual(
      first.filter(({ copies }) => copies < 2),
      [],
    );
    cluster.crash(first[0]!.node);
    const second = await cluster.settled(
      Promise.all(handles.map((handle) => handle.with({ whenSplit: "refuse" }).add(1))),
    );
    assert.deepEqual(new Set(second), new Set([2]));
    await cluster.settled(client.close());
    await cluster.end();
  });
}

test("with minNodes a node is ready only when its share has all its copies", async () => {
  const cluster = new VirtualCluster(1);
  const hosts = ["a", "b", "c"];
  const join = hosts.map((host) => cluster.address(host));
  for (const host of hosts) await cluster.begin(host, { join, minNodes: 3 });
  await cluster.until("one is ready", () => hosts.some((host) => cluster.node(host).isReady));
  for (const host of hosts) assert.equal(cluster.node(host).status().copies, 64);
  await cluster.until("all are ready", () => hosts.every((host) => cluster.node(host).isReady));
  await cluster.until("the founder has handed over", () => cluster.isWhole && cluster.isHome);
  await cluster.end();
});

for (const then of ["stays down", "is forgotten", "restarts empty"]) {
  test(`keys whose only copy was on a node that ${then} are unavailable, with a way out`, async () => {
    const cluster = new VirtualCluster(2);
    const single = { replicas: 1 };
    await cluster.form(["a", "b", "c"], single);
    const client = await cluster.client("client", ["a"]);
    const [lost, kept] = [cluster.keyLedBy("c"), cluster.keyLedBy("a")];
    for (const key of [lost, kept]) await cluster.settled(client.get("ledger", key).add(1));
    cluster.crash("c");
    await cluster.sleep(20_000);
    if (then === "is forgotten") cluster.node("a").forget("c");
    if (then === "restarts empty") await cluster.start("c", single);
    await cluster.sleep(60_000);
    const callers = [client, ...[...cluster.nodes.values()].map(({ node }) => node)];
    for (const caller of callers) {
      const handle = (caller as typeof client).get("ledger", lost).with({ timeoutMs: 3_000 });
      await assert.rejects(cluster.settled(handle.add(1)), ({ code, message }: LatticeError) => {
        assert.equal(code, "unavailable", message);
        assert.match(message, /which was on c: restart that node with its data folder/);
        return true;
      });
    }
    assert.equal(await cluster.settled(client.get("ledger", kept).add(1)), 2);
    await cluster.settled(client.close());
    await cluster.end();
  });
}

test("the orderly leave of one of two nodes leaves the other with its majority", async () => {
  for (const [seed, leaving] of ["a", "b", "a", "b"].entries()) {
    const cluster = new VirtualCluster(seed);
    await cluster.form(["a", "b"]);
    await cluster.settled(cluster.node("a").get<typeof ledger>("ledger", "k").add(1));
    await cluster.settled(cluster.node(leaving).leave());
    await cluster.sleep(10_000);
    assert.deepEqual(cluster.lines("warn"), []);
    await cluster.end();
  }
});

test("an aborted signal ends a node that still waits for others, and one that runs", async () => {
  const options = { functions, listen: { port: 0 }, logger: "silent" } as const;
  const waiting = startNode({ ...options, minNodes: 2, signal: AbortSignal.timeout(50) });
  await assert.rejects(waiting, { code: "cancelled" });
  const ending = new AbortController();
  const node = await startNode({ ...options, signal: ending.signal });
  ending.abort();
  await node.stopped;
  assert.equal(node.failure, undefined);
});
