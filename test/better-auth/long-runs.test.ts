/** Better Auth itself on a simulated cluster, with many rows or for minutes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DirectStore } from "../../src/better-auth/direct-store.ts";
import { open, readCountOf, hourMs } from "./open.ts";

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
