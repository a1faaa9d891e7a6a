/** What `counters.takeovers` counts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { partitionEvents } from "../../src/node/wiring/partition-events.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";

const functions = { idle: defineFunction({ state: { n: crdt.counter() }, handlers: {} }) };

test("a handover that is given up is no takeover: a term counts once", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 1 });
  const life = cluster.start("a", { join: [] });
  await cluster.time.sleep(1_000);
  const { parts } = life.node!;
  const countAfter = (serving: "primary" | undefined, number: number): number => {
    const term = { number, process: parts.self };
    partitionEvents(parts).roleChanged(0, {
      type: "role-changed",
      role: "primary",
      serving,
      term,
      primary: parts.self,
    });
    return life.node!.status().counters.takeovers;
  };
  assert.equal(countAfter("primary", 2), 1);
  assert.equal(countAfter(undefined, 2), 1);
  assert.equal(countAfter("primary", 2), 1);
  assert.equal(countAfter("primary", 4), 2);
});
