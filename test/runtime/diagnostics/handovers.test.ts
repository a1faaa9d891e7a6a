/** The log says that partitions changed hands only if they did. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Handovers } from "../../../src/runtime/diagnostics/handovers.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

test("a primary that begins to serve without a majority logs no change of hands", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"]);
  await cluster.sleep(1_000);
  const client = await cluster.client("app", ["a"], { direct: false });
  const ledger = client.get("ledger", cluster.keyLedBy("a"));
  cluster.log.length = 0;
  for (const host of ["b", "c"]) cluster.crash(host);
  await cluster.settled(ledger.with({ timeoutMs: 30_000 }).add(1));
  await cluster.sleep(1_000);
  const messages = cluster.log.map(({ message }) => message);
  assert.ok(messages.includes("serves without a majority of the owners"));
  assert.ok(!messages.includes("partitions changed hands"));
  await cluster.end();
});

test("after degraded service, only the partitions with another primary than before are counted", () => {
  const handovers = new Handovers();
  const [kept, lost, won] = [1, 2, 3] as const;
  for (const partition of [kept, lost]) {
    handovers.ended(partition);
    handovers.degradedBegan(partition);
  }
  handovers.degradedBegan(won);
  assert.deepEqual(handovers.takeCounts(), { taken: 0, given: 0 });
  for (const partition of [kept, lost, won]) handovers.degradedEnded(partition);
  for (const partition of [kept, won]) handovers.began(partition, 2);
  assert.deepEqual(handovers.takeCounts(), { taken: 1, given: 1 });
});
