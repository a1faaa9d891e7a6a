/** The timers of a key fire in the order of their times, unless one keeps failing in its own code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const door = defineFunction({
  deadlineMs: 1_000,
  state: { positions: crdt.register("") },
  handlers: {
    plan(ctx, positions: readonly string[]) {
      for (const [at, position] of positions.entries())
        ctx.schedule("set", { inMs: 300 + 500 * at }, position);
    },
    async set(ctx, position: string) {
      if (position === "jammed") await ctx.sleep(60_000);
      ctx.state.positions.set(`${ctx.state.positions.value} ${position}`.trim());
    },
  },
  queries: { positions: (ctx) => ctx.state.positions.value },
});
const functions = { door };

test("timers that come due in a split fire in their order", async () => {
  const cluster = await createTestCluster({ functions, partitions: 8 });
  const doors = Array.from({ length: 12 }, (_, n) => cluster.client.get("door", `${n}`));
  await Promise.all(doors.map((one) => one.plan(["open", "shut", "locked"])));
  cluster.split(...cluster.nodes.map(({ id }) => [id]));
  await cluster.advance(3_000);
  cluster.heal();
  await cluster.advance(30_000);
  const positions = await Promise.all(doors.map((one) => one.positions()));
  assert.deepEqual(new Set(positions), new Set(["open shut locked"]));
});

test("a timer whose handler misses its deadline holds up the next, but not for long", async () => {
  const cluster = await createTestCluster({ functions, nodes: 1, partitions: 1 });
  const front = cluster.client.get("door", "front");
  await front.plan(["jammed", "locked"]);
  await cluster.advance(4_000);
  assert.equal(await front.positions(), "");
  await cluster.advance(10_000);
  assert.equal(await front.positions(), "locked");
});
