/** What deploys, checks and rollbacks report about the stored data, on virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import type { Functions } from "../../../src/definition/function-definition.ts";
import type { TableKind } from "../../../src/definition/kinds.ts";
import type { Migrate } from "../../../src/definition/migration.ts";
import { crdt, defineFunction, type LatticeError, type Value } from "../../../src/entry/main.ts";
import { hasFailures, type Impact } from "../../../src/model/deploy-impact.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { codeWorld } from "./code-world.ts";

const state = {
  euros: crdt.register(0),
  cents: crdt.register(0),
  note: crdt.text(),
  rows: crdt.table<string, number>(),
  parts: crdt.map<string>(),
};
const itemOf = (migrate?: Migrate<typeof state>) =>
  defineFunction({
    state,
    ...(migrate && { version: 2, migrate }),
    handlers: {
      set: ({ state }, euros: number) => state.euros.set(euros),
      describe({ state }) {
        state.note.insert(0, "new");
        state.rows.set(1, "one");
      },
      remove: (ctx) => ctx.delete(),
    },
  });
const inCents = itemOf(({ cents, euros }) => cents.set(euros.value * 100));
const other = defineFunction({ state: { cents: state.cents }, handlers: { touch: () => 0 } });

/** Starts three nodes with 30 items, whose prices are their keys. */
async function start() {
  await loadYjs();
  const cluster = new VirtualCluster();
  const own = { item: itemOf(), unused: itemOf() };
  const bundles: Functions[] = [];
  const sourceOf = (functions: Functions) => Uint8Array.of(bundles.push(functions) - 1);
  cluster.settings = { functions: own, partitionCount: 16 };
  cluster.featureOptions = () => ({ deploy: codeWorld(own, ([at]) => bundles[at!]!) });
  await cluster.form(["a", "b", "c"]);
  const deploys = cluster.node("a").deploys!;
  const item = (key: number) => cluster.node("a").get<typeof own.item>("item", String(key));
  const fill = () =>
    cluster.settled(Promise.all(Array.from({ length: 30 }, (_, n) => item(n).set(n))));
  await fill();
  const order = () => ({ id: String(cluster.time.now), by: "ann" });
  async function survey(functions: Functions, onStep?: () => unknown): Promise<readonly Impact[]> {
    for await (const step of await deploys.check("new.ts", sourceOf(functions), { trialMs: 0 })) {
      if (step.impact !== undefined) return step.impact;
      await onStep?.();
    }
    assert.fail("the check ended without a report");
  }
  return Object.assign(cluster, {
    item,
    fill,
    check: (functions: Functions, onStep?: () => unknown) =>
      cluster.settled(survey(functions, onStep)),
    deploy: (functions: Functions, force = false) =>
      cluster.time.settled(
        deploys.deploy(order(), "new.ts", sourceOf(functions), { trialMs: 100, force }),
        600_000,
      ),
    rollBack: (to: number) => cluster.settled(deploys.rollBack(order(), to)),
    hashes: () =>
      [...cluster.node("a").parts.partitions.held()].flatMap(([, replica]) =>
        [...replica.entityNames()].map((name) => replica.glance(name)!.contentHash(Infinity)),
      ),
  });
}

const countsOf = (impact: readonly Impact[] = []) =>
  Object.fromEntries(
    impact.flatMap(({ function: name, findings }) =>
      findings.map(({ type, detail, keyCount, isKnown }) => [
        `${name} ${isKnown ? "known " : ""}${type} ${detail}`.trim(),
        keyCount,
      ]),
    ),
  );

/** Returns the findings for which a deploy is refused. */
async function refused(deploy: Promise<unknown>) {
  const error = await deploy.then(
    () => assert.fail("it was deployed"),
    (thrown: unknown) => thrown as LatticeError,
  );
  assert.match(error.message, /^nothing was changed: the code does not fit .*--force/);
  return countsOf((error.data as { impact: Impact[] }).impact);
}

test("deploys and rollbacks name only the functions and fields that hold data", async () => {
  const stage = await start();
  await stage.settled(Promise.all([stage.item(1).describe(), stage.item(2).remove()]));
  const hidden = {
    "item hidden-field euros": 29,
    "item hidden-field note": 1,
    "item hidden-field rows": 1,
  };
  assert.deepEqual(countsOf((await stage.deploy({ item: other })).impact), hidden);
  assert.equal("impact" in (await stage.rollBack(0)), false);
  assert.deepEqual(countsOf((await stage.rollBack(1)).impact), hidden);
  assert.deepEqual(countsOf((await stage.deploy({ other })).impact), {
    "item hidden-function": 29,
  });
  await stage.end();
});

test("a check names the removed fields of records that hold data", async () => {
  const stage = await start();
  const withRecords = (initial: { euros?: number; old?: number; unused?: number }) =>
    defineFunction({
      state: { one: crdt.record<object>(initial), many: crdt.map(crdt.record<object>(initial)) },
      handlers: {
        set: ({ state }, old: number) =>
          (old < 10 ? state.one : state.many.at("a")).update({ euros: 1, old }),
      },
    });
  await stage.deploy({ item: withRecords({ euros: 0, old: 0, unused: 0 }) });
  await stage.fill();
  assert.deepEqual(countsOf(await stage.check({ item: withRecords({ euros: 0 }) })), {
    "item hidden-field one.old": 10,
    "item hidden-field many.old": 20,
  });
  await stage.end();
});

/** Stores `values[key]`, if there is one, in a register, a record, and maps of both. */
function holderOf(initial: Value, values: readonly Value[] = [], converted?: Value) {
  const state = {
    cell: crdt.register<Value>(initial),
    row: crdt.record<{ field: Value }>({ field: initial }),
    cells: crdt.map(crdt.register<Value>(initial)),
    records: crdt.map(crdt.record<{ field: Value }>({ field: initial })),
  };
  const migrate: Migrate<typeof state> = ({ cell, row, cells }) => {
    cell.set(converted!);
    row.update({ field: converted! });
    cells.clear();
  };
  return defineFunction({
    state,
    ...(converted !== undefined && { version: 2, migrate }),
    handlers: {
      set({ state }, key: number) {
        const field = values[key];
        if (field === undefined) return;
        for (const cell of [state.cell, state.cells.at("a"), state.cells.at("b")]) cell.set(field);
        for (const row of [state.row, state.records.at("a")]) row.update({ field });
      },
      remove: (ctx) => ctx.delete(),
    },
  });
}

test("a check names stored values that contradict a new initial value, and no others", async () => {
  const cases: [before: Value, stored: Value[], after: Value, found?: string][] = [
    ["", ["a", null], { url: "" }, " is a string, but starts as an object"],
    [0, [1, "2"], "", " is a number, but starts as a string"],
    [{}, [{}], [], " is an object, but starts as an array"],
    [null, ["a", null], "", " is null, but starts as a string"],
    [{ n: "" }, [{ n: "1" }], { n: 0 }, ".n is a string, but starts as a number"],
    [{ n: 0 }, [{ n: 1 }], { n: 0, m: 0, note: null }, ".m is missing, but starts as a number"],
    ["", ["a", 1], null],
    ["", ["a", 1, null], "other"],
    ["", [], 0],
  ];
  const stage = await start();
  for (const [before, stored, after, found] of cases) {
    await stage.deploy({ item: holderOf(before, stored) }, true);
    await stage.fill();
    const impact = await stage.check({ item: holderOf(after) });
    const labels = found === undefined ? [] : ["cell", "row.field", "cells.*", "records.*.field"];
    const expected = labels.map((label) => [`item mistyped ${label}${found!}`, 1]);
    for (const label of before === null ? ["cell", "row.field"] : [])
      expected.push([`item unwritten ${label} turns from null into a string`, 28]);
    assert.deepEqual(
      countsOf(impact),
      Object.fromEntries(expected),
      JSON.stringify([before, after]),
    );
    for (const key of stored.keys()) await stage.settled(stage.item(key).remove());
  }
  await stage.end();
});

test("types are compared after migrate, by deploys too, and also in a field that returns", async () => {
  const stage = await start();
  await stage.deploy({ item: holderOf("", ["a"]) });
  await stage.fill();
  const item = holderOf(0, [], 1);
  const left = { "item mistyped records.*.field is a string, but starts as a number": 1 };
  assert.deepEqual(await refused(stage.deploy({ item })), left);

  const euros = defineFunction({ state: { euros: crdt.register("") }, handlers: { get: () => 0 } });
  assert.deepEqual(countsOf(await stage.check({ item: euros })), {
    "item hidden-field cell": 1,
    "item hidden-field row": 1,
    "item hidden-field cells": 1,
    "item hidden-field records": 1,
    "item mistyped euros is a number, but starts as a string": 30,
  });
  await stage.end();
});

test("a field that returns as another kind is refused", async () => {
  const stage = await start();
  await stage.deploy({ item: other });
  const item = defineFunction({ state: { ...other.state, euros: crdt.counter() } });
  assert.deepEqual(await refused(stage.deploy({ item })), {
    "item other-kind state.euros has become a counter, but holds a register": 30,
  });
  await stage.end();
});

test("a check finds keys that fail or grow too large and changes nothing, and a deploy needs force", async () => {
  const stage = await start();
  await stage.settled(stage.item(1).describe());
  const item = defineFunction({
    state,
    version: 2,
    migrate({ euros, cents, note, parts }) {
      if (euros.value % 10 === 0) throw new Error(`${euros.value} is round`);
      if (euros.value === 7) for (const key of "abcdef") parts.set(key, key.repeat(900_000));
      note.delete(0, note.length);
      cents.set(euros.value * 100);
    },
    index: {
      cents: ({ cents }) => (cents.value === 300 ? assert.fail() : 1),
    },
    handlers: { touch: () => 0 },
  });
  const failures = {
    "item migrate-failed thrown": 3,
    "item migrate-failed too_large": 1,
    "item index-failed cents thrown": 1,
  };
  await stage.sleep(1_000);
  const hashes = stage.hashes();
  assert.deepEqual(countsOf(await stage.check({ item })), {
    ...failures,
    "item migrated from version 1 to 2": 26,
  });
  assert.deepEqual(stage.hashes(), hashes);
  assert.deepEqual(await refused(stage.deploy({ item })), failures);
  const { impact, release } = await stage.deploy({ item }, true);
  assert.deepEqual([countsOf(impact), release.number], [failures, 1]);

  const known = Object.entries(failures).map(([what, count]) => [
    what.replace(" ", " known "),
    count,
  ]);
  assert.deepEqual(countsOf((await stage.deploy({ item })).impact), Object.fromEntries(known));
  const index = {
    ...item.index,
    added: ({ cents }: { cents: { value: number } }) => (cents.value === 300 ? assert.fail() : 1),
  };
  const wider = defineFunction({ state, version: 2, migrate: item.migrate as never, index });
  assert.equal((await refused(stage.deploy({ item: wider })))["item index-failed added thrown"], 1);
  await stage.end();
});

test("a migration that repeats or is removed too early is refused, and one that will not run is named", async () => {
  const stage = await start();
  const inPlace = itemOf(({ euros }) => euros.set(euros.value * 100));
  assert.deepEqual(await refused(stage.deploy({ item: inPlace })), { "item repeated euros": 29 });
  assert.equal((await stage.deploy({ item: inCents })).impact, undefined);
  await stage.settled(stage.item(1).set(1));
  assert.equal((await stage.deploy({ item: inCents })).impact, undefined);
  assert.equal(countsOf(await stage.check({ item: inPlace }))["item skipped 2"], 1);
  assert.deepEqual(await refused(stage.deploy({ item: itemOf() })), {
    "item outdated 2": 29,
    "item lowered 1": 1,
  });
  const { cents: _, ...earlier } = state;
  const reverted = await stage.check({ item: defineFunction({ state: earlier }) });
  assert.deepEqual(countsOf(reverted), { "item hidden-field cents": 1, "item lowered 1": 1 });
  await stage.fill();
  assert.deepEqual(countsOf(await stage.check({ item: itemOf() })), { "item lowered 1": 30 });
  await stage.end();
});

test("a check follows partitions to their new primaries, and says if some have none", async () => {
  const stage = await start();
  const losing = (host: string) => () => {
    stage.crash(host);
    return new Promise<void>((resolve) => stage.time.timers.after(100, resolve));
  };
  const [whole] = await stage.check({ item: inCents }, losing("c"));
  assert.deepEqual([whole!.keyCount, whole!.isComplete], [30, true]);
  const [part] = await stage.check({ item: inCents }, losing("b"));
  assert.equal(part!.isComplete, false);
  await stage.end();
});

test("a migrate that ends a node is refused before it reaches the next", async () => {
  const stage = await start();
  const leads = (host: string, key: number): boolean => {
    const { partitions } = stage.node(host).parts;
    return partitions.isPrimary(partitions.partitionOf(`item/${key}`));
  };
  const hosts = Array.from({ length: 30 }, (_, key) => ["b", "c"].find((host) => leads(host, key)));
  const item = itemOf(({ euros }) => {
    const host = hosts[euros.value];
    if (host !== undefined) stage.crash(host);
  });
  await assert.rejects(stage.deploy({ item }), /nothing was changed: item: . stopped answering/);
  assert.equal(stage.nodes.size, 2);
  await stage.end();
});

const withRows = (row: z.ZodType<Value>, migrate?: Migrate<{ rows: TableKind<Value> }>) =>
  defineFunction({
    state: { ...state, rows: crdt.table(row), euros: crdt.register(z.number().max(27), 0) },
    ...(migrate && { version: 2, migrate }),
    handlers: {
      fill({ state }, from: number) {
        for (let at = from; at < from + 5_000; at++) state.rows.set(at, at === 9_999 ? 0 : "row");
      },
    },
  });

test("a check finds the stored values that a schema rejects, also deep in a table", async (t) => {
  const stage = await start();
  await stage.deploy({ item: withRows(z.union([z.string(), z.number()])) }, true);
  const large = stage.node("a").get<ReturnType<typeof withRows>>("item", "large");
  for (const from of [0, 5_000]) await stage.settled(large.fill(from));
  const before = stage.hashes();
  // Each row takes time, so that the table needs many slices, and more than one turn.
  let rowCount = 0;
  for (const host of ["a", "b", "c"]) {
    const { clock } = stage.node(host).parts.foundation.platform;
    const now = clock.now.bind(clock);
    t.mock.method(clock, "now", () => now() + rowCount * 0.15);
  }
  const slow = z.preprocess((row) => (rowCount++, row), z.string());
  const seen = new Set<number>();
  const impact = await stage.check({ item: withRows(slow) }, () => void seen.add(rowCount));
  assert.ok(
    [...seen].some((count) => count > 0 && count < 10_000),
    "a turn ends within the table",
  );
  assert.deepEqual(countsOf(impact), { "item known misfit euros": 2, "item misfit rows": 1 });
  assert.equal(rowCount, 10_000);
  assert.ok(hasFailures(impact[0]!) && impact[0]!.isComplete && impact[0]!.keyCount === 31);
  const [example] = impact[0]!.findings.find(({ detail }) => detail === "rows")!.examples;
  assert.match(example!.error!, /^rows\[9999\] \(.*expected string/);
  assert.deepEqual(stage.hashes(), before);

  const mended = withRows(z.string(), ({ rows }) => rows.delete(9_999));
  assert.equal(countsOf(await stage.check({ item: mended }))["item misfit rows"], undefined);
  assert.equal((await refused(stage.deploy({ item: withRows(slow) })))["item misfit rows"], 1);

  // One row that fails already does not excuse the others.
  await stage.deploy({ item: withRows(z.number()) }, true);
  await stage.deploy({ item: withRows(z.number()) });
  assert.equal(
    (await refused(stage.deploy({ item: withRows(z.boolean()) })))["item misfit rows"],
    1,
  );
  await stage.end();
});

test("a check names the columns that a schema drops, and a rollback the values that it rejects", async () => {
  const stage = await start();
  const withRow = (Row: z.ZodType<{ kind: string; note?: string }>) =>
    defineFunction({
      state: { days: crdt.table(Row), hosts: crdt.map(Row), euros: state.euros },
      handlers: {
        set({ state }, key: number) {
          const row = { kind: key < 2 ? "push" : "http", note: "" };
          state.days.set(1, row);
          state.hosts.set(`secret ${key}`, row);
        },
      },
    });
  await stage.deploy({ item: withRow(z.object({ kind: z.enum(["http"]) })) });
  await stage.deploy({ item: withRow(z.looseObject({ kind: z.enum(["http", "push"]) })) });
  await stage.fill();
  assert.deepEqual(countsOf((await stage.rollBack(1)).impact), {
    "item misfit days": 2,
    "item misfit hosts": 2,
    "item dropped days.*.note": 28,
    "item dropped hosts.*.note": 28,
  });
  await stage.end();
});

test("a deploy is refused for nested columns that a schema forgets, and values that it replaces", async () => {
  const stage = await start();
  const withOrder = (Order: z.ZodType<object>) =>
    defineFunction({
      state: {
        euros: state.euros,
        rows: crdt.table(z.object({ order: Order })),
        all: crdt.map(crdt.record(z.object({ order: Order.nullable().default(null) }))),
      },
      handlers: {
        set({ state }, key: number) {
          const homes = { "ann@example.org": { city: "Graz", zip: "8010" } };
          const order = { phase: key < 2 ? "refunded" : "open", homes, lines: [{ off: 5 }] };
          state.rows.set(1, { order });
          state.all.at("a").update({ order });
        },
      },
    });
  await stage.deploy({ item: withOrder(z.looseObject({})) });
  await stage.fill();
  const item = withOrder(
    z.object({
      phase: z.enum(["open"]).catch("open"),
      homes: z.record(z.string(), z.object({ city: z.string() })),
      lines: z.array(z.object({})),
    }),
  );
  const found = ["rows", "all"].flatMap((field) => [
    [`item replaced ${field}.*.order.phase`, 2],
    [`item dropped ${field}.*.order.homes.*.zip`, 30],
    [`item dropped ${field}.*.order.lines.*.off`, 30],
  ]);
  assert.deepEqual(await refused(stage.deploy({ item })), Object.fromEntries(found));
  await stage.deploy({ item }, true);
  assert.equal((await stage.deploy({ item })).release.number, 3);
  await stage.end();
});

test("a deploy checks the keys beyond its sample while it builds, and waits for them", async (t) => {
  const stage = await start();
  const keys = Array.from({ length: 600 }, (_, key) => key);
  await stage.settled(Promise.all(keys.map((key) => stage.item(key).set(key))));
  // Each key takes time, so that the sample reaches few of them.
  const checked = new Set<number>();
  for (const host of ["a", "b", "c"]) {
    const { clock } = stage.node(host).parts.foundation.platform;
    const now = clock.now.bind(clock);
    t.mock.method(clock, "now", () => now() + checked.size * 10);
  }
  let hasBuiltBeside = false;
  const codeOf = (isLastBad: boolean) => {
    const Euros = z.number().refine((euros) => {
      checked.add(euros);
      const [order] = stage.node("a").deploys!.underWay;
      hasBuiltBeside ||= order?.share !== undefined && order.checkedCount !== undefined;
      return !isLastBad || checked.size < keys.length;
    });
    const fields = { ...state, euros: crdt.register(Euros, 0) };
    return {
      item: defineFunction({ state: fields, index: { cents: ({ cents }) => cents.value } }),
    };
  };
  assert.deepEqual(await refused(stage.deploy(codeOf(true))), { "item misfit euros": 1 });
  assert.ok(hasBuiltBeside);
  assert.equal(stage.node("a").deploys!.running.release, 0);
  assert.equal((await stage.deploy(codeOf(false))).release.number, 1);
  await stage.end();
});

test("a deploy is refused if some keys stay out of reach", async (t) => {
  const stage = await start();
  const { routes } = stage.node("a").parts;
  const primaryOf = routes.primaryOf.bind(routes);
  const lost = stage.node("a").parts.partitions.partitionOf("item/1");
  t.mock.method(routes, "primaryOf", (at: number) => (at === lost ? undefined : primaryOf(at)));
  await assert.rejects(
    stage.deploy({ item: inCents }),
    /some keys of item, unused are out of reach.*--force/,
  );
  await stage.end();
});

test("the cleanup after a migration is refused where the migration has never run", async () => {
  const stage = await start();
  const item = defineFunction({ version: 2, state: { price: crdt.register(0) } });
  assert.equal((await refused(stage.deploy({ item })))["item unmigrated 2"], 30);
});
