/** What operators are shown of slow calls, and of overloaded and slow nodes. */
import assert from "node:assert/strict";
import { afterEach, beforeEach, test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { slowCallsFeature } from "../../../src/features/slow-calls/feature.ts";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { slowCallsOf } from "../../../src/gateway/views/slow-calls.ts";
import { limits } from "../../../src/model/limits.ts";
import type { Grant } from "../../../src/model/principal.ts";
import { allFeatures } from "../../../src/node/features.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { slowNotes } from "../../../src/views/slow-rows.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const box = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    async wait(ctx, ms: number) {
      if (ms > 0) await ctx.sleep(ms);
      ctx.state.count.add(1);
    },
    exceedLimit(ctx): void {
      for (;;) ctx.afterCommit(() => undefined);
    },
  },
});
const hosts = ["a", "b", "c"];
let cluster: VirtualCluster;

beforeEach(async () => {
  cluster = new VirtualCluster();
  cluster.settings = { functions: { box } };
  await cluster.form(hosts);
});
afterEach(() => cluster.end());

function keyOn(host: string): string {
  const { partitions } = cluster.node(host).parts;
  for (let key = 100; ; key += 1) {
    if (partitions.isPrimary(partitions.partitionOf(`box/${key}`))) return `${key}`;
  }
}

function boxOn(host: string) {
  return cluster.node(host).get<typeof box>("box", keyOn(host));
}

function view(principal = anybody, name = "") {
  return cluster.settled(slowCallsOf(cluster.node("a"), principal, name));
}

/** The doctor's warnings, which must leave the cluster healthy. */
async function warnings(): Promise<string> {
  const { healthy, findings } = await cluster.settled(doctorOf(cluster.node("a"), anybody));
  assert.ok(healthy);
  return findings.flatMap(({ isWarning, what }) => (isWarning ? what : [])).join("\n");
}

async function traffic(msOf: (host: string, round: number) => number): Promise<void> {
  for (let round = 0; round < 24; round += 1) {
    await cluster.settled(Promise.all(hosts.map((host) => boxOn(host).wait(msOf(host, round)))));
    await cluster.sleep(300);
  }
}

test("a key is shown only to those who may list it or operate", async () => {
  await cluster.settled(Promise.all([boxOn("b").wait(90), boxOn("c").wait(50)]));
  const keysFor = async (grant: Grant) =>
    (await view({ id: "ann", grants: [grant] })).running.map(({ key }) => key);
  assert.deepEqual(await keysFor({ may: "observe" }), [undefined, undefined]);
  assert.deepEqual(await keysFor({ may: "list", keys: keyOn("c") }), [undefined, keyOn("c")]);
  assert.deepEqual(await keysFor({ may: "operate" }), [keyOn("b"), keyOn("c")]);
});

test("a node that cannot report is named, and is not taken for slow", async () => {
  cluster.features = allFeatures.filter((feature) => feature !== slowCallsFeature);
  await cluster.form(["d"]);
  assert.deepEqual(slowNotes(await view()), ["d: not reported (no answer)."]);
  assert.equal(await warnings(), "");
});

test("a node whose calls queue long is overloaded, until half a minute later", async () => {
  await cluster.settled(Promise.all(Array.from({ length: 20 }, () => boxOn("b").wait(150))));
  assert.equal(
    await warnings(),
    "b is overloaded: in the last 30 s, 13 calls queued for 1 s or more",
  );
  await cluster.sleep(30_000);
  assert.equal(await warnings(), "");
});

test("refusals count as overload only if too many calls wait", async () => {
  const handle = boxOn("b");
  await assert.rejects(cluster.settled(handle.with({ timeoutMs: 100 }).exceedLimit()));
  assert.equal(await warnings(), "");
  const first = handle.wait(50);
  const rest = Array.from({ length: limits.entityQueueMax + 1 }, () => handle.wait(0));
  await cluster.settled(Promise.allSettled([first, ...rest]));
  assert.match(await warnings(), /^b is overloaded: in the last 30 s, it refused \d+ calls?$/);
});

test("a node whose handler takes far longer than elsewhere is slow, until it recovers", async () => {
  await traffic((host) => (host === "c" ? 20 : 1));
  assert.equal(await warnings(), "c is slow: box.wait runs for 20 ms, against 1 ms on other nodes");
  await traffic(() => 1);
  assert.equal(await warnings(), "");
});

test("a handler that is slow everywhere, or only at times, makes no node slow", async () => {
  await traffic(() => 200);
  assert.equal(await warnings(), "");
  await traffic((host, round) => (round % 5 < (host === "c" ? 3 : 2) ? 500 : 1));
  assert.equal(await warnings(), "");
});

test("a throttled node is slow even without calls", async () => {
  const { platform } = cluster.nodes.get("b")!;
  for (let round = 0; round < 100; round += 1) {
    platform.pause();
    await cluster.sleep(95);
    platform.resume();
    await cluster.sleep(5);
  }
  assert.match(await warnings(), /^b is slow: its event loop is delayed by \d+ ms, against .*$/);
  await cluster.sleep(5_000);
  assert.equal(await warnings(), "");
});

test("a node that gets to run only every few seconds reports a delay for each of them", async () => {
  await cluster.sleep(10_000);
  const { platform, node } = cluster.nodes.get("b")!;
  // Node.js reports no delay if the event loop has turned only once since the last reading.
  platform.loopDelay.takeP99 = () => 0;
  for (let round = 0; round < 4; round += 1) {
    platform.pause();
    await cluster.sleep(2_500);
    platform.resume();
    await cluster.sleep(5);
  }
  const { loopDelay } = node.parts.feature(slowCallsFeature)!.reports.strain();
  assert.ok(loopDelay!.lowMs >= 1_000);
});

test("a node behind a slow network waits long for copies", async () => {
  const link = { delayMs: () => 80, bytesPerMs: 1_000_000 };
  for (const peer of ["a", "b"]) cluster.network.setLink("c", peer, link);
  await traffic(() => 20);
  const { node, queuedMs, runningMs, copiesMs } = (await view(anybody, "box")).copies[0]!;
  assert.deepEqual([node, queuedMs, runningMs], ["c", 0, 20]);
  assert.ok(copiesMs >= 80 && copiesMs < 100, `${copiesMs}`);
  assert.match(await warnings(), /^c is slow: box.wait waits for copies for 8\d ms, against .*$/);
});
