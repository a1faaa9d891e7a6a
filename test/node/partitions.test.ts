/** The number of partitions: an option of a new cluster, and a fact of its data folders. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { VirtualCluster } from "./support/virtual-cluster.ts";

const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    add(ctx) {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
  },
});
const options = { functions: { counter }, listen: { port: 0 }, logger: "silent" } as const;

test("a data folder keeps its number of partitions, and refuses another", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "partitions-"));
  t.after(() => rm(dataDir, { recursive: true }));
  for (const [count, partitions] of [16, undefined, 16].entries()) {
    await using node = await startNode({ ...options, dataDir, partitions });
    const handle = node.get("counter", "a").with({ acks: "durable", timeoutMs: patienceMs });
    assert.equal(await handle.add(), count + 1);
    assert.equal(node.status().partitionCount, 16);
  }
  await assert.rejects(startNode({ ...options, dataDir, partitions: 32 }), {
    code: "failed_precondition",
    message: /16 partitions, not 32: leave out partitions/,
  });
});

test("nodes without a number take that of the cluster that they join, and keep it", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "partitions-"));
  t.after(() => rm(dataDir, { recursive: true }));
  await using first = await startNode({ ...options, partitions: 16 });
  await first.get("counter", "a").add();
  const joining = { ...options, join: [first.address] };
  const nodes = await Promise.all([startNode(joining), startNode({ ...joining, dataDir })]);
  for (const [count, node] of nodes.entries()) {
    assert.equal(node.status().partitionCount, 16);
    assert.equal(await node.get("counter", "a").with({ timeoutMs: patienceMs }).add(), count + 2);
  }
  for (const node of nodes) await node.leave();
  await assert.rejects(startNode({ ...joining, dataDir, partitions: 256 }), /16 partitions, not/);
});

test("a member that has lost its folder, and has created a cluster, returns to its own number", async (t) => {
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  await cluster.form(["a", "b", "c"], { partitionCount: 16 });
  cluster.crash("a");
  for (const other of ["b", "c"]) cluster.network.cut("a", other);
  const { node } = await cluster.begin("a", { partitionCount: 4, takesOtherCount: true });
  await cluster.until("it has a cluster", () => node.isReady, 60_000);
  for (const other of ["b", "c"]) cluster.network.heal("a", other);
  await cluster.until("it is back", () => node.isReady && cluster.isWhole, 120_000);
  assert.equal(node.status().partitionCount, 16);
});

test("a node with another number is told both, and which option to change", async () => {
  await using first = await startNode({ ...options, partitions: 16 });
  await assert.rejects(startNode({ ...options, join: [first.address], partitions: 8 }), {
    code: "incompatible",
    message: /partitions is 8 here and 16 in the cluster/,
  });
});

test("a node that its cluster has refused can correct its options, and keep its folder", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "partitions-"));
  t.after(() => rm(dataDir, { recursive: true }));
  await using first = await startNode({ ...options, partitions: 1 });
  const joining = { ...options, dataDir, join: [first.address] };
  await assert.rejects(startNode({ ...joining, partitions: 2 }), { code: "incompatible" });
  await assert.rejects(startNode({ ...joining, partitions: 1, cluster: "other" }), {
    code: "incompatible",
  });
  await (await startNode({ ...joining, partitions: 1 })).leave();
  await using again = await startNode(joining);
  assert.equal(again.status().partitionCount, 1);
});

test("the number is a power of two", async () => {
  await assert.rejects(startNode({ ...options, partitions: 100 }), {
    code: "invalid_argument",
    message: /partitions must be a power of two from 1 to 4096/,
  });
});
