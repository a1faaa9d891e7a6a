/** What is counted, and how it reaches its receiver, on virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import type { ReportedUsageEvent } from "../../../src/entry/node.ts";
import { backlogMax, UsageDelivery } from "../../../src/features/usage/usage-delivery.ts";
import { usageOf } from "../../../src/gateway/views/usage.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const log = defineFunction({
  state: { text: crdt.register("") },
  handlers: { write: ({ state }, text: string) => state.text.set(text) },
});
const shop = defineFunction({
  state: { n: crdt.counter() },
  handlers: {
    async buy(ctx): Promise<void> {
      await ctx.get(log, "asked").write("x");
      ctx.send(log, "sent").write("y");
      ctx.schedule("refuse", { inMs: 10 });
    },
    refuse: (ctx) => ctx.fail("failed_precondition", "no"),
  },
});
const everyMs = 60_000;

async function started(hosts: readonly string[]) {
  const cluster = new VirtualCluster();
  const receiver = { events: [] as ReportedUsageEvent[], isDown: false };
  const receive = (events: readonly ReportedUsageEvent[]): void => {
    if (receiver.isDown) throw new Error("billing is down");
    receiver.events.push(...events);
  };
  cluster.featureOptions = () => ({ usage: { cluster: "c", everyMs, receiver: receive } });
  await cluster.form(hosts, { functions: { shop, log }, partitionCount: 16 });
  const total = (name: string, figure: "calls" | "failures", principal = "ann"): number =>
    receiver.events
      .filter(({ data }) => data.function === name && data.principal === principal)
      .reduce((sum, { data }) => sum + data[figure], 0);
  const ann = () => cluster.node("a").get<typeof shop>("shop", "s", { principal: "ann" });
  return { cluster, receiver, total, ann };
}

test("what a call asks, sends and schedules is billed to its principal, and a retry is not", async () => {
  const { cluster, total, ann } = await started(["a", "b", "c"]);
  for (let attempt = 0; attempt < 3; attempt++) {
    await cluster.settled(ann().with({ idempotencyKey: "order-1" }).buy());
  }
  await cluster.sleep(everyMs + 1_000);
  assert.deepEqual(
    [total("shop", "calls"), total("shop", "failures"), total("log", "calls")],
    [2, 1, 2],
  );
  const principalsFor = async (may: "observe" | "list") => {
    const { rows } = await cluster.settled(
      usageOf(cluster.node("b"), { id: "x", grants: [{ may }] }),
    );
    return [...new Set(rows.map(({ principal }) => principal))].sort();
  };
  assert.deepEqual(await principalsFor("list"), ["", "ann"]);
  assert.deepEqual(await principalsFor("observe"), ["", "(hidden)"]);
  await cluster.end();
});

test("windows follow each other on the minute, and a key's bytes count once, not for each copy", async () => {
  const { cluster, receiver } = await started(["a", "b", "c"]);
  await cluster.settled(cluster.node("a").get<typeof log>("log", "big").write("x".repeat(100_000)));
  await cluster.sleep(3 * everyMs);
  const [, second, third] = receiver.events.map(({ data }) => data);
  assert.equal(receiver.events.length, 3);
  assert.equal(second!.to, third!.from);
  assert.equal(Math.floor(Date.parse(third!.to) / 1_000) % 60, 0);
  assert.equal(Math.round(third!.storedBytes / 1_000), 100);
  await cluster.end();
});

test("events wait for a receiver that is down, and the last window is delivered when the node leaves", async () => {
  const { cluster, receiver, total, ann } = await started(["a"]);
  receiver.isDown = true;
  await cluster.settled(ann().buy());
  await cluster.sleep(3 * everyMs);
  assert.equal(cluster.node("a").status().usage?.problem, "billing is down");
  await cluster.settled(ann().buy());
  receiver.isDown = false;
  await cluster.settled(cluster.node("a").leave());
  assert.equal(total("log", "calls"), 4);
  assert.equal(new Set(receiver.events.map(({ id }) => id)).size, receiver.events.length);
  await cluster.end();
});

test("a receiver that never answers is asked again, and what is given up is counted and logged", async () => {
  const { cluster } = await started(["a"]);
  let askedCount = 0;
  const delivery = new UsageDelivery(cluster.node("a").parts.foundation.platform, () => {
    askedCount += 1;
    return new Promise(() => undefined);
  });
  delivery.add(new Array<ReportedUsageEvent>(backlogMax + 7).fill({} as ReportedUsageEvent));
  await cluster.sleep(40_000);
  assert.deepEqual([askedCount, delivery.lostCount], [2, 7]);
  await cluster.settled(delivery.finish());
  assert.deepEqual(
    cluster.lines("error").map(({ fields }) => fields["count"]),
    [7, backlogMax],
  );
  await cluster.end();
});
