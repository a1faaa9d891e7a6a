/** Queries and searches are current, and leases make that cheap. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { openStage } from "../turns/stage.ts";

function defineKeys(whenSplit: "refuse" | "serve") {
  return defineFunction({
    whenSplit,
    state: { isValid: crdt.register(false) },
    index: { isValid: (state) => state.isValid.value },
    handlers: {
      set: (ctx, isValid: boolean) => ctx.state.isValid.set(isValid),
      check: (ctx) => ctx.state.isValid.value || ctx.fail("permission_denied", "revoked"),
    },
    queries: { isValid: (ctx) => ctx.state.isValid.value },
  });
}
const apiKey = defineKeys("refuse");
const census = defineFunction({
  handlers: {},
  queries: {
    validCount: async (ctx) => (await ctx.total(apiKey, { where: { isValid: true } })).count,
  },
});
const functions = { apiKey, hint: defineKeys("serve"), census };
const briefly = { timeoutMs: 400 };

async function open(t: TestContext, partitionCount = 1) {
  const stage = await openStage(t, functions, { partitionCount });
  const { cluster, client, done, leaderOf } = stage;
  await done(
    Promise.all(["apiKey", "hint"].map((name) => client.get(name as "hint", "k").set(true))),
  );
  const old = leaderOf("apiKey/k");
  const others = cluster.running().filter((node) => node !== old);
  const ids = others.map(({ identity }) => identity.id);
  const inside = <Name extends keyof typeof functions>(name: Name, node = old) =>
    node.get(name, "k") as unknown as ReturnType<typeof client.get<Name>>;
  const cutOff = () => cluster.network.split([old.identity.id], ids);
  return { ...stage, old, others, ids, inside, cutOff };
}

const outcomeOf = (call: Promise<unknown>) =>
  call.catch((error: unknown) => (error as { code: string }).code);

test("a replaced primary answers no query and no search, unless they may be stale by choice", async (t) => {
  const { others, inside, cutOff, done } = await open(t);
  assert.equal(await done(inside("apiKey").isValid()), true);
  cutOff();
  await done(inside("apiKey", others[0]).with({ timeoutMs: 30_000 }).set(false));
  const total = inside("census").with(briefly).validCount();
  for (const read of [inside("apiKey").with(briefly).isValid(), total].map(outcomeOf))
    assert.match(String(await done(read)), /^(unavailable|deadline_exceeded)$/);
  assert.equal(await done(inside("hint").isValid()), true);
});

test("a primary that was paused and replaced answers nothing from its old state", async (t) => {
  const { cluster, old, others, inside, done } = await open(t);
  await done(inside("apiKey").isValid());
  cluster.pause(old.identity.id);
  await done(inside("apiKey", others[0]).with({ timeoutMs: 30_000 }).set(false));
  cluster.resume(old.identity.id);
  const total = inside("census").validCount();
  const reads = [inside("apiKey").isValid(), total, outcomeOf(inside("apiKey").check())];
  assert.deepEqual(await done(Promise.all(reads)), [false, 0, "permission_denied"]);
});

test("owners that lose their links to a living primary wait until its lease has ended", async (t) => {
  const { cluster, time, old, others, ids, inside, cutOff, done } = await open(t);
  await done(inside("apiKey").isValid());
  await time.sleep(10);
  const { leasedUntil } = old.parts.partitions.replica(0)!;
  const leftMs = leasedUntil - old.parts.foundation.platform.clock.now();
  assert.ok(leftMs > 900, `${leftMs} ms are left`);
  const cutAt = time.now;
  for (const id of ids) cluster.network.reset(old.identity.id, id);
  cutOff();
  await done(inside("apiKey", others[0]).set(false));
  assert.ok(time.now - cutAt > leftMs && time.now - cutAt < 1_300, `${time.now - cutAt} ms`);
});

for (const end of ["crash", "leave"] as const) {
  test(`a lease does not delay the successor after a ${end}`, async (t) => {
    const { cluster, time, old, others, inside, done } = await open(t);
    await done(inside("apiKey").isValid());
    await time.sleep(10);
    const endedAt = time.now;
    if (end === "crash") cluster.crash(old.identity.id);
    else void old.leave();
    await time.run({
      untilAt: endedAt + 5_000,
      condition: () => others.some(({ parts }) => parts.partitions.isPrimary(0)),
    });
    assert.ok(time.now - endedAt < 400, `${time.now - endedAt} ms`);
  });
}

test("steady queries cost two requests a second for each pair of nodes, and idle nodes none", async (t) => {
  const { cluster, client, time, done } = await open(t, 64);
  const nodes = cluster.running();
  const countOf = (mocks: { mock: { callCount(): number } }[]) => () =>
    mocks.reduce((sum, { mock }) => sum + mock.callCount(), 0);
  const requests = countOf(
    nodes.map(({ parts }) => t.mock.method(parts.partitions.leases, "grant")),
  );
  const barriers = countOf(
    nodes.map(({ parts }) => t.mock.method(parts.partitions, "confirmTerm")),
  );
  await done(Promise.resolve(client.total("apiKey", {})));
  assert.deepEqual([requests(), barriers()], [6, 0], "a search of an idle cluster");
  const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);
  for (const until = time.now + 4_900; time.now < until;) {
    await done(Promise.all(keys.map((key) => client.get("apiKey", key).isValid())));
    await time.sleep(100);
  }
  const busyCount = requests();
  assert.ok(
    busyCount <= 6 * 10 && barriers() === 0,
    `${busyCount} requests, ${barriers()} barriers`,
  );
  await time.sleep(10_000);
  assert.equal(requests(), busyCount);
});
