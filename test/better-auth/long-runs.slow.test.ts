/** Better Auth itself on a simulated cluster, with many rows or for minutes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Where } from "better-auth";
import { admin } from "better-auth/plugins";
import { DirectStore } from "../../src/better-auth/direct-store.ts";
import { open, readCountOf, hourMs, storeUnchecked } from "./open.ts";

test("transactions that all change one row need a few runs each", async (t) => {
  const { adapter, door } = await open(t, { rateLimit: { storage: "database" } });
  const row = { model: "rateLimit", where: [{ field: "key", value: "k" }] };
  await adapter.create({ ...row, data: { key: "k", count: 0 } });
  const add = () =>
    adapter.transaction((inner) => inner.incrementOne({ ...row, increment: { count: 1 } }));
  await Promise.all(Array.from({ length: 60 }, add));
  assert.equal((await adapter.findOne<{ count: number }>(row))?.count, 60);
  assert.ok(door.calls.filter((name) => name === "commit").length <= 150);
});

test("many rows change at once, by a long list of ids and to a large value", async (t) => {
  const { adapter, counts } = await open(t);
  const model = "verification";
  const data = { identifier: "a", value: "1", expiresAt: new Date(Date.now() + hourMs) };
  const rows = await adapter.transaction((inner) =>
    Promise.all(
      Array.from({ length: 300 }, () => inner.create<typeof data, { id: string }>({ model, data })),
    ),
  );
  const where = [
    { field: "id", operator: "in" as const, value: rows.slice(1).map(({ id }) => id) },
  ];
  assert.equal(
    await adapter.updateMany({ model, where, update: { value: "x".repeat(30_000) } }),
    299,
  );
  assert.equal(await adapter.deleteMany({ model, where }), 299);
  assert.deepEqual(await counts(model), [1]);
});

test("a revoked login can neither call nor watch after a minute, even if it keeps its token", async (t) => {
  const { cluster, auth, signUp } = await open(t);
  const { headers } = await signUp("ann");
  async function tokenOf(): Promise<string | null> {
    const session = await auth.api.getSession({ headers });
    return session && `${session.user.id} ${cluster.time.wallNow + 50_000}`;
  }
  const page = await cluster.connect({ auth: tokenOf });
  await cluster.advance(200_000);
  const clients = [page, await cluster.connect({ auth: (await tokenOf())! })];
  const seen: number[] = [];
  for (const client of clients) {
    const watch = async () => {
      for await (const count of client.get("counter", "a").watch("count")) seen.push(count);
    };
    watch().catch(() => undefined);
    await client.get("counter", "a").add();
  }
  await auth.api.revokeSessions({ headers });
  await cluster.advance(60_000);
  await cluster.client.get("counter", "a").add();
  for (const client of clients)
    await assert.rejects(client.get("counter", "a").add(), { code: "unauthenticated" });
  await cluster.advance(5_000);
  assert.equal(Math.max(...seen), 2);
});

test("signing in and checking a session read as few rows among many users as among few", async (t) => {
  const { cluster, auth, signUp, signIn, door } = await open(t);
  const { headers } = await signUp("ann");
  async function costOf(): Promise<number[]> {
    const [callCount, rowCount] = [door.calls.length, readCountOf(cluster)];
    await signIn("ann");
    assert.ok(await auth.api.getSession({ headers }));
    return [door.calls.length - callCount, readCountOf(cluster) - rowCount];
  }
  const few = await costOf();
  await Promise.all(Array.from({ length: 40 }, (_, at) => signUp(`user${at}`)));
  assert.ok(few[1]! > 0);
  assert.deepEqual(await costOf(), few);
});

for (const generateId of [undefined, "uuid"] as const) {
  test(`with joins and generateId ${generateId}, checking a session is one request for two rows`, async (t) => {
    const database = { joins: true, ...(generateId && { generateId }) };
    const { cluster, auth, signUp, door } = await open(t, { advanced: { database } });
    const { headers } = await signUp("ann");
    const callsOf = () =>
      cluster.nodes
        .flatMap((node) => node.stats().functions)
        .reduce((sum, { calls }) => sum + calls, 0);
    await cluster.advance(10_000);
    const [requestCount, callCount] = [door.calls.length, callsOf()];
    assert.equal((await auth.api.getSession({ headers }))?.user.name, "ann");
    assert.deepEqual([door.calls.length - requestCount, callsOf() - callCount], [1, 3]);
  });
}

test("counts, pages by age and clean-ups read only what they return, also among rows of 0.6.0", async (t) => {
  const { cluster, adapter } = await open(t, {
    plugins: [admin()],
    rateLimit: { storage: "database" },
  });
  const ids = Array.from({ length: 1_100 }, (_, at) => at);
  const userAt = (at: number) => ({
    id: String(at),
    email: `${at}@a`,
    createdAt: new Date(at).toISOString(),
    ...(at % 100 === 0 && { banned: true, role: "User" }),
  });
  await storeUnchecked(cluster, "user", ...ids.map(userAt));
  const visits = ids
    .slice(0, 50)
    .map((at) => ({ id: String(at), key: String(at), lastRequest: at }));
  await storeUnchecked(cluster, "rateLimit", ...visits);
  async function check(work: () => Promise<unknown>, expected: unknown, readCountMax: number) {
    const before = readCountOf(cluster);
    assert.deepEqual(await work(), expected);
    assert.ok(
      readCountOf(cluster) - before <= readCountMax,
      `${readCountOf(cluster) - before} reads`,
    );
  }
  const model = "user";
  await adapter.findOne({ model, where: [{ field: "id", value: "none" }] });
  for (const [where, count] of [
    [[], 1_100],
    [[{ field: "banned", value: false }], 1_089],
    [[{ field: "role", value: "User" }], 11],
    [[{ field: "role", value: "user" }], 0],
    [[{ field: "role", operator: "ne", value: "admin" }], 11],
    [[{ field: "createdAt", operator: "gte", value: new Date(100) }], 1_000],
  ] as [Where[], number][])
    await check(() => adapter.count({ model, where }), count, 0);
  const sortBy = { field: "createdAt", direction: "desc" } as const;
  const page = (offset: number, where: Where[]) => async () =>
    (await adapter.findMany<{ id: string }>({ model, where, sortBy, offset, limit: 2 })).map(
      ({ id }) => id,
    );
  await check(page(1_000, []), ["99", "98"], 2);
  await check(page(98, [{ field: "banned", value: false }]), ["1001", "999"], 500);
  const stale: Where[] = [{ field: "lastRequest", operator: "lt", value: 3 }];
  await check(() => adapter.deleteMany({ model: "rateLimit", where: stale }), 3, 9);
  const countWithOwn = () =>
    adapter.transaction(async (inner) => {
      await inner.create({ model, data: { name: "new", email: "new@a" } });
      return inner.count({ model });
    });
  await check(countWithOwn, 1_101, 5);
});

test("large rows come in several pages, and are joined in several requests", async (t) => {
  const { adapter, auth, signUp } = await open(t, { advanced: { database: { joins: true } } });
  const [{ headers }, image] = [await signUp("a"), "x".repeat(600_000)];
  for (const name of ["b", "c"]) await signUp(name);
  await adapter.updateMany({ model: "user", where: [], update: { image } });
  await adapter.updateMany({ model: "session", where: [], update: { userAgent: image } });
  assert.equal((await auth.api.getSession({ headers }))?.user.image, image);
  const users = await adapter.findMany<{ name: string }>({ model: "user", offset: 1 });
  assert.deepEqual(
    users.map(({ name }) => name),
    ["b", "c"],
  );
});

test("a write in a transaction does not look at all rows that it has written", async (t) => {
  const { cluster } = await open(t);
  const door = (key: string) => cluster.client.get("authStore", key) as never;
  const table = { model: "pass", unique: [["code"]], guessable: [], expiry: null };
  const ids = Array.from({ length: 100 }, (_, at) => String(at));
  let lookCount = 0;
  await new DirectStore(door, () => Promise.resolve(undefined)).transact(async (store) => {
    for (const id of ids) {
      const row = new Proxy(
        { id, code: id },
        { get: (fields, name) => (lookCount++, Reflect.get(fields, name) as unknown) },
      );
      await store.write([row], { table, where: [], change: { type: "create", row }, parents: [] });
    }
    assert.ok(lookCount <= 10 * ids.length, `${lookCount} looks`);
  });
});
