/** Several sets of tables in one cluster, which must not be taken for renamed ones, nor the reverse. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { latticeworkAdapter } from "latticework/better-auth";
import type { Found } from "../../src/better-auth/rows.ts";
import { hourMs, open, readCountOf, storeUnchecked, type Untyped } from "./open.ts";

const keys = ["user", "session", "account", "verification"];

async function openService(t: TestContext) {
  const { cluster } = await open(t);
  const warnings: string[] = [];
  t.mock.method(console, "warn", (line: string) => warnings.push(line));
  /** @param pattern the name of each table, in which `*` stands for its usual one */
  function siteOf(pattern: string, names: Record<string, string> = {}) {
    const modelNameOf = (key: string) => names[key] ?? pattern.replace("*", key);
    const options = Object.fromEntries(keys.map((key) => [key, { modelName: modelNameOf(key) }]));
    const adapter = latticeworkAdapter(cluster.client)(options);
    const add = (model: string, data: object) =>
      adapter.create<object, { id: string }>({ model, data });
    const addUser = (name = "ann") => add("user", { name, email: `${name}@a` });
    const expiresAt = new Date(cluster.time.wallNow + hourMs);
    return {
      add,
      addUser,
      mailLink: () => add("verification", { identifier: "a", value: "b", expiresAt }),
      async signUp(name?: string) {
        const { id } = await addUser(name);
        await add("account", { accountId: id, providerId: "credential", userId: id });
      },
    };
  }
  return { cluster, warnings, siteOf };
}

test("each tenant gets its first user, with one warning, and later ones without any", async (t) => {
  const { warnings, siteOf } = await openService(t);
  await siteOf("north_*").signUp();
  for (const pattern of ["*", "south_*", "*_east"]) {
    const site = siteOf(pattern, { verification: "shared" });
    await site.mailLink();
    await site.signUp();
    assert.match(warnings.splice(0).join("\n"), /^.*second set of users.*$/);
  }
  await siteOf("north_*").signUp("bob");
  assert.deepEqual(warnings, []);
});

test("a table that one tenant has renamed is noticed, under its own former name", async (t) => {
  const { siteOf } = await openService(t);
  for (const pattern of ["east_*", "north_*", "south_*"]) await siteOf(pattern).signUp();
  const hidden = /under the modelName "north_user", not "people"/;
  await assert.rejects(siteOf("north_*", { user: "people" }).addUser(), hidden);
  const signUp = siteOf("north_*", { account: "logins" }).signUp("bob");
  await assert.rejects(signUp, /under the modelName "north_account", not "logins"/);
});

test("users without accounts and sessions are not hidden by another name either", async (t) => {
  const { siteOf } = await openService(t);
  await siteOf("*").addUser();
  for (const site of [siteOf("*", { user: "people" }), siteOf("*s")])
    await assert.rejects(site.addUser(), /under the modelName "user", not "(people|users)"/);
});

test("a tenant reads no more among many tenants than among few, and still notices a rename", async (t) => {
  const { cluster, siteOf } = await openService(t);
  await siteOf("a_*").signUp();
  const costs: number[] = [];
  for (const round of ["x", "y"]) {
    for (let at = 0; at < 70; at++)
      await storeUnchecked(cluster, `${round}${at}_user`, { id: "a", emailVerified: true });
    const before = readCountOf(cluster);
    await siteOf(`b${round}_*`).signUp();
    costs.push(readCountOf(cluster) - before);
  }
  assert.equal(costs[1], costs[0]);
  await siteOf("a_*").signUp("bob");
  await assert.rejects(siteOf("a_*", { user: "people" }).addUser(), /"a_user", not "people"/);
  await assert.rejects(siteOf("a_*s").addUser(), /"a_user", not "a_users"/);
});

test("tenants whose names differ by one letter get their first users", async (t) => {
  const { siteOf } = await openService(t);
  for (const pattern of ["*uk", "*suk", "*_poweruser", "*_powerusers", "user_*", "users_*"])
    await assert.doesNotReject(siteOf(pattern).signUp(), pattern);
});

test("a rival's first sign-up, of which a look sees only the account, is no rename", async (t) => {
  const { cluster, siteOf } = await openService(t);
  for (const pattern of ["north_*", "south_*"]) await siteOf(pattern).signUp();
  let isFirst = true;
  function get(name: "authStore", key: string) {
    const store = cluster.client.get(name, key) as unknown as Untyped;
    async function find(search: unknown) {
      const found = (await store["find"]!(search)) as Found;
      if (!isFirst) return found;
      isFirst = false;
      return { ...found, tables: found.tables!.filter(({ model }) => model !== "south_user") };
    }
    return { find, commit: (all: unknown) => store["commit"]!(all) };
  }
  const options = Object.fromEntries(keys.map((key) => [key, { modelName: `south_${key}` }]));
  const data = { name: "bob", email: "bob@a" };
  assert.ok(await latticeworkAdapter({ get })(options).create({ model: "user", data }));
});

test("a set of users that shares a table may have an empty one of its own", async (t) => {
  const { cluster, siteOf } = await openService(t);
  const [usual, staff] = [siteOf("*"), siteOf("*", { user: "staff", session: "staffSession" })];
  const session = { token: "t", expiresAt: new Date(cluster.time.wallNow + hourMs) };
  await usual.add("session", { ...session, userId: (await usual.addUser()).id });
  await storeUnchecked(cluster, "staff", { id: "a", email: "boss@a", emailVerified: true });
  await assert.doesNotReject(staff.add("session", { ...session, userId: "a" }));
});
