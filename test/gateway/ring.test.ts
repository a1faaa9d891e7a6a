/** Which partitions the ring shows as moved. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { ringOf } from "../../src/gateway/views/ring.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const cart = defineFunction({ state: { items: crdt.counter() }, handlers: {} });
const settings = { functions: { cart }, partitionCount: 32 };

test("the ring marks what the latest join has moved", async () => {
  const cluster = new VirtualCluster();
  const marks = async () => {
    await cluster.sleep(30_000);
    const { arcs } = await cluster.settled(ringOf(cluster.node("a")));
    return arcs.map(({ partitions }) => [...new Set(partitions.map(({ hasMoved }) => hasMoved))]);
  };
  await cluster.form(["a", "b"], settings);
  assert.deepEqual(await marks(), [[false], [true]]);
  await cluster.start("c", settings);
  const [, ofB, ofC] = await marks();
  assert.ok(ofB!.includes(false));
  assert.deepEqual(ofC, [true]);
});
