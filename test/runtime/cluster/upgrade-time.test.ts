/** When nodes think that version 0.7.0 last ran. A node that offers only protocol 14 stands in for it. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { recordLifeMs } from "../../../src/membership/member-table.ts";
import { openBank, prod } from "../../features/bucket/bank.ts";
import { speakVersion } from "../../node/support/speak-version.ts";

async function openSite(t: TestContext, hasDisks = false) {
  const bank = await openBank({ hasDisks });
  const { cluster, time } = bank;
  const old = new Set<string>();
  const transportFor = cluster.network.transportFor.bind(cluster.network);
  cluster.network.transportFor = (host, input) =>
    old.has(host) ? speakVersion(14, transportFor(host, input)) : transportFor(host, input);
  t.after(() => bank.assertNoDefects());
  const endedAt = (id: string): number => bank.node(id).parts.turnServices.upgrade!.endedAt;
  return {
    ...bank,
    endedAt,
    now: (id: string): number => bank.node(id).parts.clusterNow(),
    /** Starts a node. The stand-in has no disk, where it would write what 0.7.0 does not. */
    async add(version: "old" | "new", id: string, join: string[], bucket?: string) {
      if (version === "old") old.add(id);
      else old.delete(id);
      cluster.start(id, { join, bucket, hasDisk: hasDisks && version === "new" });
      await bank.until(`${id} is ready`, () => bank.isReady(id));
    },
    /** Returns the value that the nodes share after a while. */
    async agreed(...ids: string[]): Promise<number> {
      await time.sleep(30_000);
      const [value, ...others] = new Set(ids.map(endedAt));
      assert.deepEqual(others, []);
      return value!;
    },
  };
}

function assertBetween(from: number, value: number, to: number): void {
  assert.ok(from <= value && value <= to + 1, `${value} is not between ${from} and ${to}`);
}

test("a cluster that this version has founded never knows an upgrade, whatever fails", async (t) => {
  const site = await openSite(t, true);
  await site.start(["a", "b", "c"]);
  await site.fund();
  site.cluster.pause("b");
  site.kill(["c"]);
  assert.equal(await site.agreed("a"), -Infinity);
  site.cluster.resume("b");
  await site.add("new", "c", ["a"], prod);
  assert.equal(await site.agreed("a", "b", "c"), -Infinity);
  for (const id of ["a", "b", "c"]) site.cluster.powerOff(id);
  await site.start(["a", "b", "c"]);
  await site.start(["copy"], { bucket: undefined, from: prod });
  assert.equal(await site.agreed("a", "b", "c", "copy"), -Infinity);
});

test("an upgrade ends with the last old node, at one time for all, and restarts keep that", async (t) => {
  const site = await openSite(t, true);
  await site.add("old", "c", []);
  await site.add("new", "a", ["c"]);
  assert.equal(site.endedAt("a"), Infinity);
  await site.add("new", "b", ["a"]);
  assert.equal(await site.agreed("a", "b"), Infinity);
  site.kill(["c"]);
  assert.equal(await site.agreed("a", "b"), Infinity);

  const from = site.now("a");
  await site.add("new", "c", ["a"]);
  const endedAt = await site.agreed("a", "b", "c");
  assertBetween(from, endedAt, site.now("a") - 25_000);
  await site.add("new", "d", ["c"]);
  assert.equal(site.endedAt("d"), endedAt);
  site.kill(["a", "b", "c", "d"]);
  await site.start(["a", "b", "c", "d"], { bucket: undefined });
  assert.equal(await site.agreed("a", "b", "c", "d"), endedAt);

  await site.add("old", "e", ["a"]);
  assert.equal(await site.agreed("a", "b", "c", "d"), Infinity);
  await site.stop(["e"]);
  assertBetween(endedAt + 60_000, await site.agreed("a", "b", "c", "d"), site.now("a"));
});

test("an old member that is down counts for nodes that restart or join, until it is forgotten", async (t) => {
  const site = await openSite(t, true);
  await site.add("new", "a", []);
  await site.add("new", "b", ["a"]);
  await site.add("old", "c", ["a"]);
  await site.agreed("a", "b");
  site.kill(["a", "b", "c"]);
  await site.start(["a", "b"], { bucket: undefined });
  await site.add("new", "d", ["a"]);
  assert.equal(site.endedAt("d"), Infinity);
  assert.equal(await site.agreed("a", "b", "d"), Infinity);

  // A new node that dies during the upgrade does not hold it up.
  site.kill(["b"]);
  const from = site.now("a");
  site.node("a").parts.cluster.forget("c");
  assertBetween(from, await site.agreed("a", "d"), site.now("a"));
});

test("an old member that is never heard of after a restart counts for a day", async (t) => {
  const site = await openSite(t, true);
  await site.add("new", "a", []);
  await site.add("old", "b", ["a"]);
  await site.agreed("a");
  site.kill(["a", "b"]);
  await site.add("new", "a", []);
  assert.equal(await site.agreed("a"), Infinity);
  const { foundation, upgrade } = site.node("a").parts;
  const tomorrow = foundation.platform.clock.now() + recordLifeMs;
  const { mock } = t.mock.method(foundation.platform.clock, "now", () => tomorrow);
  upgrade.look();
  mock.restore();
  assert.ok(Number.isFinite(site.endedAt("a")));
});

test("a start from a folder that 0.7.0 has used since this version ends the upgrade for all", async (t) => {
  const site = await openSite(t, true);
  await site.start(["a", "b", "c"], { bucket: undefined });
  const { foundation, upgrade } = site.node("c").parts;
  foundation.disk!.note({ upgrade: { ...upgrade.stored, boot: upgrade.stored.boot - 1 } });
  await site.stop(["c"]);
  const from = site.now("a");
  await site.add("new", "c", ["a"]);
  const endedAt = site.endedAt("c");
  assertBetween(from - 100, endedAt, site.now("c"));
  assert.equal(await site.agreed("a", "b", "c"), endedAt);
});

test("a bucket keeps the end of an upgrade, and one saved before that ends it when it is loaded", async (t) => {
  const site = await openSite(t);
  await site.start(["a"]);
  await site.fund();
  await site.add("old", "b", ["a"], prod);
  await site.agreed("a");
  const from = site.now("a");
  site.kill(["a", "b"]);
  await site.start(["c", "d"]);
  const endedAt = site.endedAt("c");
  assertBetween(from, endedAt, site.now("c"));
  assert.equal(site.endedAt("d"), endedAt);
  site.kill(["c", "d"]);
  await site.start(["e"]);
  assert.equal(await site.agreed("e"), endedAt);

  // An idle cluster saves a new time too.
  site.node("e").parts.upgrade.inherit(undefined);
  const laterAt = await site.agreed("e");
  assert.ok(laterAt > endedAt);
  site.kill(["e"]);
  await site.start(["f"]);
  assert.equal(site.endedAt("f"), laterAt);
});
