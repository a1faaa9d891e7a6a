/** Controls of L5 and M4: clusters that are known to cope with a fault, and clusters that cannot. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { HalfFault } from "../faults/half-faults.ts";
import { Violations } from "./invariants.ts";
import { probedFunctions, ServiceWatch } from "./service-watch.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const nodes = ["n1", "n2", "n3"];

/** Names the invariants that fail in the half minute after `harm`. */
async function brokenAfter(
  demands: Pick<HalfFault, "servedAfterMs" | "isSlowLink">,
  harm: (cluster: SimulatedCluster) => void,
): Promise<string[]> {
  const options = { functions: probedFunctions, seed: 1, partitionCount: 4, hasDisks: true };
  const cluster = await SimulatedCluster.create({ ...options, acks: "durable" });
  for (const id of nodes) cluster.start(id, { join: id === "n1" ? [] : ["n1"] });
  await cluster.time.sleep(40_000);
  const client = await cluster.time.settled(cluster.connect<unknown>(nodes));
  const violations = new Violations();
  new ServiceWatch(cluster, client, violations).watch({ what: "harm", isOver: false, ...demands });
  harm(cluster);
  await cluster.time.sleep(30_000);
  return [...new Set(violations.found.map(({ invariant }) => invariant))];
}

test("keys count as served while one disk of three hangs, but not while two do", async () => {
  const demands = { servedAfterMs: 5_000, isSlowLink: false };
  const hang = (count: number) => (cluster: SimulatedCluster) => {
    for (const id of nodes.slice(0, count)) cluster.disks.get(id)!.hang();
  };
  assert.deepEqual(await brokenAfter(demands, hang(1)), []);
  assert.deepEqual(await brokenAfter(demands, hang(2)), ["L5"]);
});

test("a takeover is noticed while a link is said to be merely slow", async () => {
  const demands = { servedAfterMs: Infinity, isSlowLink: true };
  assert.deepEqual(await brokenAfter(demands, () => {}), []);
  const broken = await brokenAfter(demands, (cluster) => {
    const primary = cluster.running()[0]!.parts.routes.primaryOf(0);
    cluster.network.split(
      [primary],
      nodes.filter((id) => id !== primary),
    );
  });
  assert.deepEqual(broken, ["M4"]);
});
