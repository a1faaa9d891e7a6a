/** Keys that were last written before their function had a `ttlMs`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { oldKeysOf } from "../../../src/gateway/views/old-keys.ts";
import { Entity } from "../../../src/state/entity.ts";
import { isProvisional } from "../../../src/state/envelope/expiry.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { collect } from "../../support/collect.ts";
import { codeWorld } from "../deploy/code-world.ts";

const ttlMs = 40_000;
const log = defineFunction({
  state: { ended: crdt.counter() },
  handlers: { note: (ctx) => ctx.state.ended.add(1) },
  queries: { ended: (ctx) => ctx.state.ended.value },
});
const sessionOf = (options: { ttlMs?: number }) =>
  defineFunction({
    ...options,
    state: { user: crdt.register("") },
    handlers: {
      signIn: (ctx) => ctx.state.user.set(ctx.key),
      keep: (ctx, ms: number | null) => ctx.expireIn(ms ?? Infinity),
      signOut: (ctx) => ctx.delete(),
    },
    queries: { user: (ctx) => ctx.state.user.value },
    onExpire: (ctx) => ctx.send(log, "all").note(),
  });
const keys = ["old", "used", "forever", "longer", "gone"];

/** Starts three nodes with sessions, which a deploy then gives a `ttlMs`. */
async function start() {
  const cluster = new VirtualCluster();
  const own = { session: sessionOf({}), log };
  const next = { session: sessionOf({ ttlMs }), log };
  cluster.settings = { functions: own, partitionCount: 4 };
  cluster.featureOptions = () => ({ deploy: codeWorld(own, () => next) });
  await cluster.form(["a", "b", "c"]);
  const node = cluster.node("a");
  const get = (key: string) => node.get<typeof own.session>("session", key);
  await cluster.settled(Promise.all(keys.map((key) => get(key).signIn())));
  await cluster.settled(
    Promise.all([get("forever").keep(null), get("longer").keep(1e6), get("gone").signOut()]),
  );
  const changeTimes = async () => {
    const all = cluster.nodes.values();
    const entries = await Promise.all([...all].map((each) => collect(each.node.exportState())));
    return Object.fromEntries(entries.flat().map(({ key, changedAt }) => [key, changedAt]));
  };
  await cluster.sleep(2 * ttlMs);
  const before = await cluster.settled(changeTimes());
  const order = () => ({ id: String(cluster.time.now), by: "ann" });
  const deploy = node.deploys!.deploy(order(), "new.ts", Uint8Array.of(0), { trialMs: 100 });
  const { impact } = await cluster.settled(deploy);
  await cluster.sleep(1_000);
  return Object.assign(cluster, {
    get,
    impact,
    rollBack: () => cluster.settled(node.deploys!.rollBack(order(), 0)),
    remarks: async () => (await cluster.settled(oldKeysOf(node))).map(({ what }) => what).join(),
    ended: () => cluster.settled(node.get<typeof log>("log", "all").ended()),
    users: async () =>
      (await cluster.settled(Promise.all(keys.map((key) => get(key).user())))).filter(Boolean),
    assertUnchanged: async () => assert.deepEqual(await cluster.settled(changeTimes()), before),
  });
}

test("old keys expire ttlMs after the deploy, which counts them, and a takeover does not delay that", async () => {
  const stage = await start();
  const finding = { type: "expiring", detail: String(ttlMs), keyCount: 2, examples: [] };
  assert.deepEqual(stage.impact?.[0]?.findings, [finding]);
  assert.match(await stage.remarks(), /^session had 2 keys from before its ttlMs/);
  await stage.assertUnchanged();

  await stage.sleep(ttlMs / 2);
  await stage.settled(stage.get("used").signIn());
  stage.crash("b");
  await stage.sleep(ttlMs / 4);
  assert.deepEqual(await stage.users(), ["old", "used", "forever", "longer"]);
  await stage.sleep(ttlMs / 4);
  assert.deepEqual(await stage.users(), ["used", "forever", "longer"]);
  assert.equal(await stage.ended(), 1);
  assert.equal(await stage.remarks(), "");
  await stage.end();
});

test("a rollback takes the expiry of old keys back", async () => {
  const stage = await start();
  await stage.rollBack();
  await stage.sleep(2 * ttlMs);
  assert.deepEqual(await stage.users(), ["old", "used", "forever", "longer"]);
  assert.equal(await stage.remarks(), "");
  await stage.assertUnchanged();
  await stage.end();
});

test("a restart with a ttlMs begins the time of stored keys, and a second one does not", async () => {
  const functions = { session: sessionOf({}), log };
  await using cluster = await createTestCluster({
    functions,
    nodes: 1,
    dataDir: true,
    partitions: 4,
  });
  const restart = async (options: { ttlMs?: number }) => {
    await cluster.leave("node-1");
    await cluster.restart("node-1", { functions: { session: sessionOf(options), log } });
    await cluster.advance(0.6 * ttlMs);
    return cluster.client.get("session", "old").user();
  };
  await cluster.client.get("session", "old").signIn();
  assert.equal(await restart({ ttlMs }), "old");
  assert.equal(await restart({}), "old");
  assert.equal(await restart({ ttlMs }), "old");
  assert.equal(await restart({ ttlMs }), "");
});

test("a provisional expiry that version 0.9.0 has stored is still one", () => {
  const image =
    "BQCAkJnVtrubAwHYzsOt99OhBAIAAgZyL3VzZXIBAQGAkJnVtrubAwSjb2xkAnIvAQECgJCZ1ba7mwMJy0J5t23H65gAARVsbXJzdVZPV2RGc2dHUGN3N09wWE4BAAEBw73strczkoGj9MyJlQ0AAICQmdW2u5sDAAAAAAAA";
  const entity = Entity.decode("session/old", Buffer.from(image, "base64"));
  assert.ok(isProvisional(entity.expireAt));
  assert.equal(entity.expiryTimer("")?.at, 1_767_225_720_506);
});
