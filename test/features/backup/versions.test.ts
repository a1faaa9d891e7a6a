/** A key's version travels with its state. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { StateEntry } from "../../../src/features/backup/state-entry.ts";
import { versionStater } from "../../../src/gateway/admin/stated-versions.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const older = defineFunction({ state: { euros: crdt.register(0) }, handlers: { touch: () => 0 } });
const price = defineFunction({
  version: 2,
  state: { euros: crdt.register(0), cents: crdt.register(0), notes: crdt.table<string>() },
  migrate(state, from) {
    if (from < 2) state.cents.set(state.euros.value * 100);
  },
  handlers: { set: (ctx, cents: number) => ctx.state.cents.set(cents) },
  queries: { cents: (ctx) => ctx.state.cents.value },
});
const tea = { function: "price", key: "tea", state: { euros: 3, cents: 1234 } };

async function started() {
  const functions = { price, older };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  const { time } = cluster;
  const life = cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const node = life.node ?? assert.fail();
  const warnings: string[] = [];
  const how = { replaceBefore: 4e12, warn: (message: string) => void warnings.push(message) };
  return {
    node,
    warnings,
    write: (parts: Partial<StateEntry>) => time.settled(node.writeState({ ...tea, ...parts }, how)),
    versions: async () => (await time.settled(collect(node.exportState()))).map((e) => e.version),
    cents: () => time.settled(node.get<typeof price>("price", "tea").cents()),
  };
}

test("an imported state is migrated from its own version, also with many rows", async () => {
  const site = await started();
  const notes = Array.from({ length: 30 }, (_, at) => [at, "x".repeat(50_000)] as const);
  for (const rows of [{}, { notes }]) {
    assert.equal(await site.write({ version: 2, rows }), "written");
    assert.equal(await site.write({ version: 2, rows }), "same");
    assert.equal(await site.write({ rows }), "same");
    assert.deepEqual([await site.versions(), await site.cents()], [[2], 1234]);
    assert.equal(await site.write({ version: 1, rows }), "written");
    assert.deepEqual([await site.versions(), await site.cents()], [[undefined], 300]);
  }
  assert.deepEqual(site.warnings, []);
});

test("a missing, newer or invalid version is refused, but an export need not name version 1", async () => {
  const site = await started();
  await site.write({ function: "older", state: { euros: 1 } });
  await assert.rejects(site.write({}), /no version is given.*--from-version price=2/);
  await assert.rejects(site.write({ version: 3 }), /runs version 2: deploy the newer code/);
  assert.deepEqual([await site.write({ changedAt: 1 }), await site.cents()], ["written", 300]);
  for (const version of [0, 1.5, "2" as never])
    await assert.rejects(site.write({ version }), /version: it must be an integer/);
});

test("an export that lacks the fields of rolled-back code does not claim its version", async () => {
  const site = await started();
  await site.write({ version: 2 });
  await site.write({ version: 2, key: "whole", state: { euros: 3 } });
  await site.node.reload({ price: older });
  assert.deepEqual(await site.versions(), [undefined, 2]);
});

test("a stated version yields to a line's own, and never exceeds that of the function", async () => {
  const { registry } = (await started()).node.parts;
  const entries = [tea, { ...tea, version: 1 }, { ...tea, function: "older" }];
  const versions = (...stated: string[]) =>
    entries.map(versionStater(stated, registry)).map((entry) => (entry as StateEntry).version);
  assert.deepEqual(versions("2"), [2, 1, 1]);
  assert.deepEqual(versions("price=current"), [2, 1, undefined]);
  assert.deepEqual(versions("price=1", "current"), [1, 1, 1]);
  for (const wrong of ["0", "3", "older=2", "prize=2", ""]) assert.throws(() => versions(wrong));
});
