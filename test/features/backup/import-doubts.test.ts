/** An import stores no value that handlers would misread. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { crdt, defineFunction, type Value } from "../../../src/entry/main.ts";
import type { StateEntry } from "../../../src/features/backup/state-entry.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const User = z.object({
  plan: z.enum(["free", "pro"]).catch("free"),
  isAdmin: z.coerce.boolean().default(false),
  age: z.coerce.number().default(0),
  email: z.string().trim().toLowerCase().default(""),
});
const account = defineFunction({
  state: {
    balance: crdt.register<Value>(0),
    limits: crdt.map(crdt.register({ daily: 0 })),
    profile: crdt.record({ zip: "" }),
    user: crdt.record(User),
    users: crdt.table(User),
  },
  handlers: { set: (ctx, balance: Value) => ctx.state.balance.set(balance) },
});
const converting = defineFunction({
  version: 2,
  state: { balance: crdt.register(0), limit: crdt.register(0) },
  migrate: ({ balance }) => balance.set(Number(balance.value as unknown)),
});
const cleaned = defineFunction({
  version: 2,
  state: { name: crdt.register("") },
  index: { initial: ({ name }) => name.value[0]!.toUpperCase() },
});

async function started() {
  const functions = { account, converting, cleaned };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  const { time } = cluster;
  const life = cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const node = life.node ?? assert.fail();
  return {
    write: (parts: object, how = {}) =>
      time.settled(node.writeState({ function: "account", key: "ann", state: {}, ...parts }, how)),
    set: (balance: Value) => time.settled(node.get<typeof account>("account", "ann").set(balance)),
    exported: (): Promise<StateEntry[]> => time.settled(collect(node.exportState())),
  };
}

test("a value of another type, or one that a schema would replace, is rejected", async () => {
  const site = await started();
  for (const [parts, message] of [
    [{ state: { balance: "100" } }, /state\.balance is a string, but starts as a number: .*schema/],
    [{ state: { balance: null } }, /state\.balance is null/],
    [{ state: { limits: { card: { daily: "5" } } } }, /state\.limits\.\*\.daily is a string/],
    [{ state: { limits: { card: { dayly: 5 } } } }, /state\.limits\.\*\.daily is missing/],
    [{ function: "cleaned", version: 1, state: { name: "a" } }, /version 2 and has no migrate/],
    [{ function: "cleaned", state: { name: "" } }, /the index fails for this state/],
    [{ function: "converting", version: 1, state: { balance: "x" } }, /migrate fails for this/],
    [{ state: { profile: { zip: 2134 } } }, /state\.profile\.zip is a number/],
    [{ state: { profile: { zpi: "02134" } } }, /unknown field 'zpi' \(did you mean 'zip'/],
    [{ state: { user: { plan: "Pro" } } }, /would read state\.user\.plan as another value/],
    [{ rows: { users: [[1, { plan: "pro", isAdmin: "no" }]] } }, /state\.users\.\*\.isAdmin as/],
  ] as const)
    for (const isDryRun of [true, false])
      await assert.rejects(site.write(parts, { isDryRun }), { code: "invalid_argument", message });
  assert.deepEqual(await site.exported(), []);
});

test("a value that a schema only tidies is imported, and so is a null that a row asks for", async () => {
  const site = await started();
  assert.equal(await site.write({ state: { user: { age: "41", email: " Ann@X.at" } } }), "written");
  const row = { key: "bob", state: { balance: null } };
  assert.equal(await site.write(row, { leavesTimers: true }), "written");
});

test("the value of a union comes back from an export, but an edit to another type does not pass", async () => {
  const [site, other] = [await started(), await started()];
  await site.set("unlimited");
  const [union] = await site.exported();
  assert.deepEqual([await other.write(union!), await site.write(union!)], ["written", "same"]);
  const repaired = { ...union!, state: { ...union!.state, profile: { zip: "1" } } };
  assert.equal(await site.write(repaired), "written");
  await site.set(100);
  const [line] = await site.exported();
  await assert.rejects(site.write({ ...line!, state: { balance: "105" } }), /is a string/);
  assert.equal(await site.write({ ...line!, state: { balance: 105 } }), "written");
});

test("an older line may have the types that migrate converts, and no others", async () => {
  const site = await started();
  const write = (state: object) => site.write({ function: "converting", version: 1, state });
  await assert.rejects(write({ balance: "1", limit: "2" }), /state\.limit is a string/);
  assert.equal(await write({ balance: "1", limit: 2 }), "written");
});
