/** The views of failures stay true while nodes come and go. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../src/definition/kinds.ts";
import { defineFunction } from "../../src/definition/define-function.ts";
import { doctorOf } from "../../src/gateway/views/doctor.ts";
import { gatherRefused } from "../../src/gateway/views/refused.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import { reportOf, type Topic } from "../../src/node/reports/reports.ts";
import type { RefusedSendView } from "../../src/views/views.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const shop = defineFunction({
  whenSplit: "serve",
  state: { orders: crdt.counter() },
  handlers: {
    sell: (ctx, _: number) => ctx.fail("failed_precondition", "closed"),
    order(ctx, count: number): void {
      for (let item = 0; item < count; item += 1) ctx.send(shop, "main").sell(item);
    },
    lapse(ctx): void {
      ctx.schedule("order", { inMs: 60_000 }, 1);
      ctx.expireIn(5_000);
    },
  },
});
const settings = { functions: { shop } };
const senderCount = 30;
const sendsEach = 3;
const total = senderCount * sendsEach;

async function refusing(): Promise<VirtualCluster> {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], settings);
  for (let sender = 0; sender < senderCount; sender += 1) {
    await cluster.settled(cluster.node("a").get<typeof shop>("shop", `${sender}`).order(sendsEach));
  }
  await cluster.sleep(2_000);
  return cluster;
}

async function page(cluster: VirtualCluster, after?: string) {
  const wanted = { sender: "", after };
  const { found, ...view } = await cluster.settled(
    gatherRefused(cluster.node("a"), anybody, wanted, 7),
  );
  return { ...view, sends: found.map(({ send }) => send), next: found[6]?.cursor };
}

async function allPages(cluster: VirtualCluster): Promise<readonly RefusedSendView[]> {
  const sends: RefusedSendView[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const view = await page(cluster, after);
    assert.deepEqual([view.count, view.missingPartitions, view.notReported], [total, 0, []]);
    sends.push(...view.sends);
    after = view.next;
  }
  return sends;
}

test("the pages list every refused send once and in order, also after a join and a crash", async () => {
  const cluster = await refusing();
  const sends = await allPages(cluster);
  assert.equal(new Set(sends.map(({ sender, id }) => `${sender} ${id}`)).size, total);
  assert.ok(sends.every(({ at }, index) => at >= (sends[index - 1]?.at ?? 0)));
  assert.deepEqual(
    sends.filter(({ sender }) => sender === "shop/7").map(({ input }) => input),
    ["0", "1", "2"],
  );
  await cluster.form(["d"], settings);
  await cluster.sleep(2_000);
  assert.deepEqual(await allPages(cluster), sends);
  cluster.crash("b");
  await cluster.until(
    "the others have taken over",
    () => cluster.isWhole && cluster.isHome,
    120_000,
  );
  await cluster.sleep(2_000);
  assert.deepEqual(await allPages(cluster), sends);
  await cluster.end();
});

test("a node without a majority says that its list is incomplete", async () => {
  const cluster = await refusing();
  for (const host of ["b", "c"]) cluster.crash(host);
  await cluster.sleep(30_000);
  const { missingPartitions, count } = await page(cluster);
  assert.ok(missingPartitions > 0 && count < total);
  const { findings } = await cluster.settled(doctorOf(cluster.node("a"), anybody));
  assert.match(findings.at(-1)!.what, /not reported/);
  await cluster.end();
});

test("a question of a later version is refused without a defect", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b"], settings);
  const asked = reportOf(cluster.node("a").parts, "b", "weather" as Topic);
  assert.equal(await cluster.settled(asked), undefined);
  await cluster.end();
});

test("a key that has expired shows no timers and no expiry", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a"], settings);
  const node = cluster.node("a");
  const pending = async () => {
    const work = await cluster.settled(reportOf(node.parts, "a", "pendingWork", ["shop/old"]));
    return [work?.timerCount, work?.expireAt !== undefined];
  };
  await cluster.settled(node.get<typeof shop>("shop", "old").lapse());
  assert.deepEqual(await pending(), [1, true]);
  await cluster.sleep(6_000);
  assert.deepEqual(await pending(), [0, false]);
  await cluster.end();
});
