/** Tables, pages and sums against plain filtering and sorting, on seeded random rows and questions. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { IndexValue } from "../../../src/definition/search.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { answerTo, TotalMerger } from "../../../src/features/search/query/answer.ts";
import { ChangeLog } from "../../../src/features/search/query/change-log.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { compareTexts } from "../../../src/features/search/query/order.ts";
import type { Page } from "../../../src/features/search/query/page.ts";
import {
  parseQuery,
  type FindQuery,
  type Row,
  type TotalQuery,
} from "../../../src/features/search/query/query.ts";
import { Sums } from "../../../src/features/search/query/sums.ts";

const names = ["a", "b"];
/** In their order. */
const values: IndexValue[] = [null, false, true, -1, 0, 2.5, 10, "", "10", "x", "xy", "y"];
/** Each with the values that meet it. */
const conditions: (readonly [unknown, IndexValue[]])[] = [
  ...values.map((value): [unknown, IndexValue[]] => [value, [value]]),
  [{ gt: 0 }, [2.5, 10]],
  [{ gte: -1, lt: 10 }, [-1, 0, 2.5]],
  [{ lte: "x" }, ["", "10", "x"]],
  [{ prefix: "x" }, ["x", "xy"]],
  [{ prefix: "x", lt: "10" }, []],
  [{ gt: 5, lt: 1 }, []],
  [{}, values],
];

function pick<T>(random: Random, list: readonly T[]): T {
  return list[randomBelow(random, list.length)]!;
}

function world(seed: number) {
  const random = seededRandom(seed, "search");
  const tables = [0, 1, 2].map(() => new IndexTable(names));
  const rows = new Map<string, Row>();
  const drawn = names
    .filter(() => random() < 0.6)
    .map((name) => [name, pick(random, conditions)] as const);
  const prefix = pick(random, ["", "", "1"]);
  return {
    random,
    tables,
    prefix,
    where: Object.fromEntries(drawn.map(([name, [condition]]) => [name, condition])),
    wanted: () =>
      [...rows.values()].filter(
        (row) =>
          row.key.startsWith(prefix) &&
          drawn.every(([name, [, meeting]]) => meeting.includes(row.values[name]!)),
      ),
    change() {
      for (let step = 0; step < 400; step++) {
        const number = randomBelow(random, 300);
        const key = String(number);
        if (random() < 0.2) rows.delete(key);
        else rows.set(key, { key, values: { a: pick(random, values), b: pick(random, values) } });
        tables[number % 3]!.set(key, rows.get(key)?.values);
      }
    },
  };
}

describe("search", () => {
  it("finds what filtering and sorting find, whatever the size of pages", () => {
    for (let seed = 1; seed <= 300; seed++) {
      const made = world(seed);
      const { random, tables, where, prefix } = made;
      made.change();
      const [order, descending] = [pick(random, [undefined, ...names]), random() < 0.5];
      const found: Row[] = [];
      for (let hasMore = true; hasMore;) {
        const options = {
          prefix,
          order,
          descending,
          after: found.at(-1),
          limit: pick(random, [1, 7, 99]),
        };
        const query = parseQuery({ type: "find", where, options }, "f", names) as FindQuery;
        const answer = answerTo(query);
        for (const table of tables) answer.add(table.find(query, pick(random, [1, 3, 50])));
        const page = answer.result() as Page<Row>;
        found.push(...page.items);
        ({ hasMore } = page);
      }
      const rank = (row: Row): number => values.indexOf(row.values[order ?? ""]!);
      const wanted = made.wanted().sort((a, b) => rank(a) - rank(b) || (a.key < b.key ? -1 : 1));
      assert.deepEqual(found, descending ? wanted.reverse() : wanted, `seed ${seed}`);
    }
  });

  it("keeps totals equal to a plain count while rows change", () => {
    for (let seed = 1; seed <= 100; seed++) {
      const made = world(seed);
      const options = { prefix: made.prefix, by: "a", sum: "b" };
      const query = parseQuery({ type: "total", where: made.where, options }, "f", names);
      for (let round = 0; round < 3; round++) {
        made.change();
        const total = new TotalMerger();
        for (const table of made.tables) total.add(table.total(query as TotalQuery).subtotals());
        const wanted = values.flatMap((value) => {
          const own = made.wanted().filter((row) => row.values["a"] === value);
          const amounts = own.map((row) => row.values["b"]).filter((b) => typeof b === "number");
          const sum = amounts.reduce((all, amount) => all + amount, 0);
          return own.length === 0 ? [] : [{ value, count: own.length, sum }];
        });
        assert.deepEqual(total.sums.groups(), wanted, `seed ${seed}`);
      }
    }
  });

  it("leaves no trace in a sum of a large number that was taken out", () => {
    const sums = new Sums();
    sums.add("a", 1, 0.1);
    sums.add("a", 1, 1e15);
    sums.add("a", -1, -1e15);
    assert.deepEqual(sums.overall(), { count: 1, sum: 0.1 });
  });

  it("refuses more than 100,000 groups", () => {
    const total = new TotalMerger();
    total.add(Array.from({ length: 100_000 }, (_, value) => [value, 1, 0, 0]));
    assert.throws(() => total.add([["more", 1, 0, 0]]), { code: "too_large" });
  });

  it("orders texts as their UTF-8 bytes are", () => {
    const random = seededRandom(1, "texts");
    const letters = ["", "a", "é", "\ud7ff", "\ue000", "\uffff", "😀", "😁", "𐀀"];
    const text = (): string => pick(random, letters) + pick(random, letters);
    for (let round = 0; round < 2_000; round++) {
      const [a, b] = [text(), text()];
      assert.equal(Math.sign(compareTexts(a, b)), Buffer.compare(Buffer.from(a), Buffer.from(b)));
    }
  });

  it("answers any question, or refuses it as an invalid argument", () => {
    const made = world(1);
    made.change();
    const { random } = made;
    const words = [
      ...names,
      "gt",
      "prefix",
      "after",
      "key",
      "values",
      "order",
      "limit",
      "by",
      "sum",
    ];
    const anything = (depth: number): unknown =>
      depth === 0 || random() < 0.3
        ? pick(random, [...values, ...names, [], {}])
        : { [pick(random, words)]: anything(depth - 1) };
    let answeredCount = 0;
    for (let round = 0; round < 10_000; round++) {
      const type = pick(random, ["find", "total", "keys", 1]);
      const input = { type, where: anything(2), options: anything(2) };
      try {
        const query = parseQuery(input, "f", names);
        if (query.type === "find") made.tables[0]!.find(query, 3);
        if (query.type === "total") made.tables[0]!.total(query);
        answeredCount += 1;
      } catch (error) {
        const isRefusal = error instanceof LatticeError && error.code === "invalid_argument";
        assert.ok(isRefusal, `${JSON.stringify(input)}: ${String(error)}`);
      }
    }
    assert.ok(answeredCount > 50);
  });

  it("says whom changes concern, and everybody where it has forgotten them", () => {
    const filters = [1, 2].map((a) =>
      parseQuery({ type: "find", where: { a }, options: {} }, "f", names),
    );
    const log = new ChangeLog(100);
    const row = { key: "k", values: { a: 1 } };
    log.add([row]);
    assert.deepEqual(log.touches(100, filters), [true, false]);
    assert.deepEqual(log.touches(101, filters), [false, false]);
    for (let count = 0; count < 20_000; count++) log.add([row]);
    assert.deepEqual(log.touches(101, filters), [true, true]);
    const { position } = log;
    log.reset();
    assert.deepEqual(log.touches(position, filters), [true, true]);
  });
});
