/** Which failed tasks make `doctor` call a cluster unhealthy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, internal } from "latticework";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const order = defineFunction({
  state: {},
  tasks: {
    refuse: (task) => task.step("charge", () => task.fail("failed_precondition", "declined")),
    throws: (task) => task.step("charge", () => assert.fail("declined"), { attempts: 1 }),
  },
  handlers: {
    place(ctx, onEnd?: string) {
      ctx.start("refuse", null, { onEnd });
      ctx.start("throws", null, { onEnd });
    },
    expire: (ctx) => ctx.expireIn(3_000),
    ended: internal(() => undefined),
    broken: internal(() => assert.fail("broken")),
  },
});

test("a failed task is a warning if its onEnd has handled it, and otherwise a problem, even once its key has expired", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { functions: { order }, partitionCount: 16 });
  const node = cluster.node("a");
  const findingsAfter = async (onEnd?: string) => {
    await cluster.settled(node.get<typeof order>("order", "1").place(onEnd));
    await cluster.sleep(10_000);
    const { findings } = await cluster.settled(doctorOf(node, anybody));
    return findings
      .filter(({ what }) => what.includes("failed task"))
      .map(({ what, isGood }) => [parseInt(what), isGood ? "warned" : "unhealthy"].join(" "));
  };
  assert.deepEqual(await findingsAfter("ended"), ["2 warned"]);
  assert.deepEqual(await findingsAfter("broken"), ["2 unhealthy", "2 warned"]);
  assert.deepEqual(await findingsAfter(), ["4 unhealthy", "2 warned"]);

  await cluster.settled(node.get<typeof order>("order", "1").expire());
  await cluster.sleep(3_100);
  assert.match(JSON.stringify(await cluster.settled(doctorOf(node, anybody))), /4 failed tasks/);
});
