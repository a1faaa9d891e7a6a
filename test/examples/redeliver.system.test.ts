import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "../../examples/redeliver/functions.ts";
import { runExample } from "./run-example.ts";

test("what a closed shop refused is sold once it is open, and what was discarded is not", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 7 });
  const { client } = cluster;
  await client.get("cart", "alice").order(2);
  await client.get("cart", "bob").order(5);
  await cluster.settled();
  await client.get("shop", "main").unlock();
  const node = cluster.node("node-2");
  for (const { sender, id } of cluster.nodes.flatMap((one) => one.failedSends())) {
    await (sender === "cart/bob" ? node.discardFailed(sender, id) : node.redeliver(sender, id));
    await assert.rejects(node.redeliver(sender, id), { code: "not_found" });
  }
  await cluster.settled();
  assert.equal(await client.get("shop", "main").sold(), 2);
});

test("the program of the refused calls tells what was sold before and after", async () => {
  const output = await runExample("redeliver");
  assert.match(output, /^sold while the shop is closed: 0$/m);
  assert.match(output, /^ {2}cart\/alice sent shop\/main sell\(2\): failed_precondition$/m);
  assert.match(output, /^sold after it opened: 3$/m);
});
