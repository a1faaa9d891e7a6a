/** A node's index against plain filtering and sorting, on seeded random rows, writes and searches. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { IndexValue } from "../../../src/definition/search.ts";
import type { Found } from "../../../src/features/search/query/answer.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { parseQuery, type FindQuery } from "../../../src/features/search/query/query.ts";
import { plainCell, type Row } from "../../../src/features/search/query/row.ts";
import { SortedList } from "../../../src/features/search/query/sorted-list.ts";
import type { Subtotal } from "../../../src/features/search/query/sums.ts";
import { searchTables, type Scope } from "../../../src/features/search/query/table-search.ts";
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { caseCount } from "../../support/is-thorough.ts";

const firstSeed = Number(process.env["TEST_SEED"] ?? 1) * 1_000;
const names = ["a", "b", "list"];
/** Values of all types, in their order. */
const values: IndexValue[] = [null, false, true, -1, 0, 2.5, 10, "", "x", "xy", "y"];
/** Conditions, each with the values that meet it. */
const conditions: (readonly [unknown, IndexValue[]])[] = [
  [null, [null]],
  [0, [0]],
  ["x", ["x"]],
  [{ gt: 0 }, [2.5, 10]],
  [{ gte: -1, lt: 10, ne: 0 }, [-1, 2.5]],
  [{ lte: "x" }, ["", "x"]],
  [{ prefix: "x" }, ["x", "xy"]],
  [{ gt: 5, lt: 1 }, []],
  [{}, values],
  [{ ne: null }, values.slice(1)],
  [{ ne: 0 }, values.filter((value) => value !== 0)],
  [{ in: [] }, []],
  [{ in: ["y", 0, "y", "none", true] }, [true, 0, "y"]],
  [{ in: [0, 10, "x"], gt: 1 }, [10]],
  [{ in: Array.from({ length: 1_100 }, (_, number) => number) }, [0, 10]],
  [{ notIn: [] }, values],
  [{ notIn: ["y", 0, "y", "none", true] }, [null, false, -1, 2.5, 10, "", "x", "xy"]],
  [{ notIn: [null, false, true, -1, 0, 10, "", "x", "xy"], ne: "y" }, [2.5]],
  [{ notIn: [-1, 2.5, "x"], gte: 0 }, [0, 10]],
  [
    { notIn: Array.from({ length: 1_100 }, (_, number) => number) },
    values.filter((value) => value !== 0 && value !== 10),
  ],
  [{ contains: "Y" }, ["xy", "y"]],
  [{ contains: "" }, ["", "x", "xy", "y"]],
  [{ contains: "y", prefix: "x" }, ["xy"]],
  [{ contains: "x", notIn: ["x"] }, ["xy"]],
  [{ contains: "1", in: [10, "x"] }, []],
];

function excludedBy(condition: unknown): unknown[] {
  const { ne, notIn = [] } = (condition ?? {}) as { ne?: unknown; notIn?: unknown[] };
  return [ne, ...notIn];
}

function start(table: IndexTable, search: object, scope?: Scope) {
  return searchTables(parseQuery(search, "f", names) as FindQuery, () => [
    { table, scope },
  ]) as Generator<void, Found>;
}

function finish(steps: Generator<void, Found>, inPause?: () => void): Found {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
    inPause?.();
  }
}

function elements(row: Row, name: string): IndexValue[] {
  const all = [plainCell(row.values[name])].flat();
  return all.length === 0 ? [null] : all;
}

function world(seed: number) {
  const random = seededRandom(seed, "index");
  const pick = <T>(list: readonly T[]): T => list[randomBelow(random, list.length)]!;
  const keyCount = [40, 400, 1_500][seed % 3]!;
  const table = new IndexTable(names);
  const rows = new Map<string, Row>();
  const write = (): void => {
    const key = String(randomBelow(random, keyCount));
    const list = Array.from({ length: pick([0, 1, 2, 4]) }, () => pick(values));
    const fresh: Row["values"] = { a: pick(values), b: pick(values), list };
    const changed = pick(names);
    const row = { key, values: { ...fresh, ...rows.get(key)?.values, [changed]: fresh[changed]! } };
    if (random() < 0.1) rows.delete(key);
    else if (seed % 2 === 1 || random() >= 0.1) rows.set(key, row);
    else rows.set(key, { key, values: { ...row.values, a: null }, unindexed: ["a"] });
    table.set(Number(key) % 4, key, rows.get(key)?.values, rows.get(key)?.unindexed);
  };
  const change = (count = 20): void => void Array.from({ length: count }, write);
  const filter = () => {
    const drawn = names
      .filter(() => random() < 0.4)
      .map((name) => [name, pick(conditions)] as const);
    const prefix = pick(["", "", "", "1", "12"]);
    const scope = random() < 0.2 ? { id: "even", partitions: new Set([0, 2]) } : undefined;
    const where = Object.fromEntries(drawn.map(([name, [condition]]) => [name, condition]));
    const mayMatch = (row: Row): boolean =>
      row.key.startsWith(prefix) &&
      (!scope || Number(row.key) % 2 === 0) &&
      drawn.every(
        ([name, [condition, meeting]]) =>
          row.unindexed?.[0] === name ||
          (elements(row, name).some((one) => meeting.includes(one)) &&
            !elements(row, name).some((one) => excludedBy(condition).includes(one))),
      );
    const expect = (by?: string, order?: string) => {
      const all = [...rows.values()].filter(mayMatch);
      const wanted = all.filter((row) => !row.unindexed || !("a" in where || by === "a"));
      return {
        wanted,
        leftOutCount:
          order === "a" ? all.filter((row) => row.unindexed).length : all.length - wanted.length,
      };
    };
    return { where, prefix, scope, expect };
  };
  change(2 * keyCount);
  return { table, rows, pick, change, filters: Array.from({ length: 25 }, filter) };
}

test("a page and its count are exact, whatever is written while the search pauses", () => {
  for (let seed = firstSeed; seed < firstSeed + caseCount(12); seed++) {
    const { table, rows, pick, change, filters } = world(seed);
    for (let round = 0; round < 100; round++) {
      change();
      const { where, prefix, scope, expect } = pick(filters);
      const [order, descending] = [pick([undefined, ...names]), pick([true, false])];
      const [offset, limit] = [pick([0, 0, 3, 70]), pick([1, 7, 2_000])];
      const after = pick([undefined, pick([...rows.values()])]);
      const options = { prefix, order, descending, offset, limit, after, count: true };
      const found = finish(start(table, { type: "find", where, options }, scope), change);
      const { wanted, leftOutCount } = expect(undefined, order);
      const rank = (row: Row) =>
        Math.min(...elements(row, order ?? "").map((one) => values.indexOf(one)));
      const label = (row: Row): string => rank(row).toString(36) + row.key;
      const labeled = new Map(wanted.map((row) => [label(row), row]));
      const rising = [...labeled.keys()].sort();
      const rest = (descending ? rising.reverse() : rising)
        .filter((own) => !after || (descending ? own < label(after) : own > label(after)))
        .slice(offset);
      const items = rest.slice(0, limit).map((own) => labeled.get(own));
      assert.deepEqual(
        [found.part, found.count, found.leftOut?.count ?? 0],
        [{ items, hasMore: rest.length > limit }, wanted.length, leftOutCount],
        `seed ${seed}, round ${round}`,
      );
    }
  }
});

test("a total counts a key once, and once under each distinct element", () => {
  for (let seed = firstSeed; seed < firstSeed + 6; seed++) {
    const { table, pick, change, filters } = world(seed);
    for (let round = 0; round < 60; round++) {
      change();
      const [{ where, prefix, scope, expect }, by] = [pick(filters), pick(["a", "list"])];
      const search = { type: "total", where, options: { prefix, by, sum: "b" } };
      const { part, overall } = finish(start(table, search, scope), change);
      const { wanted } = expect(by);
      const subtotal = (value: IndexValue, own: readonly Row[]) => {
        const amounts = own.map((row) => row.values["b"]).filter((b) => typeof b === "number");
        return own.length === 0 ? [] : [[value, own.length, amounts.reduce((x, y) => x + y, 0), 0]];
      };
      const groups = values.flatMap((value) =>
        subtotal(
          value,
          wanted.filter((row) => elements(row, by).includes(value)),
        ),
      );
      const sorted = (part as Subtotal[]).sort(([x], [y]) => values.indexOf(x) - values.indexOf(y));
      assert.deepEqual([sorted, overall], [groups, subtotal(null, wanted)], `seed ${seed}`);
    }
  }
});

test("a sorted list keeps its order while it grows by several levels and empties again", () => {
  const random = seededRandom(firstSeed, "list");
  const list = new SortedList<{ key: string }>();
  let items = Array.from({ length: 8_000 }, (_, at) => ({ key: String(at), value: random() }));
  for (const item of items) list.add(item.value, item);
  for (items.sort((a, b) => a.value - b.value); items.length > 0;) {
    for (const [at, item] of items.entries()) {
      assert.equal(list.itemAt(at), item);
      assert.equal(list.seekAfter(item.value, item.key), at + 1);
    }
    const gone = new Set(items.filter(() => random() < 0.7));
    for (const item of gone) list.delete(item.value, item);
    items = items.filter((item) => !gone.has(item));
  }
  assert.equal(list.size, 0);
});

test("long work pauses, a repeated search reads little, and views stay within their bound", (t) => {
  const table = new IndexTable(names);
  for (let b = 0; b < 20_000; b++) table.set(b % 4, `k${b}`, { a: b % 2, b, list: ["x"] });
  const page = { order: "b", descending: true, limit: 10, count: true };
  for (const search of [
    { type: "find", where: { list: "x" }, options: { ...page, offset: 19_000 } },
    { type: "find", where: { a: { in: [0, 1] } }, options: page },
    { type: "find", where: {}, options: { ...page, prefix: "k1" } },
    { type: "find", where: { list: { contains: "X" } }, options: page },
    { type: "total", where: {}, options: { by: "a" } },
  ]) {
    assert.ok([...start(table, search)].length > 20);
    const { mock } = t.mock.method(SortedList.prototype, "itemAt");
    finish(start(table, search));
    assert.ok(mock.callCount() < 20);
    mock.restore();
  }
  const options = { order: "b", offset: 19_999, brief: true };
  const { part } = finish(start(table, { type: "find", where: { a: { gte: 0 } }, options }));
  assert.deepEqual(part, { items: [{ key: "k19999", values: { b: 19_999 } }], hasMore: false });
  for (let round = 0; round < 12; round++) {
    const where = { a: { in: [0, ...Array.from({ length: 1_000 }, (_, at) => `${round}/${at}`)] } };
    finish(start(table, { type: "find", where, options: page }));
  }
  assert.ok(table.views.bytes <= table.rowBytes);
  let stepCount = 0;
  for (; table.countOf(1) > 0; stepCount++) table.sweep((partition) => partition === 1);
  assert.deepEqual([stepCount > 100, table.size], [true, 15_000]);
});
