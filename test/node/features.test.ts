/** A node knows its features only by their hooks: any can be removed, and a new one needs no other edit. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { backupFeature } from "../../src/features/backup/feature.ts";
import { bucketFeature } from "../../src/features/bucket/feature.ts";
import { documentsFeature } from "../../src/features/documents/feature.ts";
import { expiryFeature } from "../../src/features/expiry/feature.ts";
import { rowsFeature } from "../../src/features/rows/feature.ts";
import { searchFeature } from "../../src/features/search/feature.ts";
import { timersFeature } from "../../src/features/timers/feature.ts";
import { MetricsPage } from "../../src/gateway/metrics.ts";
import { doctorOf } from "../../src/gateway/views/doctor.ts";
import { allFeatures } from "../../src/node/features.ts";
import { IdleShutdown } from "../../src/node/idle-shutdown.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import type { Feature } from "../../src/runtime/feature.ts";
import { whyBusy } from "../../src/testing/why-busy.ts";
import { Visits } from "../../src/transport/node/visits.ts";
import { VirtualCluster } from "./support/virtual-cluster.ts";

const total = defineFunction({
  state: { sum: crdt.counter() },
  handlers: { add: ({ state }, amount: number) => state.sum.add(amount) },
  queries: { sum: ({ state }) => state.sum.value },
});
const till = defineFunction({
  state: { sum: crdt.counter() },
  handlers: {
    add(ctx, amount: number): number {
      ctx.state.sum.add(amount);
      ctx.send(total, "all").add(amount);
      return ctx.state.sum.value;
    },
  },
  queries: { has: (ctx, member: string): boolean => member in ctx },
});

const cases: { name: string; without: readonly Feature[]; gone: string }[] = [
  {
    name: "timers",
    without: [timersFeature, expiryFeature, backupFeature, bucketFeature],
    gone: "schedule",
  },
  { name: "search", without: [searchFeature, rowsFeature], gone: "(search)" },
  { name: "documents", without: [documentsFeature], gone: "(document)" },
  { name: "any feature", without: allFeatures, gone: "emit" },
];

for (const { name, without, gone } of cases) {
  test(`nodes without ${name} serve calls and sends, also after a crash`, async () => {
    const cluster = new VirtualCluster(1);
    cluster.features = allFeatures.filter((feature) => !without.includes(feature));
    await cluster.form(["a", "b", "c"], { functions: { till, total } });
    const node = cluster.node("a");
    const tills = ["1", "2", "3", "4", "5", "6"].map((key) => node.get<typeof till>("till", key));
    const addToAll = () => cluster.settled(Promise.all(tills.map((one) => one.add(1))));
    assert.deepEqual(await addToAll(), [1, 1, 1, 1, 1, 1]);
    cluster.crash("c");
    assert.deepEqual(await addToAll(), [2, 2, 2, 2, 2, 2]);
    await cluster.sleep(15_000);
    assert.equal(await cluster.settled(node.get<typeof total>("total", "all").sum()), 12);
    assert.equal(node.status().counters.defects, 0);
    assert.equal(await cluster.settled(tills[0]!.has(gone)), false);
    assert.equal(node.parts.hooks.operations.get(gone), undefined);
    await cluster.end();
  });
}

test("a feature that lacks one which it uses says so when the node starts", async () => {
  const cluster = new VirtualCluster(1);
  cluster.features = [expiryFeature];
  await assert.rejects(cluster.begin("a"), /timersFeature must come before/);
});

/** The features that cannot start without a given one. */
const dependents: Readonly<Record<string, readonly string[]>> = {
  migrationFeature: ["watchFeature", "searchFeature", "rowsFeature"],
  watchFeature: ["searchFeature", "rowsFeature"],
  searchFeature: ["rowsFeature"],
  openChangesFeature: ["watchFeature", "searchFeature", "rowsFeature", "transactionsFeature"],
  timersFeature: ["expiryFeature", "backupFeature", "bucketFeature"],
  backupFeature: ["bucketFeature"],
  eventsFeature: ["tasksFeature", "transactionsFeature", "connectorsFeature"],
};

/** Starts one node with these features, and makes a call that sends another. */
async function nodeWith(features: readonly Feature[]) {
  const cluster = new VirtualCluster(1);
  cluster.features = features;
  await cluster.form(["a"], { functions: { till, total }, partitionCount: 16 });
  const node = cluster.node("a");
  await cluster.settled(node.get<typeof till>("till", "1").add(1));
  return {
    cluster,
    node,
    settle: () => cluster.until("the node settles", () => whyBusy([node]) === undefined),
    firstFinding: async () => (await cluster.settled(doctorOf(node, anybody))).findings[0]!,
    metrics: async (): Promise<string> => {
      // The page loads a library in real time, and asks the nodes in virtual time.
      const answer = new MetricsPage().answer(node);
      while (!(await Promise.race([answer, setImmediate(false)]))) await cluster.sleep(10);
      return (await answer).body as string;
    },
  };
}

for (const { name } of allFeatures) {
  test(`a node without ${name} settles, and has status, stats, metrics and a doctor`, async () => {
    const removed = [name, ...(dependents[name] ?? [])];
    const { cluster, node, settle, firstFinding, metrics } = await nodeWith(
      allFeatures.filter((feature) => !removed.includes(feature.name)),
    );
    await settle();
    const { ready, timers, watches, quarantinedCalls, counters } = node.status();
    assert.deepEqual(
      [ready, timers, watches, quarantinedCalls, counters.evicted],
      [true, 0, 0, 0, 0],
    );
    assert.equal(node.stats({ function: "total" }).functions[0]!.calls, 1);
    const page = await metrics();
    assert.match(page, /^latticework_ready 1$/m);
    assert.equal(page.includes("latticework_timers 0"), name !== "timersFeature");
    assert.ok((await firstFinding()).isGood);
    await cluster.end();
  });
}

test("a new feature is shown to operators, and its work delays settling and sleep", async () => {
  let isJammed = true;
  const printerFeature: Feature = () => ({
    pendingWork: () => (isJammed ? "has pages to print" : undefined),
    status: () => ({ printer: isJammed ? { problem: "the paper is jammed" } : {} }),
    counters: () => ({ printed: 7 }),
    stats: (names) => names.map((name) => ({ tray: name })),
    metrics: () => [{ name: "printed_total", help: "pages", value: new Map([["till", 7]]) }],
  });
  const { cluster, node, settle, firstFinding, metrics } = await nodeWith([
    ...allFeatures,
    printerFeature,
  ]);
  const afterMs = 1_000;
  new IdleShutdown(node, { afterMs }, { visits: new Visits(afterMs), callCount: 0 }).start();
  await cluster.sleep(20 * afterMs);
  assert.equal(node.status().leaving, false);
  assert.match(whyBusy([node]) ?? "", /has pages to print/);
  assert.deepEqual(await firstFinding(), {
    isGood: false,
    what: "on a, the paper is jammed",
    advice: "check its log",
  });
  assert.equal(Reflect.get(node.status().counters, "printed"), 7);
  assert.equal(Reflect.get(node.stats().functions[1]!, "tray"), "total");
  assert.match(await metrics(), /^latticework_printed_total\{function="till"\} 7$/m);

  isJammed = false;
  await settle();
  assert.ok((await firstFinding()).isGood);
  await cluster.until("the node sleeps", () => node.isStopped);
  await cluster.end();
});
