/** Random transactions that use every feature mean the same as they do one after another. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { variants } from "../../../support/is-thorough.ts";
import { World } from "./world.ts";

const seeds = Array.from({ length: 24 }, (_, at) => at + 1);

for (const nodeCount of [1, 3]) {
  for (const seed of variants(seeds, 2)) {
    test(`random programs match a sequential model on ${nodeCount} node(s), seed ${seed}`, async () => {
      const world = await World.open({ seed, nodeCount });
      await world.crash();
      if (nodeCount > 1) await world.breakLink();
      await world.restore();
      await world.rewind();
      assert.deepEqual(world.faults.slice(0, 5), []);
      assert.ok(world.committedCount > 20, `only ${world.committedCount} programs have committed`);
    });
  }
}
