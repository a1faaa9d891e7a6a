/** Better Auth itself on a simulated cluster: races, crashes, and who can see its rows. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { betterAuth, type BetterAuthOptions } from "better-auth";
import { organization } from "better-auth/plugins";
import { crdt, defineFunction } from "latticework";
import { authFunctions, authServer, latticeworkAdapter } from "latticework/better-auth";
import { createTestCluster } from "latticework/testing";
import { DirectStore } from "../../src/better-auth/direct-store.ts";
import { equals, hashOf } from "../../src/better-auth/rows.ts";

type Untyped = Record<string, (input: unknown) => Promise<unknown>>;

const password = "long enough";
const hourMs = 60 * 60_000;
const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

async function open(t: TestContext, more: BetterAuthOptions = {}) {
  const cluster = await createTestCluster({
    functions: { ...authFunctions, counter },
    // A user's token is a name, and the time until which the nodes trust it.
    auth({ token = "" }) {
      const [id = "", until] = token.split(" ");
      if (id === "") return undefined;
      return id === "server" ? authServer : { id, ...(until && { expiresAt: Number(until) }) };
    },
  });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = await cluster.connect({ auth: "server" });
  /** The names of the calls that the adapter has made, and what happens at the next commit. */
  const door = { calls: [] as string[], onCommit: (): unknown => undefined };
  const get = (name: "authStore", key: string) =>
    new Proxy(client.get(name, key) as unknown as Untyped, {
      get: (handle, operation: string) => (input: unknown) => {
        door.calls.push(operation);
        if (operation === "commit") door.onCommit();
        return handle[operation]!(input);
      },
    });
  const auth = betterAuth({
    database: latticeworkAdapter({ get }),
    baseURL: "http://127.0.0.1",
    secret: "a secret of at least thirty-two characters",
    logger: { disabled: true },
    plugins: [organization()],
    emailAndPassword: {
      enabled: true,
      password: {
        hash: (text) => Promise.resolve(`hashed ${text}`),
        verify: (given) => Promise.resolve(given.hash === `hashed ${given.password}`),
      },
    },
    ...(more as object),
  });
  const { adapter, internalAdapter } = await auth.$context;
  async function signUp(name: string) {
    const body = { name, email: `${name}@example.org`, password };
    const { headers, response } = await auth.api.signUpEmail({ body, returnHeaders: true });
    const cookie = headers.getSetCookie().map((line) => line.split(";")[0]);
    return { ...response, headers: new Headers({ cookie: cookie.join("; ") }) };
  }
  return {
    cluster,
    auth,
    adapter,
    internalAdapter,
    door,
    signUp,
    signIn: (name: string) =>
      auth.api.signInEmail({ body: { email: `${name}@example.org`, password } }),
    counts: (...models: string[]) => Promise.all(models.map((model) => adapter.count({ model }))),
  };
}

const readCountOf = ({ nodes }: Awaited<ReturnType<typeof open>>["cluster"]): number =>
  nodes
    .flatMap((node) => node.stats({ function: "authRow" }).functions)
    .reduce((sum, { calls }) => sum + calls, 0);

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

test("a user with the default grants reaches no row, and no secret is in a key or an index", async (t) => {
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
