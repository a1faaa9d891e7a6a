/** Fields with a schema, as handlers, queries, indexes, watchers and operators meet them. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { crdt, defineFunction, type StandardSchema } from "../../src/entry/main.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { collect } from "../support/collect.ts";

/* eslint-disable @typescript-eslint/no-explicit-any, @typescript-eslint/no-unsafe-member-access, @typescript-eslint/no-unsafe-call, @typescript-eslint/no-unsafe-return, @typescript-eslint/no-unsafe-argument, @typescript-eslint/no-unsafe-assignment -- one function stands for states of any shape */
type Work = (state: any) => unknown;

/** Starts a cluster whose one key runs any code that the test gives it, as a handler or a query. */
async function keyWith(t: TestContext, state: object, nodes = 1) {
  let work: Work;
  const functionsOf = (shape: object, more = {}): any => ({
    monitor: defineFunction({
      state: shape as never,
      handlers: { run: (ctx: any): any => work(ctx.state) },
      queries: { ask: (ctx: any): any => work(ctx.state) },
      ...more,
    }),
  });
  const cluster = await createTestCluster({ functions: functionsOf(state), nodes });
  t.after(() => cluster[Symbol.asyncDispose]());
  const handle: any = cluster.client.get("monitor", "m");
  return {
    cluster,
    handle,
    run: (given: Work) => ((work = given), handle.run()),
    ask: (given: Work) => ((work = given), handle.ask()),
    async watched() {
      for await (const value of handle.watch()) return value;
    },
    /** Replaces the code, through a second node that takes the state over. */
    async deploy(shape: object, more?: object) {
      for (const { id } of cluster.nodes) {
        await cluster.leave(id);
        await cluster.restart(id, { functions: functionsOf(shape, more) });
        await cluster.settled();
      }
    },
  };
}

const libraries: Record<string, Record<"Day" | "Settings", StandardSchema<any, any>>> = {
  Zod: {
    Day: z.object({ up: z.number(), note: z.string().trim().default("none") }),
    Settings: z.object({ up: z.number().default(0), note: z.string().trim().default("none") }),
  },
  Valibot: {
    Day: v.object({ up: v.number(), note: v.optional(v.pipe(v.string(), v.trim()), "none") }),
    Settings: v.object({
      up: v.optional(v.number(), 0),
      note: v.optional(v.pipe(v.string(), v.trim()), "none"),
    }),
  },
  ArkType: {
    Day: type({ up: "number", note: "string.trim = 'none'" }),
    Settings: type({ up: "number = 0", note: "string.trim = 'none'" }),
  },
};

const plain = {
  days: crdt.table(),
  hosts: crdt.map(),
  last: crdt.register({ up: 0 }),
  settings: crdt.record({ up: 0 }),
  cells: crdt.map(crdt.register({ up: 0 })),
  records: crdt.map(crdt.record({ up: 0 })),
};
const checkedWith = ({ Day, Settings } = libraries["Zod"]!) => ({
  days: crdt.table(Day),
  hosts: crdt.map(Day),
  last: crdt.register(Day, { up: 0 }),
  settings: crdt.record<any>(Settings),
  cells: crdt.map(crdt.register(Day, { up: 0 })),
  records: crdt.map(crdt.record<any>(Settings)),
});

/** For each field, the name of its value in errors, how to write it, and all ways to read it. */
const fields: Record<string, [string, (state: any, value: unknown) => void, ...Work[]]> = {
  days: [
    "days[1]",
    (s, value) => s.days.set(1, value),
    (s) => s.days.get(1),
    (s) => s.days.range({ limit: 5 })[0][1],
    (s) => s.days.page().items[0].value,
  ],
  hosts: [
    'hosts["a"]',
    (s, value) => s.hosts.set("a", value),
    (s) => s.hosts.get("a"),
    (s) => [...s.hosts.values()][0],
    (s) => [...s.hosts.entries()][0][1],
    (s) => s.hosts.toJSON().a,
  ],
  last: ["last", (s, value) => s.last.set(value), (s) => s.last.value, (s) => s.last.toJSON()],
  settings: [
    "settings",
    (s, value) => s.settings.update(value),
    (s) => s.settings.value,
    (s) => ({ up: s.settings.get("up"), note: s.settings.get("note") }),
  ],
  cells: [
    'cells["a"]',
    (s, value) => s.cells.at("a").set(value),
    (s) => s.cells.get("a"),
    (s) => s.cells.at("a").value,
    (s) => s.cells.toJSON().a,
  ],
  records: [
    'records["a"]',
    (s, value) => s.records.at("a").update(value),
    (s) => s.records.get("a"),
    (s) => [...s.records.values()][0],
    (s) => s.records.at("a").value,
  ],
};
const writeAll = (value: unknown) => (state: unknown) => {
  for (const [, write] of Object.values(fields)) write(state, value);
};
const failsAt = (code: string, place: string) => (error: any) => {
  assert.ok(error.message.includes(`monitor/m ${place}.up (`), error.message);
  return error.code === code;
};

for (const [library, schemas] of Object.entries(libraries)) {
  test(`with ${library}, old values are read with their defaults, and stay as they were stored`, async (t) => {
    const key = await keyWith(t, plain, 3);
    await key.run(writeAll({ up: 3 }));
    const index = { note: (state: any) => state.days.get(1).note };
    await key.deploy(checkedWith(schemas), { index });
    const day = { up: 3, note: "none" };
    for (const [, , ...reads] of Object.values(fields))
      for (const read of reads)
        assert.deepEqual([await key.run(read), await key.ask(read)], [day, day]);
    const [days, entries] = [{ size: 1 }, { a: day }];
    const state = {
      days,
      hosts: entries,
      last: day,
      settings: day,
      cells: entries,
      records: entries,
    };
    assert.deepEqual(await key.watched(), state);
    const found = await (key.cluster.client as any).find("monitor", { note: "none" }).page();
    assert.equal(found.items.length, 1);
    await key.deploy(plain);
    for (const [, , read] of Object.values(fields))
      assert.deepEqual(await key.ask(read!), { up: 3 });
  });

  test(`with ${library}, a write stores the output, and one that fails changes nothing`, async (t) => {
    const key = await keyWith(t, checkedWith(schemas), 3);
    await key.run(writeAll({ up: 1, note: " a " }));
    for (const [place, write] of Object.values(fields)) {
      const wrong = (state: unknown) => write(state, { note: "b", up: "two" });
      await assert.rejects(key.run(wrong), failsAt("invalid_argument", place));
      await key.run((state) => assert.throws(() => wrong(state)));
    }
    const withNote = crdt.record({ up: 0, note: "" });
    await key.deploy({ ...plain, settings: withNote, records: crdt.map(withNote) });
    for (const [, , read] of Object.values(fields))
      assert.deepEqual(await key.ask(read!), { up: 1, note: "a" });
  });

  test(`with ${library}, a stored value that does not fit is named, and can be overwritten unread`, async (t) => {
    const key = await keyWith(t, plain, 3);
    await key.run(writeAll({ up: "three" }));
    await key.deploy(checkedWith(schemas));
    for (const [place, , ...reads] of Object.values(fields))
      for (const read of reads)
        for (const call of [key.run, key.ask])
          await assert.rejects(call(read), failsAt("handler_error", place));
    await assert.rejects(key.watched(), failsAt("handler_error", 'hosts["a"]'));
    const unread = (s: any) => [s.days.has(1), s.days.count(), ...s.hosts.keys(), s.records.size];
    assert.deepEqual(await key.ask(unread), [true, 1, "a", 1]);
    await key.run(writeAll({ up: 3 }));
    assert.deepEqual((await key.watched()).settings, { up: 3, note: "none" });
  });
}

test("migrate reads what fits with its defaults, and the rest as it is stored", async (t) => {
  const key = await keyWith(t, plain, 3);
  await key.run((state) => (writeAll({ up: "3" })(state), state.days.set(2, { up: 4 })));
  const seen = new Set<string>();
  const migrate = (state: any) => {
    seen.add(JSON.stringify(state.days.get(2)));
    for (const [, write, read] of Object.values(fields))
      write(state, { up: Number((read!(state) as any).up) });
  };
  await key.deploy(checkedWith(), { version: 2, migrate });
  assert.deepEqual((await key.watched()).last, { up: 3, note: "none" });
  for (const [, , read] of Object.values(fields))
    assert.deepEqual(await key.run(read!), { up: 3, note: "none" });
  assert.deepEqual([...seen], ['{"up":4,"note":"none"}']);
});

test("migrate can rename a column in steps, although the schema drops the old ones", async (t) => {
  const key = await keyWith(t, plain, 3);
  const paths = ["days", "hosts", "last", "cells"].map((name) => fields[name]!);
  await key.run((state) => paths.forEach(([, write]) => write(state, { up: 0, minutes: 2 })));
  const migrate = (state: any, from: number) => {
    for (const [, write, read] of paths) {
      const row = (): any => read!(state);
      if (from < 2) write(state, { seconds: row().minutes * 60 });
      if (from < 3) write(state, { up: row().seconds * 1_000, unknown: 1 });
    }
  };
  await key.deploy(checkedWith(), { version: 3, migrate });
  await key.run((state) => state.settings.update({ up: 1 }));
  await key.deploy(plain);
  for (const [, , read] of paths)
    assert.deepEqual(await key.ask(read!), { up: 120_000, note: "none" });
});

test("migrate fails if it leaves a value that it wrote unfit", async (t) => {
  const key = await keyWith(t, plain, 3);
  await key.run(writeAll({ up: 3 }));
  let work: Work;
  await key.deploy(checkedWith(), { version: 2, migrate: (state: unknown) => void work(state) });
  for (const [name, [, write]] of Object.entries(fields)) {
    work = (state) => write(state, { up: "three" });
    await assert.rejects(key.run(Boolean), new RegExp(`does not fit the schema of ${name};`));
  }
});

/** Stores a value in every field with a newer schema, and then returns to an older one. */
async function rolledBack(t: TestContext, Older: StandardSchema<any, any>, data: object) {
  const shapeOf = (inner: any) => {
    const Day = z.object({
      up: z.number().default(0),
      note: z.string().default(""),
      data: inner.nullable().default(null),
    });
    return checkedWith({ Day, Settings: Day });
  };
  const key = await keyWith(t, shapeOf(z.any()), 3);
  await key.run(writeAll({ up: 1, data }));
  await key.deploy(shapeOf(Older));
  /** Checks what is stored in every field. */
  async function expect(wanted: unknown): Promise<void> {
    await key.deploy(shapeOf(z.any()));
    for (const [place, , read] of Object.values(fields))
      assert.deepEqual((await key.ask(read!)).data, wanted, place);
    await key.deploy(shapeOf(Older));
  }
  return { ...key, expect };
}

const Order = z.object({
  address: z.object({ city: z.string() }).nullable(),
  lines: z.array(z.object({ sku: z.string() })),
});
const order = { credit: 80, address: { city: "Graz", zip: "8010" }, lines: [{ sku: "a", off: 5 }] };
const movedTo = (city: string) => ({ address: { city }, lines: [{ sku: "a" }] });

test("a value that is read and written back keeps the columns that the schema hid, at any depth", async (t) => {
  const key = await rolledBack(t, Order, order);
  for (const [, write, ...reads] of Object.values(fields))
    for (const read of reads)
      await key.run((state) => {
        for (const city of ["Linz", "Wien"]) {
          write(state, { ...(read(state) as object), data: movedTo(city) });
          assert.deepEqual((reads[0]!(state) as any).data, movedTo(city));
        }
      });
  await key.expect({ ...order, address: { city: "Wien", zip: "8010" } });
  for (const [, write, read] of Object.values(fields))
    await key.run((s) =>
      write(s, { ...(read!(s) as object), data: { ...movedTo(""), address: null } }),
    );
  await key.expect({ ...order, address: null });
});

test("a changed array with hidden columns is refused, and a write without a read drops them", async (t) => {
  const key = await rolledBack(t, Order, order);
  const data = { ...movedTo("Graz"), lines: [{ sku: "b" }, { sku: "a" }] };
  for (const [place, write, read] of Object.values(fields))
    await assert.rejects(
      key.run((state) => write(state, { ...(read!(state) as object), data })),
      (error: any) =>
        error.message.includes(`${place}.data.lines.0.off: the write changes an array`),
    );
  await key.expect(order);
  await key.run(writeAll({ up: 1, data }));
  await key.expect(data);
});

test("deleting a value drops its hidden columns, although it was read", async (t) => {
  const key = await rolledBack(t, Order, order);
  await key.run((state) => {
    for (const [, , read] of Object.values(fields)) read!(state);
    state.days.delete(1);
    state.hosts.clear();
    for (const map of [state.cells, state.records]) map.delete("a");
    for (const name of ["days", "hosts", "cells", "records"])
      fields[name]![1](state, { up: 1, data: movedTo("Wien") });
  });
  await key.run((s) =>
    ["last", "settings"].forEach((name) => fields[name]![1](s, { up: 1, data: movedTo("Wien") })),
  );
  await key.expect(movedTo("Wien"));
});

test("hidden columns follow their values when a handler swaps rows", async (t) => {
  const Row = z.object({ name: z.string() });
  const key = await keyWith(t, { rows: crdt.table(Row.extend({ credit: z.number() })) }, 3);
  await key.run(({ rows }) => {
    rows.set(1, { name: "Ann", credit: 80 });
    rows.set(2, { name: "Bob", credit: 5 });
  });
  await key.deploy({ rows: crdt.table(Row) });
  await key.run(({ rows }) => {
    const [ann, bob] = [rows.get(1), rows.get(2)];
    rows.set(1, bob);
    rows.set(2, { ...ann, name: "Anna" });
    rows.set(1, { name: `${rows.get(1).name}by` });
  });
  await key.deploy({ rows: crdt.table(Row.loose()) });
  assert.deepEqual(await key.ask(({ rows }) => rows.range()), [
    [1, { name: "Bobby", credit: 5 }],
    [2, { name: "Anna", credit: 80 }],
  ]);
});

test("a column that the schema renames is not kept, because it would override the new one", async (t) => {
  const renamed = (row: any) => ("prio" in row ? { ...row, priority: row.prio } : row);
  const Item = z.preprocess(renamed, z.object({ priority: z.number() }));
  const Older = z.object({ one: Item, all: z.array(Item) });
  const key = await rolledBack(t, Older, { one: { prio: 1, newer: true }, all: [{ prio: 1 }] });
  const data = { one: { priority: 2 }, all: [{ priority: 2 }] };
  for (const [, write, read] of Object.values(fields))
    await key.run((state) => write(state, { ...(read!(state) as object), data }));
  await key.expect({ ...data, one: { priority: 2, newer: true } });
});

test("a write says that a property which is undefined counts as missing", async (t) => {
  const key = await keyWith(t, { days: crdt.table(v.object({ a: v.undefinedable(v.number()) })) });
  await assert.rejects(
    key.run((state) => state.days.set(1, { a: undefined })),
    /undefined counts as missing/,
  );
});

test("update writes only its fields, so a merge can break a rule, and another update mends it", async (t) => {
  const Span = z
    .object({ from: z.number().default(0), to: z.number().default(10) })
    .refine(({ from, to }) => from < to, "from must be below to");
  let changes = {};
  const range = defineFunction({
    state: { span: crdt.record(Span) },
    whenSplit: "serve",
    handlers: { update: (ctx) => ctx.state.span.update(changes) },
    queries: { span: (ctx) => ctx.state.span.value },
  });
  const cluster = await createTestCluster({ functions: { range } });
  t.after(() => cluster[Symbol.asyncDispose]());
  const update = (node: string, given: object) => (
    (changes = given),
    cluster.node(node).get("range", "r").update()
  );
  const [a, b, c] = cluster.ownersOf("range", "r") as string[];
  await assert.rejects(update(a!, { from: 11 }), /from must be below to/);
  cluster.split([a!, b!], [c!]);
  await cluster.advance(20_000);
  await update(a!, { from: 7 });
  await update(c!, { to: 5 });
  cluster.heal();
  await cluster.settled();
  await assert.rejects(cluster.client.get("range", "r").span(), /range\/r span \(from must be/);
  await update(a!, { to: 8 });
  assert.deepEqual(await cluster.client.get("range", "r").span(), { from: 7, to: 8 });
});

test("a changed copy must be written back, whatever the schema makes of it", async (t) => {
  const key = await keyWith(t, plain, 3);
  await key.run(writeAll({ up: 3 }));
  await key.deploy(checkedWith());
  for (const [, write, read] of Object.values(fields)) {
    const change = (state: any) => Object.assign(read!(state) as object, { note: " none " });
    await assert.rejects(
      key.run((state) => void change(state)),
      { code: "invalid_argument" },
    );
    await key.run((state) => write(state, change(state)));
  }
});

const Anything = z.any();
for (const [flaw, column, message] of [
  [
    "is asynchronous",
    z
      .number()
      .default(0)
      .refine(() => Promise.resolve(true)),
    /a promise/,
  ],
  ["throws", Anything.default(0).transform(() => assert.fail("no luck")), /\(no luck\)/],
  ["makes a Date", z.coerce.date().prefault(0), /output\.n: Date is not a value/],
  ["has a random default", z.number().default(Math.random), /\.n: .* another output each time/],
  ["has the time as a default", z.number().default(Date.now), /\.n: .* another output each time/],
  [
    "doubles",
    z
      .number()
      .default(1)
      .transform((n) => n * 2),
    /\.n: .* changes its own output/,
  ],
  ["rejects its default", z.email().default(""), /\.n \(.* rejects its own output/],
  [
    "changes its input in place",
    Anything.prefault(() => [0]).transform((list) => (list.push(0), list)),
    /changes its own output/,
  ],
] as const) {
  test(`a schema that ${flaw} is refused in a definition, a write and a read`, async (t) => {
    const Row: StandardSchema<any, any> = z.object({ n: column });
    assert.throws(() => crdt.record<any>(Row), message);
    assert.throws(() => crdt.register(Row, {}), message);
    const key = await keyWith(t, { days: crdt.table() }, 3);
    await key.run((state) => state.days.set(1, {}));
    await key.deploy({ days: crdt.table(Row) });
    await assert.rejects(
      key.ask((state) => state.days.get(1)),
      message,
    );
    await assert.rejects(
      key.run((state) => state.days.set(2, {})),
      message,
    );
  });
}

test("a nested default that reads the clock is refused, although another row has passed", async (t) => {
  const Row = z.object({
    n: z.number().default(0),
    at: z.object({ ms: z.number().default(Date.now) }),
  });
  const key = await keyWith(t, { days: crdt.table(Row) });
  await key.run((state) => state.days.set(1, { at: { ms: 1 } }));
  for (let round = 0; round < 3; round++)
    await assert.rejects(
      key.run((state) => state.days.set(2, { at: {} })),
      /another output/,
    );
});

test("a record needs a default for each field, and a register an initial value", () => {
  const example = /as in crdt\.record\(z\.object/;
  assert.throws(() => crdt.record(z.object({ name: z.string() })), /initial\.name \(/);
  assert.throws(() => crdt.record(z.object({ name: z.string() })), example);
  assert.throws(() => crdt.record(z.object({})), example);
  for (const schema of [z.int(), z.int().optional(), v.number(), type("number")])
    assert.throws(() => crdt.register(schema), /as in crdt\.register\(z\.int\(\), 0\)/);
  assert.throws(() => crdt.register(z.int(), 0.5), /initial \(/);
  assert.equal(crdt.register(z.int().default(4)).default, 4);
  assert.equal(crdt.register(z.string().trim(), " a ").default, "a");
  assert.equal(crdt.register(v.nullable(v.number()), null).default, null);
});

test("an import checks each value and stores it as given, and callers learn only the field", async () => {
  const handlers = { put: (ctx: any, row: unknown) => ctx.state.days.set("secret", row) };
  const monitor = defineFunction({ state: checkedWith(), handlers });
  const later = defineFunction({
    state: checkedWith(),
    version: 2,
    migrate: () => undefined,
    handlers,
  });
  const functions = { monitor, later };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, exposeErrors: false });
  const { time } = cluster;
  const life = cluster.start("a", { join: [] });
  await time.sleep(3_000);
  const node = life.node!;
  const warnings: string[] = [];
  const how = { replaceBefore: 4e12, warn: (text: string) => void warnings.push(text) };
  const write = (parts: object) =>
    time.settled(node.writeState({ function: "monitor", key: "m", state: {}, ...parts }, how));
  const partsOf = (value: unknown) => ({
    days: { rows: { days: [[1, value]] } },
    hosts: { state: { hosts: { a: value } } },
    last: { state: { last: value } },
    settings: { state: { settings: value } },
    cells: { state: { cells: { a: value } } },
    records: { state: { records: { a: value } } },
  });
  for (const [field, parts] of Object.entries(partsOf({ up: "three" })))
    await assert.rejects(write(parts), failsAt("invalid_argument", fields[field]![0]));
  for (const parts of Object.values(partsOf({ up: 3 }))) await write(parts);
  await write(partsOf({ up: 3, newer: true }).days);
  const [entry] = await time.settled(collect(node.exportState()));
  assert.deepEqual([...entry!.rows!["days"]!], [[1, { up: 3, newer: true }]]);
  assert.deepEqual(warnings, []);

  await write({ function: "later", version: 1, ...partsOf({ up: "three" }).days });
  assert.match(warnings.join(), /state\.days does not fit its schema.* unless migrate repairs it/);

  const client: any = await time.settled(cluster.connect(["a"]));
  await assert.rejects(time.settled(client.get("monitor", "m").put({ up: "three" })), {
    message: "monitor/m put: the value does not fit the schema of days",
  });
});
