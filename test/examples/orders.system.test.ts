import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "../../examples/orders/functions.ts";
import { runExample } from "./run-example.ts";

test("an order earns its points once, also when its node dies and it is placed again", async () => {
  await using cluster = await createTestCluster({ functions });
  const place = () =>
    cluster.client.get("order", "1").place({ customer: "ann", product: "tea", cents: 450 });
  await place();
  cluster.crash(cluster.primaryOf("order", "1"));
  await assert.rejects(place(), { code: "already_exists" });
  await cluster.settled();
  assert.equal(await cluster.client.get("customer", "ann").points(), 4);
});

test("the program of the orders adds them up, ships the largest first, and charges once", async () => {
  const output = await runExample("orders");
  assert.match(output, /^pot: 1 for 2500 cents\ntea: 2 for 1200 cents\nopen: 2, 3, 1\n/);
  assert.match(output, /open: 1\norder 1 was placed\norder 1 was shipped\nann has 12 points/);
  assert.match(output, /order 2 is paid \(requests: 2, charges: 1\)/);
});
