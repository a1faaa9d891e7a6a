/** `ctx.keys` needs no index, and is a search like any other for locks, watches and tasks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type KeysOptions } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const member = defineFunction({
  state: { visits: crdt.counter() },
  handlers: {
    visit: (ctx) => ctx.state.visits.add(1),
    leave: (ctx) => ctx.delete(),
    leaveIn: (ctx, ms: number) => ctx.expireIn(ms),
  },
});
let runCount = 0;
const team = defineFunction({
  state: {},
  handlers: {
    async found(ctx, { name, readFrom }: { name: string; readFrom?: "primary" | undefined }) {
      const keys = await Array.fromAsync(ctx.keys(member, { prefix: name, readFrom }));
      if (keys.length === 0) await ctx.get(member, `${name}:${ctx.key}`).visit();
    },
    count: (ctx) => ctx.start("count"),
  },
  queries: {
    members(ctx, options?: Pick<KeysOptions, "after" | "limit">) {
      runCount += 1;
      return Array.fromAsync(ctx.keys(member, { prefix: `${ctx.key}:`, ...options }));
    },
  },
  tasks: { count: (task) => task.step("list", (step) => Array.fromAsync(step.keys(member))) },
});

async function started(...keys: string[]) {
  const cluster = await createTestCluster({ functions: { member, team }, partitions: 8 });
  const at = (key: string) => cluster.client.get("member", key);
  for (const key of keys) await at(key).visit();
  const acme = cluster.client.get("team", "acme");
  const watch = (options?: { limit: number }) => {
    const results = acme.watch("members", options)[Symbol.asyncIterator]();
    return async (): Promise<string> => {
      const startedAt = cluster.time.now;
      const shown = String((await results.next()).value);
      // A quiet watch runs again by itself after some time, which would hide a missed change.
      assert.ok(cluster.time.now - startedAt < 3_000);
      return shown;
    };
  };
  return Object.assign(cluster, { at, acme, watch });
}

test("queries and the steps of tasks list the keys of a function without an index", async () => {
  await using s = await started("acme:b", "acme:a", "acme:c", "zeta:a");
  assert.deepEqual(await s.acme.members(), ["acme:a", "acme:b", "acme:c"]);
  assert.deepEqual(await s.acme.members({ after: "acme:a", limit: 1 }), ["acme:b"]);
  const ended = await s.taskEnd("team", "acme", await s.acme.count());
  assert.partialDeepStrictEqual(ended, { result: ["acme:a", "acme:b", "acme:c", "zeta:a"] });
});

test("a watch follows keys that appear, are deleted, expire and return", async () => {
  await using s = await started();
  const next = s.watch();
  assert.equal(await next(), "");
  await s.at("acme:a").visit();
  assert.equal(await next(), "acme:a");
  // A node drops the lists that nobody watches after a minute.
  await s.advance(61_000);
  await s.at("acme:b").visit();
  assert.equal(await next(), "acme:a,acme:b");
  await s.at("acme:a").leave();
  assert.equal(await next(), "acme:b");
  await s.at("acme:b").leaveIn(1_000);
  assert.equal(await next(), "");
  await s.at("acme:b").visit();
  assert.equal(await next(), "acme:b");
});

test("a watch follows keys whose partition has moved", async () => {
  await using s = await started("acme:a");
  const host = s.primaryOf("team", "acme");
  const key = Array.from("bcdefghij", (name) => `acme:${name}`).find(
    (one) => s.primaryOf("member", one) !== host,
  )!;
  const next = s.watch();
  await next();
  await s.leave(s.primaryOf("member", key));
  await s.at(key).visit();
  assert.equal(await next(), `acme:a,${key}`);
});

test("a watch does not run for changed keys, other prefixes, or keys behind its limit", async () => {
  await using s = await started("acme:{t}a", "acme:{t}b");
  await s.watch({ limit: 1 })();
  await s.advance(1_000);
  const before = runCount;
  for (const key of ["acme:{t}a", "zeta:a", "acme:{t}c"]) await s.at(key).visit();
  await s.advance(1_000);
  assert.equal(runCount, before);
});

test("handlers that list a function and then change it exclude each other, unless they opt out", async () => {
  await using s = await started();
  const foundersOf = async (name: string, readFrom?: "primary") => {
    const teams = ["a", "b", "c"].map((key) => s.client.get("team", key));
    await Promise.all(teams.map((one) => one.found({ name, readFrom })));
    return (await Array.fromAsync(s.client.keys("member", { prefix: name }))).length;
  };
  assert.deepEqual([await foundersOf("x"), await foundersOf("y")], [1, 1]);
  assert.equal(await foundersOf("z", "primary"), 3);
});
