/** A provider's retries hours later and through a crash, on the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, defineWebhook, internal } from "../../src/entry/main.ts";
import { Gateway } from "../../src/gateway/gateway.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";

const minuteMs = 60_000;

test("an event is remembered for idempotencyKeyMs, but a failure in a failover is not", async () => {
  const faults = { onRun: (): void => undefined };
  const account = defineFunction({
    state: { count: crdt.counter() },
    handlers: {
      credit: internal((ctx) => {
        faults.onRun();
        ctx.state.count.add(1);
        return ctx.state.count.value;
      }),
    },
  });
  const payments = defineWebhook({
    verify: () => true,
    calls: [{ function: account, handlers: ["credit"] }],
    idempotencyKeyMs: 90 * minuteMs,
    async handle(ctx, { text }) {
      const count = await ctx.get(account, "ann").with({ idempotencyKey: text }).credit();
      return new Response(null, { headers: { count: String(count) } });
    },
  });
  const functions = { account, payments };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 2 });
  const { time } = cluster;
  const ids = ["a", "b", "c"];
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(minuteMs);
  const primary = ids.find((id) => {
    const { addresses, partitions } = cluster.life(id).node!.parts;
    return partitions.isPrimary(addresses.of("account", "ann").partition);
  })!;
  const entrance = cluster.life(ids.find((id) => id !== primary)!);
  const gateway = new Gateway(entrance.node!.parts.foundation.platform);
  gateway.open(entrance.node!);
  const deliver = async (id: string): Promise<string | number> => {
    const readBody = () => Promise.resolve(Buffer.from(id));
    const request = {
      method: "POST",
      target: "/webhooks/payments",
      originalTarget: "/webhooks/payments",
      headers: {},
      readBody,
    };
    const answer = gateway.router.answer({ ...request, remoteAddress: "" });
    const { status, headers } = await time.settled(answer);
    return headers["count"] ?? status;
  };

  assert.equal(await deliver("first"), "1");
  // The primary dies in the first attempt, and the second one meets a bug.
  faults.onRun = () => {
    faults.onRun = () => assert.fail("a bug");
    cluster.crash(primary);
  };
  assert.equal(await deliver("second"), 500);
  faults.onRun = () => undefined;
  assert.equal(await deliver("second"), 500);

  await time.sleep(minuteMs);
  assert.deepEqual([await deliver("first"), await deliver("second")], ["1", "2"]);
  await time.sleep(74 * minuteMs);
  assert.deepEqual([await deliver("first"), await deliver("second")], ["1", "2"]);
  await time.sleep(30 * minuteMs);
  assert.deepEqual([await deliver("first"), await deliver("second")], ["3", "4"]);
});
