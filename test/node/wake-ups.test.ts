/** How often timers wake a node that has nothing to do. Each wake-up costs a small machine processor time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../src/definition/define-function.ts";
import { crdt } from "../../src/definition/kinds.ts";
import { Stage } from "../features/quarantine/stage.ts";

/** Gossip, anti-entropy and the checks of `second-passed` each wake a node about once a second. */
const wakeUpsMax = 230;

const order = defineFunction({
  state: { status: crdt.register("") },
  index: { status: (state) => state.status.value },
  tasks: { charge: (task) => task.step("pay", () => Promise.resolve(1)) },
  handlers: {
    place(ctx): void {
      ctx.state.status.set("placed");
      ctx.start("charge");
    },
  },
});

test("few timers wake a node in an idle minute, also after a task and a suspicion", async (t) => {
  const { cluster } = await Stage.form(["a", "b", "c"], { functions: { order } });
  await cluster.settled(cluster.node("a").get<typeof order>("order", "one").place());
  const { platform } = cluster.nodes.get("c")!;
  const { members } = cluster.node("a").parts.cluster;
  platform.pause();
  await cluster.until("c is suspected", () => members.get("c")!.status === "suspect");
  platform.resume();
  await cluster.sleep(120_000);

  const spies = [...cluster.nodes.values()].map((one) => t.mock.method(one.platform, "dispatch"));
  await cluster.sleep(60_000);
  const counts = spies.map(
    ({ mock }) => mock.calls.filter(({ arguments: [event] }) => !event.isInput).length,
  );
  assert.ok(Math.min(...counts) >= 60, "gossip goes on");
  assert.ok(Math.max(...counts) <= wakeUpsMax, `timers woke the nodes ${counts.join(", ")} times`);
  await cluster.end();
});
