/** Renamed fields, and fields that become unique, fail as they would in SQL. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { latticeworkAdapter } from "latticework/better-auth";
import { open, storeUnchecked } from "./open.ts";

async function openSites(t: TestContext) {
  const { cluster } = await open(t);
  return (additionalFields: object) => {
    const adapter = latticeworkAdapter(cluster.client)({ user: { additionalFields } as never });
    const having = (fields: object) => ({
      model: "user",
      where: Object.entries(fields).map(([field, value]) => ({ field, value: value as string })),
    });
    return {
      add: (name: string, more = {}) =>
        adapter.create<object, { id: string }>({
          model: "user",
          data: { name, email: `${name}@a`, ...more },
        }),
      find: (fields: object) => adapter.findOne<Record<string, unknown>>(having(fields)),
      count: (fields: object) => adapter.count(having(fields)),
      update: (fields: object, update: object) => adapter.update({ ...having(fields), update }),
      remove: (fields: object) => adapter.deleteMany(having(fields)),
    };
  };
}

const flag = (fieldName: string) => ({ type: "boolean", defaultValue: false, fieldName });

for (const [before, after] of [
  ["banned", "is_banned"],
  ["is_banned", "banned"],
  ["is_banned", "blocked"],
] as const) {
  test(`a field that is renamed from ${before} to ${after} fails until its values are copied`, async (t) => {
    const siteOf = await openSites(t);
    const { id } = await siteOf({ banned: flag(before) }).add("eve", { banned: true });
    const site = siteOf({ banned: flag(after) });
    const message = new RegExp(
      `with the field "${before}", not "${after}"\\. Change the name back`,
    );
    for (const attempt of [
      () => site.find({ id }),
      () => site.find({ banned: true }),
      () => site.count({ banned: false }),
      () => site.update({ id }, { name: "Eve" }),
      () => site.update({ banned: true }, { name: "Eve" }),
      () => site.remove({ banned: false }),
      () => site.add("ann"),
    ])
      await assert.rejects(attempt(), { code: "failed_precondition", message });

    const both = siteOf({ former: flag(before), next: flag(after) });
    await both.update({ id }, { next: (await both.find({ id }))!["former"] });
    assert.equal((await site.find({ id }))!["banned"], true);
    await site.add("ann");
  });
}

test("the note of a field's name is read as 0.9.0 has stored it", async (t) => {
  const { cluster } = await open(t);
  const row = { id: "eve", email: "eve@a", is_banned: true, "(name) banned is_banned": true };
  await storeUnchecked(cluster, "user", row);
  const adapter = latticeworkAdapter(cluster.client)({
    user: { additionalFields: { banned: flag("banned") } as never },
  });
  const found = adapter.findOne({ model: "user", where: [{ field: "id", value: "eve" }] });
  await assert.rejects(found, /with the field "is_banned", not "banned"/);
});

test("a new field beside a removed one is no rename", async (t) => {
  const siteOf = await openSites(t);
  const { id } = await siteOf({ banned: flag("is_banned") }).add("eve");
  assert.equal((await siteOf({ premium: flag("is_premium") }).find({ id }))!["premium"], false);
});

test("a field that has become unique takes no value of an older row, and fails over duplicates", async (t) => {
  const siteOf = await openSites(t);
  const older = siteOf({ nick: { type: "string" } });
  const [ann, bob] = [
    await older.add("ann", { nick: "twin" }),
    await older.add("bob", { nick: "twin" }),
  ];
  const cat = await older.add("cat", { nick: "cat" });
  const site = siteOf({ nick: { type: "string", unique: true } });
  await assert.rejects(site.add("eve", { nick: "cat" }), { code: "already_exists" });
  await assert.rejects(site.update({ id: ann.id }, { nick: "cat" }), { code: "already_exists" });
  const twins = { code: "failed_precondition", message: /have the same nick.*by its id/ };
  await assert.rejects(site.find({ nick: "twin" }), twins);
  await assert.rejects(site.update({ id: ann.id }, { name: "Ann" }), twins);

  await site.update({ id: cat.id }, { name: "Cat" });
  await site.update({ id: bob.id }, { nick: "bob" });
  assert.equal((await site.find({ nick: "twin" }))!["id"], ann.id);
});
