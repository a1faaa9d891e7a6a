/** Messages between nodes that are larger than a frame. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { defineFunction } from "../../src/definition/define-function.ts";
import { limits } from "../../src/model/limits.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { slowTest } from "../support/is-thorough.ts";
import { callMessage, Link } from "./link.ts";

const callOf = (length: number) =>
  callMessage({ input: new Uint8Array(Buffer.alloc(length, "fragments")) });

test("a call larger than a frame arrives whole, and in order", async () => {
  const lengths = fc.integer({ min: -64, max: 8 }).map((by) => limits.nodeFrameBytesMax + by);
  const arrives = fc.property(lengths, (length) => {
    const messages = [callOf(1), callOf(length), callOf(2)];
    assert.deepEqual(new Link().pass(messages), messages);
  });
  await fc.assert(arrives, { numRuns: 8 });
});

test("fragments are neither sent to nor taken from clients", () => {
  const call = callOf(limits.nodeFrameBytesMax);
  const [fragment = assert.fail()] = new Link().frames([call]);
  for (const link of [new Link("from-client"), new Link("greeting")]) {
    assert.throws(() => link.frames([call]), { code: "too_large" });
    assert.notEqual(link.receive(fragment).advice, undefined);
  }
});

slowTest("a node joins although a key is larger than a frame", async () => {
  const sender = defineFunction({
    state: {},
    handlers: {
      send: (ctx): void => ctx.send(sender, "closed").refuse(new Uint8Array(1_000_000)),
      refuse: (ctx, _bytes: Uint8Array) => ctx.fail("failed_precondition", "closed"),
    },
  });
  const cluster = await SimulatedCluster.create({
    functions: { sender },
    seed: 1,
    partitionCount: 1,
    verifyFrames: false,
  });
  const { time } = cluster;
  const life = cluster.start("a", { join: [] });
  await time.sleep(1_000);
  for (let count = 0; count < 18; count++) {
    await time.settled(life.node!.get<typeof sender>("sender", "a").send());
    await time.sleep(100);
  }
  cluster.start("b", { join: ["a"] });
  await time.sleep(60_000);
  const counts = cluster
    .running()
    .map(({ parts }) => parts.partitions.replica(0)?.glance("sender/a")?.outbox.failed.length);
  assert.deepEqual(counts, [18, 18]);
});
