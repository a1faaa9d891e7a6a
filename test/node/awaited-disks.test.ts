/** What a node says when it is started again without the others. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { silentLogger } from "../../src/platform/silent-logger.ts";
import { defineFunction } from "../../src/entry/main.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";

const functions = { note: defineFunction({ state: {}, handlers: { touch: () => 1 } }) };

/** Stops a cluster of two nodes, starts these again, and returns their warnings about disks. */
async function warningsAfterRestartOf(...ids: string[]): Promise<string[]> {
  const said: string[] = [];
  const warn = (message: string) => void said.push(message);
  const logger = () => ({ ...silentLogger, warn });
  const cluster = await SimulatedCluster.create({ functions, seed: 1, hasDisks: true, logger });
  cluster.start("a", { join: [] });
  cluster.start("b", { join: ["a"] });
  await cluster.time.sleep(10_000);
  for (const id of ["a", "b"]) cluster.powerOff(id);
  for (const id of ids) {
    cluster.start(id, { join: [] });
    await cluster.time.sleep(2_000);
  }
  await cluster.time.sleep(30_000);
  return said.filter((message) => message.includes("disk of"));
}

test("a node that comes back alone says once whose disk it awaits, and what to do", async () => {
  const said = await warningsAfterRestartOf("a");
  assert.equal(said.length, 1);
  assert.match(said[0]!, /waiting for the disk of b.*restart b.*forget b --node .*--in-memory/);
});

test("nodes that come back within seconds say nothing of each other's disks", async () => {
  assert.deepEqual(await warningsAfterRestartOf("a", "b"), []);
});
