/** Better Auth itself on a simulated cluster: races, crashes, and who can see its rows. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { betterAuth } from "better-auth";
import { latticeworkAdapter } from "latticework/better-auth";
import { equals, hashOf } from "../../src/better-auth/rows.ts";
import { open, password, readCountOf, hourMs, type Untyped } from "./open.ts";

const outcomesOf = async (all: Promise<unknown>[]): Promise<unknown[]> =>
  (await Promise.allSettled(all)).map((one) =>
    one.status === "fulfilled" ? "ok" : (one.reason as { status?: string }).status,
  );

test("of racing sign-ups with one address, one wins, and the others are told why", async (t) => {
  const { signUp, counts } = await open(t);
  const outcomes = await outcomesOf([1, 2, 3, 4, 5].map(() => signUp("ann")));
  assert.deepEqual(outcomes.sort(), [...Array<string>(4).fill("UNPROCESSABLE_ENTITY"), "ok"]);
  assert.deepEqual(await counts("user", "account", "session"), [1, 1, 1]);
});

test("the loser of a race to sign up gets no cookie", async (t) => {
  const { auth } = await open(t, { session: { cookieCache: { enabled: true } } });
  const body = { name: "ann", email: "ann@example.org", password };
  const answers = await Promise.all(
    [1, 2].map(() => auth.api.signUpEmail({ body, asResponse: true })),
  );
  assert.deepEqual(
    answers.map(({ status, headers }) => [status, headers.getSetCookie().length]).sort(),
    [
      [200, 2],
      [422, 0],
    ],
  );
});

test("a sign-up with a taken unique field gets Better Auth's own refusal", async (t) => {
  const nick = { type: "string", unique: true, defaultValue: "taken" } as const;
  const { signUp } = await open(t, { user: { additionalFields: { nick } } });
  await signUp("ann");
  await assert.rejects(signUp("bob"), { status: "UNPROCESSABLE_ENTITY" });
});

test("no row refers to a missing user, also if that user is just being deleted", async (t) => {
  const { adapter, internalAdapter, signUp, counts } = await open(t);
  const missing = { code: "failed_precondition" };
  await assert.rejects(internalAdapter.createSession("nobody"), missing);
  const { user } = await signUp("ann");
  const where = [{ field: "userId", value: user.id }];
  await assert.rejects(
    adapter.update({ model: "session", where, update: { userId: "nobody" } }),
    missing,
  );
  const data = { userId: user.id, accountId: "1", providerId: "other" };
  const late = adapter.transaction(async (inner) => {
    await inner.create({ model: "account", data });
    await internalAdapter.deleteUser(user.id);
  });
  await assert.rejects(late, missing);
  assert.deepEqual(await counts("user", "account", "session"), [0, 0, 0]);
});

test("a hook that updates a row outside the transaction does not make it run again", async (t) => {
  let runCount = 0;
  async function before({ id }: { id: string }): Promise<void> {
    const where = [{ field: "id", value: id }];
    await adapter.update({ model: "user", where, update: { name: `gone ${++runCount}` } });
  }
  const { adapter, internalAdapter, signUp, counts } = await open(t, {
    databaseHooks: { user: { delete: { before } } },
  });
  await internalAdapter.deleteUser((await signUp("ann")).user.id);
  assert.deepEqual([runCount, await counts("user")], [1, [0]]);
});

test("renamed dates, dates with a zone, arrays and half an emoji behave as in SQL", async (t) => {
  const additionalFields = { tags: { type: "string[]" } } as const;
  const { adapter } = await open(t, { user: { fields: { createdAt: "born" }, additionalFields } });
  const [model, tags] = ["user", ["2020-01-01T00:00:00Z"]];
  const hours = [10, 11, 12, 13, 14, 15];
  for (const hour of hours) {
    const createdAt = new Date(`2020-01-01T${hour}:00Z`);
    await adapter.create({
      model,
      data: { name: `${hour}\ud83d`, email: `${hour}@a`, createdAt, tags },
    });
  }
  const where = [{ field: "createdAt", operator: "lt" as const, value: "2020-01-01T19:30+05:00" }];
  const users = await adapter.findMany<{ name: string; tags: string[] }>({ model, where });
  assert.deepEqual(
    users.map((user) => [user.name, user.tags]),
    hours.slice(0, 5).map((hour) => [`${hour}\ufffd`, tags]),
  );
});

test("a sign-up that is interrupted leaves nothing behind", async (t) => {
  const { signUp, signIn, counts, door } = await open(t);
  door.onCommit = () => assert.fail("the web server dies");
  await assert.rejects(signUp("ann"));
  door.onCommit = () => undefined;
  assert.deepEqual(await counts("user", "account", "session"), [0, 0, 0]);
  await signUp("ann");
  assert.ok((await signIn("ann")).token);
});

test("sign-ups are whole, and tokens are used once, while a node is killed", async (t) => {
  const { cluster, signUp, counts, door, internalAdapter } = await open(t);
  const names = Array.from({ length: 12 }, (_, at) => `user${at}`);
  const expiresAt = new Date(Date.now() + hourMs);
  for (const identifier of names)
    await internalAdapter.createVerificationValue({ identifier, value: "1", expiresAt });
  // Better Auth takes turns within one web server, so the rival is another.
  const rival = betterAuth({ database: latticeworkAdapter(cluster.client), baseURL: "http://a" });
  const servers = [internalAdapter, (await rival.$context).internalAdapter];
  let commitCount = 0;
  door.onCommit = () => ++commitCount === 8 && cluster.crash("node-2");
  const used = await Promise.all(
    names.map(async (name) => {
      const uses = servers.map((server) => server.consumeVerificationValue(name));
      const [, ...tokens] = await Promise.all([signUp(name), ...uses]);
      return tokens.filter(Boolean).length;
    }),
  );
  assert.ok(commitCount > 8);
  assert.deepEqual(new Set(used), new Set([1]));
  assert.deepEqual(await counts("user", "account", "session", "verification"), [12, 12, 12, 0]);
});

test("a unique value cannot be taken by an update, and is free once its row has gone", async (t) => {
  const { adapter, signUp } = await open(t);
  const [ann, bob] = [await signUp("ann"), await signUp("bob")];
  const whose = ({ user }: typeof ann) => ({
    model: "user",
    where: [{ field: "id", value: user.id }],
  });
  const rename = () => adapter.update({ ...whose(bob), update: { email: ann.user.email } });
  await assert.rejects(rename(), { code: "already_exists" });
  await adapter.delete(whose(ann));
  assert.ok(await rename());
});

test("two transactions that each find no row do not both add one", async (t) => {
  const { adapter, counts } = await open(t);
  const where = [{ field: "identifier", value: "once" }];
  const data = { identifier: "once", value: "1", expiresAt: new Date(Date.now() + hourMs) };
  const addOnce = () =>
    adapter.transaction(async (inner) => {
      if ((await inner.count({ model: "verification", where })) === 0)
        await inner.create({ model: "verification", data });
    });
  await Promise.all([1, 2, 3, 4, 5, 6].map(addOnce));
  assert.deepEqual(await counts("verification"), [1]);
});

test("racing increments all count, up to their guard", async (t) => {
  const { adapter } = await open(t, { rateLimit: { storage: "database" } });
  const model = "rateLimit";
  await adapter.create({ model, data: { key: "k", count: 0 } });
  const where = [
    { field: "key", value: "k" },
    { field: "count", operator: "lt", value: 20 } as const,
  ];
  const add = () => adapter.incrementOne({ model, where, increment: { count: 1 } });
  assert.equal((await Promise.all(Array.from({ length: 30 }, add))).filter(Boolean).length, 20);
});

test("organizations work, and lose a member whose user is deleted", async (t) => {
  const { auth, internalAdapter, signUp } = await open(t);
  const [{ headers }, bob] = [await signUp("ann"), await signUp("bob")];
  const create = () => auth.api.createOrganization({ headers, body: { name: "A", slug: "a" } });
  const organizationId = (await create()).id;
  await assert.rejects(create());
  const body = { organizationId, email: bob.user.email, role: "member" } as const;
  const { id: invitationId } = await auth.api.createInvitation({ headers, body });
  await auth.api.acceptInvitation({ headers: bob.headers, body: { invitationId } });
  const members = async () =>
    (await auth.api.listMembers({ headers, query: { organizationId } })).members.map(
      ({ user }) => user.name,
    );
  assert.deepEqual(await members(), ["ann", "bob"]);
  await internalAdapter.deleteUser(bob.user.id);
  assert.deepEqual(await members(), ["ann"]);
});

test("a user who may use all functions reaches no row, and no secret is in a key or an index", async (t) => {
  const { cluster, signUp, internalAdapter } = await open(t);
  const { token } = await signUp("ann");
  const expiresAt = new Date(Date.now() + hourMs);
  await internalAdapter.createVerificationValue({ identifier: "link", value: "1234", expiresAt });
  const listed = (await cluster.client.find("authRow", {} as never).page()).items;
  assert.equal(listed.length, 4);
  for (const secret of [token!, password, "ann@", "link", hashOf("verification", "value", "1234")])
    assert.ok(!JSON.stringify(listed).includes(secret), secret);
  const user = await cluster.connect({ auth: "mallory" });
  const table = { model: "user", unique: [], guessable: [], expiry: null };
  for (const [name, operation, input, code] of [
    ["authStore", "find", { table, where: [], cursor: null }, "permission_denied"],
    [
      "authStore",
      "commit",
      { tables: [], reads: [], parents: [], writes: [] },
      "permission_denied",
    ],
    ["authRow", "read", [], "not_found"],
    ["authRow", "write", [], "not_found"],
  ] as const) {
    const handle = user.get(name, listed[0]!.key) as unknown as Untyped;
    await assert.rejects(handle[operation]!(input), { code });
  }
  await assert.rejects(user.get("authRow", listed[0]!.key).watch()[Symbol.asyncIterator]().next());
});

test("an embedded node serves the adapter, although clients need a token", async (t) => {
  const { cluster } = await open(t);
  const adapter = latticeworkAdapter(cluster.nodes[0]!)({});
  await adapter.create({ model: "user", data: { name: "ann", email: "ann@example.org" } });
  assert.equal(await adapter.count({ model: "user" }), 1);
});

test("a missing value matches no row", async (t) => {
  const { adapter, signUp, counts } = await open(t);
  await signUp("ann");
  const where = [{ field: "image", value: undefined as never }];
  await assert.rejects(adapter.deleteMany({ model: "user", where }), { code: "invalid_argument" });
  assert.deepEqual(await counts("user"), [1]);
});

test("expired sessions and tokens go away by themselves", async (t) => {
  const { cluster, signUp, counts, internalAdapter } = await open(t);
  // The cluster's clock and Better Auth's must agree.
  t.mock.timers.enable({ apis: ["Date"], now: cluster.time.wallNow });
  await signUp("ann");
  const expiresAt = new Date(Date.now() + hourMs);
  await internalAdapter.createVerificationValue({ identifier: "link", value: "1", expiresAt });
  await cluster.skip(3 * hourMs);
  assert.deepEqual(await counts("user", "session", "verification"), [1, 1, 0]);
  await cluster.skip(7 * 24 * hourMs);
  assert.deepEqual(await counts("user", "session", "verification"), [1, 0, 0]);
});

test("a unique value finds its row without the index, and an older row is found too", async (t) => {
  const { cluster } = await open(t);
  const store = cluster.client.get("authStore", "a") as unknown as Untyped;
  // The index leaves out a guessable field, so only a claim can save reading the whole table.
  const table = { model: "pass", unique: [["code"]], guessable: ["code"], expiry: null };
  function create(as: object, id: string) {
    const change = { type: "create", row: { id, code: id } };
    const writes = [{ model: "pass", ids: [id], where: [], change }];
    return store["commit"]!({ tables: [as], reads: [], parents: [], writes, returns: false });
  }
  await create({ ...table, unique: [] }, "old");
  for (const id of ["a", "b", "c"]) await create(table, id);
  for (const [code, rowCount] of [
    ["b", 1],
    ["old", 4],
  ] as const) {
    const before = readCountOf(cluster);
    const found = await store["find"]!({ table, where: [equals("code", code)], cursor: null });
    assert.deepEqual(found, { rows: [{ id: code, code }], cursor: null });
    assert.equal(readCountOf(cluster) - before, rowCount);
  }
});

test("a transaction finds its own rows by the values that they have now", async (t) => {
  const { adapter } = await open(t);
  const model = "verification";
  const by = (value: string) => ({ model, where: [{ field: "identifier", value }] });
  const data = { identifier: "a", value: "1", expiresAt: new Date(Date.now() + hourMs) };
  await adapter.create({ model, data });
  await adapter.transaction(async (inner) => {
    const counts = async () => [await inner.count(by("a")), await inner.count(by("b"))];
    await inner.create({ model, data });
    assert.deepEqual(await counts(), [2, 0]);
    assert.equal(await inner.updateMany({ ...by("a"), update: { identifier: "b" } }), 2);
    assert.deepEqual(await counts(), [0, 2]);
    await inner.deleteMany(by("b"));
    assert.deepEqual(await counts(), [0, 0]);
  });
});
