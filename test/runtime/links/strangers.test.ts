/** A node that does not fit turns away those who come to it, and stops nobody who has a cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { NodeSettings } from "../../../src/node/options.ts";
import type { functions } from "../../node/support/functions.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const strangers: readonly (readonly [string, Partial<NodeSettings>])[] = [
  ["another cluster name", { cluster: "blog" }],
  ["another number of replicas", { replicas: 2 }],
  ["another number of partitions", { partitionCount: 32 }],
];

for (const [what, settings] of strangers) {
  test(`a node with ${what} at the address of a dead member stops nobody`, async () => {
    const cluster = new VirtualCluster(1);
    await cluster.form(["a", "b", "c"]);
    const ledger = cluster.node("a").get<typeof functions.ledger>("ledger", cluster.keyLedBy("c"));
    await cluster.settled(ledger.add(1));
    cluster.crash("c");
    await cluster.begin("c", settings);
    await cluster.sleep(60_000);
    assert.deepEqual(
      [...cluster.nodes.values()].map(({ failed }) => failed),
      [undefined, undefined, undefined],
    );
    assert.equal(await cluster.settled(ledger.add(1)), 2);
    assert.ok(cluster.lines("warn").some(({ fields }) => fields["address"] === "ws://c:7400"));
    await cluster.end();
  });
}

test("a client does not take a stranger at the address of a dead node for its cluster", async () => {
  const cluster = new VirtualCluster(5);
  await cluster.form(["a"]);
  const client = await cluster.client("client", ["a"]);
  const ledger = client.get("ledger", "k").with({ timeoutMs: 20_000 });
  await cluster.settled(ledger.add(1));
  cluster.crash("a");
  const { node } = await cluster.begin("a", { cluster: "blog" });
  await assert.rejects(cluster.settled(ledger.add(1)), /belongs to cluster "blog"/);
  assert.equal(node.status().entities, 0);
  await cluster.settled(client.close());
  await cluster.end();
});

test("a newcomer joins although one of its addresses belongs to a stranger", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.form(["a"]);
  await cluster.begin("blog", { cluster: "blog" });
  cluster.network.cut("a", "b");
  const b = await cluster.begin("b", { join: ["blog", "a"].map((host) => cluster.address(host)) });
  await cluster.sleep(200);
  cluster.network.heal("a", "b");
  await cluster.until("it has joined", () => b.node.status().members.length === 2);
  await cluster.sleep(10_000);
  assert.equal(b.failed, undefined);
  await cluster.end();
});

test("a newcomer that meets only strangers gives up, and creates no cluster", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.begin("blog", { cluster: "blog" });
  const join = ["blog", "nobody"].map((host) => cluster.address(host));
  const a = await cluster.begin("a", { join });
  await cluster.until("it gives up", () => a.failed !== undefined);
  assert.equal(a.failed?.code, "incompatible");
  assert.equal(a.node.parts.bootstrap.exists, false);
  await cluster.end();
});

test("a member that its cluster has forgotten stops and says why; one that leaves has not failed", async () => {
  const cluster = new VirtualCluster(4);
  await cluster.form(["a", "b", "c", "d"]);
  await cluster.settled(cluster.node("d").leave());
  assert.equal(cluster.node("d").failure, undefined);
  for (const host of ["a", "b"]) cluster.network.cut(host, "c");
  await cluster.until("it is dead", () =>
    cluster
      .node("a")
      .status()
      .members.some(({ id, status }) => id === "c" && status === "dead"),
  );
  cluster.node("a").forget("c");
  await cluster.sleep(3_000);
  for (const host of ["a", "b"]) cluster.network.heal(host, "c");
  await cluster.until("it stops", () => cluster.node("c").isStopped, 120_000);
  assert.equal(cluster.node("c").failure?.code, "failed_precondition");
  await cluster.end();
});
