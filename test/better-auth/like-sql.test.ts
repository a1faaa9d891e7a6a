/** What a SQL database would do, where the comparison with PostgreSQL cannot look: at old rows, expiry and other names. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { betterAuth, type BetterAuthOptions, type BetterAuthPlugin } from "better-auth";
import { latticeworkAdapter } from "latticework/better-auth";
import { checkedLibrary } from "../../src/better-auth/library.ts";
import { hourMs, open, password, storeUnchecked } from "./open.ts";

const optional = { required: false } as const;
const additionalFields = {
  tags: { type: "string[]", ...optional },
  age: { type: "number", ...optional },
} as const;

test("values are converted or refused by their type, and a missing one is null", async (t) => {
  const { adapter, signUp } = await open(t, { user: { additionalFields } });
  const { user } = await signUp("ann");
  assert.equal(user.image, null);
  const where = [{ field: "id", value: user.id }];
  const update = (fields: object) =>
    adapter.update<Record<string, unknown>>({ model: "user", where, update: fields });
  const saved = await update({ name: { toString: 1 }, age: "42" });
  assert.deepEqual([saved!["name"], saved!["age"]], ['{"toString":1}', 42]);
  for (const fields of [{ tags: "tea" }, { age: "old" }, { name: null }, { createdAt: "soon" }])
    await assert.rejects(update(fields), { code: "invalid_argument" });
});

test("an ill-typed row that is stored already fails no search, and can be mended", async (t) => {
  const { cluster, adapter, signUp, signIn } = await open(t, { user: { additionalFields } });
  await signUp("bob");
  const odd = { toString: 1, valueOf: 1 };
  const row = { id: "odd", email: "odd@a", name: odd, tags: "tea", age: "42", createdAt: odd };
  await storeUnchecked(cluster, "user", row);
  await storeUnchecked(cluster, "session", { id: "odd", token: odd, expiresAt: odd });
  assert.ok(await signIn("bob"));
  const [model, where] = ["user", [{ field: "age", value: 42 }]];
  const [found] = await adapter.findMany<typeof row>({ model, where });
  assert.deepEqual([found!.name, found!.tags, found!.age], [JSON.stringify(odd), null, 42]);
  for (const operator of ["contains", "lt", "ne"] as const)
    assert.ok(await adapter.count({ model, where: [{ field: "name", operator, value: "o" }] }));
  const none = [{ field: "image", operator: "not_in" as const, value: [] }];
  assert.equal(await adapter.count({ model, where: none }), 2);
  assert.equal(await adapter.updateMany({ model, where, update: { name: "mended" } }), 1);
});

test("a default that is added later fills older rows, but replaces no null", async (t) => {
  const { cluster, signUp } = await open(t, { user: { additionalFields } });
  await signUp("ann");
  const number = { type: "number", defaultValue: 10, ...optional } as const;
  const user = { additionalFields: { credits: number, age: number } };
  const adapter = latticeworkAdapter(cluster.client)({ user });
  const having = (field: string) => ({ model: "user", where: [{ field, value: 10 }] });
  assert.deepEqual(
    [await adapter.count(having("credits")), await adapter.count(having("age"))],
    [1, 0],
  );
  const spent = await adapter.transaction((inner) =>
    inner.incrementOne<{ credits: number }>({ ...having("credits"), increment: { credits: -1 } }),
  );
  assert.deepEqual([spent?.credits, await adapter.count(having("credits"))], [9, 0]);
});

test("an empty update stores a default, so that it can change", async (t) => {
  const { cluster, signUp } = await open(t);
  await signUp("ann");
  const adapterWith = (defaultValue: string) =>
    latticeworkAdapter(cluster.client)({
      user: { additionalFields: { plan: { type: "string", defaultValue } } },
    });
  await adapterWith("free").updateMany({ model: "user", where: [], update: {} });
  const where = [{ field: "plan", value: "free" }];
  assert.equal(await adapterWith("pro").count({ model: "user", where }), 1);
});

const refers = (model: string, onDelete: "cascade" | "set null" | "restrict") => ({
  fields: {
    to: { type: "string", references: { model, field: "id", onDelete }, ...optional },
  } as const,
});
const tokens = {
  id: "tokens",
  schema: {
    refresh: refers("session", "set null"),
    access: refers("session", "cascade"),
    use: refers("access", "cascade"),
    hold: refers("access", "restrict"),
  },
} satisfies BetterAuthPlugin;

test("onDelete applies when a session expires, and restrict keeps it", async (t) => {
  const { cluster, adapter, internalAdapter, signUp, counts } = await open(t, {
    plugins: [tokens],
  });
  const expiresAt = new Date(cluster.time.wallNow);
  const { user } = await signUp("ann");
  await internalAdapter.deleteUserSessions(user.id);
  const { id } = await internalAdapter.createSession(user.id, false, { expiresAt }, true);
  const add = (model: string, to: string) =>
    adapter.create<{ to: string }, { id: string }>({ model, data: { to } });
  const [, access] = [await add("refresh", id), await add("access", id)];
  await Promise.all([add("use", access.id), add("hold", access.id)]);
  await cluster.skip(1.5 * hourMs);
  assert.deepEqual(await counts("session", "refresh", "access", "use"), [1, 1, 1, 1]);
  await adapter.deleteMany({ model: "hold", where: [] });
  await cluster.skip(2 * hourMs);
  assert.deepEqual(await counts("session", "refresh", "access", "use"), [0, 1, 0, 0]);
  assert.equal(await adapter.count({ model: "refresh", where: [{ field: "to", value: null }] }), 1);
});

test("a reference that dangles already can be passed on, but no new one made", async (t) => {
  const { cluster, adapter } = await open(t, { plugins: [tokens] });
  await storeUnchecked(cluster, "refresh", { id: "old", to: "expired" });
  await adapter.create({ model: "access", data: { to: "expired" } });
  await assert.rejects(adapter.create({ model: "access", data: { to: "other" } }), {
    code: "failed_precondition",
  });
});

test("a new row may refer to itself", async (t) => {
  const schema = { link: refers("link", "cascade") };
  const { adapter, counts } = await open(t, { plugins: [{ id: "links", schema }] });
  const add = (id: string, to: string) =>
    adapter.create({ model: "link", data: { id, to }, forceAllowId: true });
  await add("a", "a");
  await assert.rejects(add("b", "c"), { code: "failed_precondition" });
  await adapter.deleteMany({ model: "link", where: [] });
  assert.deepEqual(await counts("link"), [0]);
});

test("other names never hide users silently", async (t) => {
  const { cluster, signUp } = await open(t, {
    user: { modelName: "people", fields: { name: "title" } },
  });
  const { user } = await signUp("ann");
  const siteWith = (options: BetterAuthOptions) =>
    betterAuth({
      baseURL: "http://a",
      database: latticeworkAdapter(cluster.client),
      emailAndPassword: { enabled: true },
      logger: { disabled: true },
      ...options,
    });
  const body = { name: "Eve", email: user.email, password };
  for (const [names, message] of [
    [{ fields: { email: "mail", name: "nick" } }, /"people", not "user"/],
    [{}, /under the modelName "people", not "user"/],
    [{ modelName: "users", fields: { createdAt: "created_at" } }, /"people", not "users"/],
    [
      { modelName: "people", fields: { name: "title", email: "address" } },
      /the field "email", not "address"/,
    ],
  ] as const) {
    const { api, $context } = siteWith({ user: names });
    await assert.rejects(api.signUpEmail({ body }), message);
    await assert.rejects((await $context).adapter.create({ model: "user", data: body }), message);
  }
  const { adapter } = await siteWith({ session: { modelName: "logins" } }).$context;
  await adapter.create({ model: "user", data: user, forceAllowId: true });
  assert.equal(
    await adapter.findOne({ model: "user", where: [{ field: "id", value: "x" }] }),
    null,
  );
  await assert.rejects(adapter.count({ model: "session" }), /"session", not "logins"/);
});

for (const user of [{}, { modelName: "people", fields: { name: "nick", email: "address" } }]) {
  test(`a function reads a user's name and address, and nothing else, with ${JSON.stringify(user)}`, async (t) => {
    const { cluster, signUp } = await open(t, { user: { ...user, additionalFields } });
    const { id } = (await signUp("ann")).user;
    const ann = { id, name: "ann", email: "ann@example.org", emailVerified: false };
    const people = (await cluster.connect({ auth: id })).get("people", "any");
    assert.deepEqual(await people.me(), ann);
    assert.deepEqual(await people.find({ id }), ann);
    assert.deepEqual(await people.find({ email: "Ann@example.org" }), ann);
    for (const who of [{}, { id: null }, { email: null }, { id: ann.email }, { email: id }])
      assert.equal(await people.find(who), null);
    assert.equal(await cluster.client.get("people", "any").me(), null);
  });
}

test("a version of Better Auth before 1.7.8 is refused", () => {
  const check = (version: string, lacks = {}) =>
    checkedLibrary({ ...checkedLibrary(), getBetterAuthVersion: () => version, ...lacks } as never);
  const lacks = { tryGetCurrentAuthEndpointContext: undefined };
  assert.throws(
    () => check("1.6.34", lacks),
    /not work with Better Auth 1\.6\.34\. Upgrade to 1\.7\.8/,
  );
  assert.throws(() => check("1.7.7"), /not work with Better Auth 1\.7\.7/);
  for (const version of ["1.7.8", "1.7.30", "1.10.0", "2.0.0-beta.1"]) check(version);
});
