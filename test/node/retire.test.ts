/** Leaving for good, with real nodes and data folders. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode, type Node } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";

const counter = defineFunction({
  acks: "durable",
  state: { count: crdt.counter() },
  handlers: {
    add(ctx) {
      ctx.state.count.add(1);
      return ctx.state.count.value;
    },
  },
});
const functions = { counter };
const keys = Array.from({ length: 32 }, (_, at) => `key-${at}`);

test("four nodes retire down to one, whose folder alone has everything", async (t) => {
  const folder = await mkdtemp(path.join(tmpdir(), "retire-"));
  const nodes: Node<typeof functions>[] = [];
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.leave()));
    await rm(folder, { recursive: true });
  });
  const start = async (nodeId: string): Promise<void> => {
    const join = nodes.map(({ address }) => address);
    const options = { functions, listen: { port: 0 }, logger: "silent", partitions: 16 } as const;
    nodes.push(await startNode({ ...options, nodeId, join, dataDir: path.join(folder, nodeId) }));
  };
  const settle = (): Promise<void> =>
    until("all copies are made", patienceMs, async () => {
      const { isSettled, memberCount } = await nodes[0]!.demand();
      return isSettled && memberCount === nodes.length;
    });
  let count = 0;
  const addToAll = async (): Promise<void> => {
    const add = (key: string) =>
      nodes[0]!.get("counter", key).with({ timeoutMs: patienceMs }).add();
    assert.deepEqual(new Set(await Promise.all(keys.map(add))), new Set([++count]));
  };
  for (const nodeId of ["a", "b", "c", "d"]) await start(nodeId);
  await settle();
  while (nodes.length > 1) {
    const last = nodes.pop()!;
    const [isRetired] = await Promise.all([last.retire(), addToAll()]);
    assert.deepEqual([isRetired, last.failure], [true, undefined]);
    await settle();
    await rm(path.join(folder, last.id), { recursive: true });
  }
  await assert.rejects(nodes[0]!.retire(), { code: "failed_precondition" });
  await nodes.pop()!.leave();
  await start("a");
  await addToAll();
});
