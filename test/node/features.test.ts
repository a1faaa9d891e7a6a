/** The runtime needs no feature: a node without some, or without all, serves plain calls. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { backupFeature } from "../../src/features/backup/feature.ts";
import { documentsFeature } from "../../src/features/documents/feature.ts";
import { expiryFeature } from "../../src/features/expiry/feature.ts";
import { searchFeature } from "../../src/features/search/feature.ts";
import { timersFeature } from "../../src/features/timers/feature.ts";
import { allFeatures } from "../../src/node/features.ts";
import type { Feature } from "../../src/runtime/feature.ts";
import { VirtualCluster } from "./support/virtual-cluster.ts";

const total = defineFunction({
  state: { sum: crdt.counter() },
  handlers: { add: ({ state }, amount: number) => state.sum.add(amount) },
  queries: { sum: ({ state }) => state.sum.value },
});
const till = defineFunction({
  state: { sum: crdt.counter() },
  handlers: {
    add(ctx, amount: number): number {
      ctx.state.sum.add(amount);
      ctx.send(total, "all").add(amount);
      return ctx.state.sum.value;
    },
  },
  queries: { has: (ctx, member: string): boolean => member in ctx },
});

const cases: { name: string; without: readonly Feature[]; gone: string }[] = [
  { name: "timers", without: [timersFeature, expiryFeature, backupFeature], gone: "schedule" },
  { name: "search", without: [searchFeature], gone: "(search)" },
  { name: "documents", without: [documentsFeature], gone: "(document)" },
  { name: "any feature", without: allFeatures, gone: "emit" },
];

for (const { name, without, gone } of cases) {
  test(`nodes without ${name} serve calls and sends, also after a crash`, async () => {
    const cluster = new VirtualCluster(1);
    cluster.features = allFeatures.filter((feature) => !without.includes(feature));
    await cluster.form(["a", "b", "c"], { functions: { till, total } });
    const node = cluster.node("a");
    const tills = ["1", "2", "3", "4", "5", "6"].map((key) => node.get<typeof till>("till", key));
    const addToAll = () => cluster.settled(Promise.all(tills.map((one) => one.add(1))));
    assert.deepEqual(await addToAll(), [1, 1, 1, 1, 1, 1]);
    cluster.crash("c");
    assert.deepEqual(await addToAll(), [2, 2, 2, 2, 2, 2]);
    await cluster.sleep(15_000);
    assert.equal(await cluster.settled(node.get<typeof total>("total", "all").sum()), 12);
    assert.equal(node.status().counters.defects, 0);
    assert.equal(await cluster.settled(tills[0]!.has(gone)), false);
    assert.equal(node.parts.hooks.operations.get(gone), undefined);
    await cluster.end();
  });
}

test("a feature that lacks one which it uses says so when the node starts", async () => {
  const cluster = new VirtualCluster(1);
  cluster.features = [expiryFeature];
  await assert.rejects(cluster.begin("a"), /timersFeature must come before/);
});
