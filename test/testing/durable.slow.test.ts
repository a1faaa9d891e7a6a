/** Durable calls in a test cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type Acks, type Functions } from "latticework";
import { createTestCluster, type TestCluster } from "latticework/testing";

function functionsWith(acks?: Acks) {
  const account = defineFunction({
    acks,
    state: { balance: crdt.counter() },
    handlers: { deposit: (ctx, amount: number) => ctx.state.balance.add(amount) },
    queries: { balance: (ctx) => ctx.state.balance.value },
  });
  return { account };
}

async function crashAll<F extends Functions>(cluster: TestCluster<F>, functions?: Functions) {
  const ids = cluster.nodes.map(({ id }) => id);
  for (const id of ids) cluster.crash(id);
  for (const id of ids.toReversed()) await cluster.restart(id, { functions });
}

for (const [who, options, acks] of [
  ["its function", { functions: functionsWith("durable") }, undefined],
  ["the cluster", { functions: functionsWith(), acks: "durable" }, undefined],
  ["its caller", { functions: functionsWith(), dataDir: true }, "durable"],
] as const) {
  for (const nodes of [1, 2, 3, 5]) {
    test(`a call that ${who} makes durable survives crashes of all ${nodes} nodes`, async () => {
      await using cluster = await createTestCluster({ ...options, nodes, seed: nodes });
      const ann = cluster.client.get("account", "ann").with({ acks });
      for (const balance of [5, 10]) {
        await ann.deposit(5);
        await crashAll(cluster);
        assert.equal(await ann.balance(), balance);
      }
    });
  }
}

test("nodes get disks when they restart with a function that has become durable", async () => {
  await using cluster = await createTestCluster({ functions: functionsWith() });
  const ann = cluster.client.get("account", "ann");
  await ann.deposit(1);
  const functions = functionsWith("durable");
  for (const { id } of cluster.nodes) {
    await cluster.leave(id);
    await cluster.restart(id, { functions });
    await cluster.settled();
  }
  await ann.deposit(2);
  await crashAll(cluster, functions);
  assert.equal(await ann.balance(), 3);
});

test("without anything durable, nodes have no disks, and a crash of all loses the data", async () => {
  await using cluster = await createTestCluster({ functions: functionsWith() });
  await cluster.client.get("account", "ann").deposit(5);
  await crashAll(cluster);
  assert.equal(await cluster.node("node-1").get("account", "ann").balance(), 0);
});

test("a durable call is refused if dataDir is false", async () => {
  const functions = functionsWith("durable");
  await using cluster = await createTestCluster({ functions, dataDir: false });
  await assert.rejects(cluster.client.get("account", "ann").deposit(5), /dataDir/);
});
