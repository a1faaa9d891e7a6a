/** What one turn sees of a table, and the limits that it meets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../src/definition/define-function.ts";
import { crdt, type Live } from "../../src/definition/kinds.ts";
import type { RowConditions, RowKey } from "../../src/definition/table.ts";
import { checkValue } from "../../src/model/value-check.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { plainOf } from "../../src/state/plain.ts";
import { TableNode } from "../../src/state/tables/table-node.ts";

const shape = { rows: crdt.table(), more: crdt.table(), map: crdt.map<string>() };
type Change = (state: Live<typeof shape>) => unknown;

function draftOf(entity: Entity, writer = 2): Draft<typeof shape> {
  return new Draft({ entity, shape, writer, hybridTime: entity.hybridTime + 1 });
}

function commit(entity: Entity, change: Change, writer = 2): Entity {
  const draft = draftOf(entity, writer);
  change(draft.live);
  entity.apply(draft.finish()!);
  return entity;
}

const abc = (): Entity =>
  commit(Entity.create("f/k"), ({ rows }) => {
    for (const key of "abc") rows.set(key, { n: 1 });
  });
const keysOf = (rows: [unknown, unknown][]): string => rows.map(([key]) => key).join("");
const large = "x".repeat(1_000_000);

test("a turn sees its own rows, and the entity sees none before the commit", () => {
  const entity = abc();
  const draft = draftOf(entity, 4);
  const { rows } = draft.live;
  rows.delete("a");
  rows.set("b", null);
  rows.set("d", 4);
  rows.set("e", 5);
  assert.equal(keysOf(rows.range({ lt: undefined })), "bcde");
  rows.delete("e");
  assert.equal(keysOf(rows.range({ descending: true, limit: 2 })), "dc");
  assert.deepEqual(
    [rows.size, rows.count({ gt: "b" }), rows.count({ gt: "c", lt: "b" })],
    [3, 2, 0],
  );
  assert.deepEqual([rows.has("a"), rows.get("b"), rows.range({ limit: 0 })], [false, null, []]);
  assert.equal(keysOf(draftOf(entity).view.rows.range()), "abc");
  rows.clear();
  rows.set("c", 3);
  assert.deepEqual(draft.plain().rows, { size: 1 });
  entity.apply(draft.finish()!);
  assert.deepEqual(draftOf(entity).view.rows.range(), [["c", 3]]);
  assert.deepEqual(plainOf(entity, shape), { rows: { size: 1 }, more: { size: 0 }, map: {} });
  assert.throws(() => rows.range(), { code: "cancelled" });
});

test("a turn that waits sees the rows that a merge brings, and removes only what it saw", () => {
  const entity = abc();
  const draft = draftOf(entity);
  draft.live.rows.delete("a");
  assert.equal(draft.live.rows.size, 2);
  commit(entity, ({ rows }) => rows.set("a", 2), 3);
  commit(entity, ({ rows }) => rows.set("d", 2), 3);
  assert.equal(keysOf(draft.live.rows.range()), "bcd");
  assert.equal(draft.live.rows.size, 3);
  entity.apply(draft.finish()!);
  assert.equal(keysOf(draftOf(entity).view.rows.range()), "abcd");
});

test("deleting the key forgets the turn's rows, and what they counted", () => {
  const draft = draftOf(abc());
  draft.live.rows.set("d", large);
  assert.equal(draft.live.rows.size, 4);
  draft.delete();
  draft.live.rows.set("e", large);
  assert.equal(keysOf(draft.live.rows.range()), "e");
});

test("reads between thousands of writes apply each write once", (t) => {
  const write = t.mock.method(TableNode.prototype, "write");
  const { rows } = draftOf(Entity.create("f/k")).live;
  for (let n = 1; n <= 2_000; n++) {
    rows.set(-n, n);
    assert.deepEqual([rows.count({ lt: 0 }), rows.range({ limit: 1 })], [n, [[-n, n]]]);
  }
  rows.set(0, 0);
  assert.equal(rows.size, 2_001);
  assert.equal(write.mock.callCount(), 2_000);
  assert.equal(rows.range().length, 2_001);
});

test("values are copies, and one that is changed but not written back is noticed", () => {
  const draft = draftOf(abc());
  const { rows } = draft.live;
  const value = rows.range()[0]![1] as { n: number };
  value.n = 2;
  assert.equal(rows.get("a"), value);
  assert.deepEqual(draft.unsaved?.path, ["o/rows"]);
  rows.set("a", value);
  assert.equal(draft.unsaved, undefined);
  value.n = 3;
  (draft.view.rows.get("a") as { n: number }).n = 4;
  assert.deepEqual(rows.get("a"), { n: 2 });
});

test("ordinary mistakes are refused with advice that every caller sees", () => {
  const draft = draftOf(commit(Entity.create("f/k"), ({ rows }) => rows.set([1, "a"], 1)));
  const { rows } = draft.live;
  const mistakes: [() => unknown, RegExp][] = [
    [() => rows.set([new Date()] as never, 1), /^rows: .*date\.getTime.*date\.toISOString/],
    [() => (rows.set as (...words: unknown[]) => void)("a", 3, {}), /set\(\[a, b\], value\)/],
    [() => rows.set(NaN, 1), /^rows: .*got NaN/],
    [() => rows.get({} as never), /^rows: .*got an object/],
    [() => rows.delete([undefined] as never), /got undefined/],
    [() => rows.has([[1]] as never), /array inside an array/],
    [() => rows.set("é".repeat(257), 1), /512 bytes/],
    [() => rows.set("\ud800", 1), /unpaired surrogate/],
    [() => rows.set(Array.from("123456789"), 1), /at most 8 items/],
    [() => rows.set("a", undefined as never), /undefined/],
    [() => rows.range({ decending: true } as never), /did you mean 'descending'/],
    [() => rows.count({ limit: 1 } as never), /unknown option 'limit'/],
    [() => rows.range(5 as never), /conditions are an object/],
    [() => rows.range({ descending: "no" as never }), /true or false/],
    [() => rows.range({ limit: 10_001 }), /0 to 10,000; to read on/],
    [() => rows.range({ prefix: 1 as never }), /prefix must be/],
    [() => rows.count({ gte: 1 }), /write \{ gte: \[value\] \}/],
    [() => (rows.clear as (range: object) => void)({ lt: [1] }), /takes no conditions/],
    [() => [...(rows as unknown as [])], /use range/],
    [() => checkValue(rows, "result"), /table\.range\(\)/],
    [() => Object.assign(rows, { a: 1 }), /use set\(key, value\)/],
    [() => (draft.view.rows as typeof rows).clear(), /queries cannot write/],
  ];
  for (const [mistake, problem] of mistakes)
    assert.throws(mistake, { code: "invalid_argument", problem });
  assert.equal(draft.finish(), undefined);
  const state = { nested: crdt.map(crdt.table()) as never };
  assert.throws(() => defineFunction({ state, handlers: {} }), /a map cannot hold tables/);
});

test("a turn writes 1 MiB of rows, in real bytes, and a migration 8 MiB", () => {
  const draft = draftOf(Entity.create("f/k"));
  const { rows, more } = draft.live;
  rows.set(0, large);
  rows.set(0, large);
  assert.throws(() => more.set(0, "語".repeat(20_000)), { code: "too_large", problem: /1 MiB/ });
  assert.equal(more.size, 0);
  const migrated = draft.beginMigration(shape, 2).live.rows;
  assert.throws(() => migrated.set(0, large + large), /a row may take 1 MiB/);
  for (let n = 0; n < 8; n++) migrated.set(n, large);
  assert.throws(() => migrated.set(8, large), /8 MiB/);
});

test("a key's tables hold 64 MiB beside its other state, and can always shrink", (t) => {
  const clone = t.mock.method(Entity.prototype, "clone");
  const entity = Entity.create("f/k");
  for (let n = 0; n < 67; n++) commit(entity, ({ rows }) => rows.set(n, large));
  commit(entity, ({ map }) => map.set("a", large));
  const full = { code: "too_large", problem: /of 67,108,864 bytes; delete rows/ };
  assert.throws(() => commit(entity, ({ more }) => more.set(0, large)), full);
  assert.equal(clone.mock.callCount(), 0);
  assert.throws(() => commit(entity, ({ map }) => map.set("b", large)), /crdt\.table\(\)/);
  const tooMany = { code: "too_large", problem: /a limit of at most 8,/ };
  assert.throws(() => draftOf(entity).view.rows.range(), tooMany);

  // A migration that overfills the key still lets a handler delete rows.
  const [kept, freed] = [draftOf(entity), draftOf(entity)];
  for (const draft of [kept, freed]) {
    const migration = draft.beginMigration(shape, 2);
    for (const key of [0, 1]) migration.live.more.set(key, large);
    draft.buildOn(migration.endMigration(2));
  }
  assert.throws(() => kept.finish(), /with what migrate adds/);
  freed.live.rows.delete(0);
  assert.ok(freed.finish());

  // Each side of a split replaces the same row by another, so together they pass the limit.
  const sides = [3, 5].map((writer) => {
    const draft = draftOf(entity, writer);
    draft.live.more.set(writer, large);
    draft.live.rows.delete(0);
    return draft.finish()!;
  });
  for (const side of sides) entity.apply(side);
  assert.throws(() => commit(entity, ({ more }) => more.set(0, 0)), full);
  commit(entity, ({ rows }) => rows.set(1, large));
  commit(entity, ({ rows }) => rows.delete(1));
  commit(entity, ({ more }) => more.set(0, 0));
});

test("a turn deletes as many rows as fit in one message", () => {
  const entity = Entity.create("f/k");
  const keys = Array.from({ length: 25_000 }, (_, n) => String(n).padStart(512));
  for (let from = 0; from < keys.length; from += 1_000)
    commit(entity, ({ rows }) => keys.slice(from, from + 1_000).forEach((key) => rows.set(key, 0)));
  const draft = draftOf(entity, 2 ** 50);
  assert.throws(() => keys.forEach((key) => draft.live.rows.delete(key)), /or use clear\(\)/);
  assert.equal(Math.round(draft.finish()!.delta.length / 2 ** 20), 12);
});

test("a range without a limit returns all rows, or fails with a limit that works", () => {
  const entity = Entity.create("f/k");
  const fill = (from: number, count: number, value: string) =>
    commit(entity, ({ rows }) => {
      for (let key = from; key < from + count; key++) rows.set(key, value);
    });
  fill(0, 12_000, "");
  assert.equal(draftOf(entity).view.rows.range().length, 12_000);
  for (let key = 12_000; key < 12_009; key++) fill(key, 1, "x".repeat(1_000_000));
  const { rows } = draftOf(entity).view;
  const tooLarge = { code: "too_large", message: /a limit of at most 10000,/ };
  assert.throws(() => rows.range({ limit: Infinity }), tooLarge);
  const { items, cursor } = rows.page({ limit: Infinity });
  assert.deepEqual([items.length, typeof cursor], [12_000, "string"]);
  for (const limit of [-Infinity, NaN, null as never])
    assert.throws(() => rows.range({ limit }), /limit must be Infinity or a whole number/);
});

test("a bound that matches rows only by its type is refused, and no other is", () => {
  const pairs = [1, 2, 3].map((at) => [at, "id"]);
  const cases: [RowKey[], RowConditions, countOrProblem: number | string][] = [
    [[1], { lt: "0" }, "lt is a string"],
    [[1, 2, "meta"], { lt: "0" }, "lt is a string"],
    [[1, 2, []], { gte: 0, lt: [0] }, "lt is an array"],
    [["a"], { gt: 5 }, "gt is a number"],
    [[...pairs, "meta"], { gte: 9 }, "gte is a number"],
    [[...pairs, []], { gte: 9 }, "gte is a number"],
    [pairs, { lte: ["0", Infinity] }, "item 1 of lte is a string"],
    [[["tea", 5]], { prefix: ["tea"], lt: ["tea", "0"] }, "item 2 of lt is a string"],
    [[1, 2], { gte: "2020-01-01" }, "gte is a string"],
    [[1, 2], { gte: "1", lt: "3" }, "gte is a string"],
    [["2026-01-01"], { lt: 1_800_000_000_000 }, "lt is a number"],
    [pairs, { prefix: ["1"] }, "item 1 of prefix is a string"],
    [["meta"], { gte: 0, lt: 9 }, 0],
    [[1, 2], { prefix: "user:" }, 0],
    [[1, 2, "meta"], { gt: 1 }, 2],
    [[1, 2, "meta"], { lt: "meta" }, 2],
    [[1, 2, "b"], { gte: "a", lt: "c" }, 1],
    [pairs, { lt: [9] }, 3],
    [pairs, { gte: [2, -Infinity], lte: [2, Infinity] }, 1],
    [pairs, { gt: [2, Infinity] }, 1],
    [pairs, { gt: -Infinity, lt: Infinity }, 3],
    [["\uffff", ["\u{10ffff}"]], { lt: [Infinity], gte: [] }, 1],
  ];
  for (const [keys, conditions, expected] of cases) {
    const draft = draftOf(Entity.create("f/k"));
    for (const key of keys) draft.live.rows.set(key, 1);
    const count = () => draft.live.rows.range(conditions).length;
    if (typeof expected === "number") assert.equal(count(), expected, JSON.stringify(conditions));
    else assert.throws(count, { code: "invalid_argument", message: new RegExp(`: ${expected}, `) });
  }
});

test("null is the cursor of a first page, but no cutoff", () => {
  const { rows } = draftOf(abc()).live;
  assert.equal(keysOf(rows.range({ gt: null as never })), "abc");
  assert.equal(keysOf(rows.range({ lt: null as never, descending: true })), "cba");
  assert.throws(() => rows.range({ lt: null as never }), /pass undefined/);
});
