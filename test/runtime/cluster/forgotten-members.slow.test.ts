/** What a node remembers of others that died, and until when. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { functions } from "../../node/support/functions.ts";

const dayMs = 24 * 60 * 60_000;
const minuteMs = 60_000;

test("the dead are forgotten after a day, but for owners that a copy still names", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  for (const id of ["n1", "n2", "n3"]) cluster.start(id, { join: id === "n1" ? [] : ["n1"] });
  await cluster.time.sleep(minuteMs);
  const { cluster: membership, peers } = cluster.life("n1").node!.parts;
  cluster.crash("n3");
  // Two of three are a majority and dismiss it; one of two is none, and dismisses nobody.
  await cluster.time.sleep(minuteMs);
  cluster.crash("n2");
  await cluster.time.sleep(dayMs - 3 * minuteMs);
  assert.equal(membership.members.size, 3);
  assert.equal(peers.count, 2);
  await cluster.time.sleep(5 * minuteMs);
  assert.deepEqual([...membership.members.keys()], ["n1"]);
  assert.equal(peers.count, 1);
  assert.equal(peers.holdsDead("n2"), true);
});
