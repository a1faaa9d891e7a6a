/** The parts of a search: its parser, sums and the order of texts. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import type { IndexValue } from "../../../src/definition/search.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow, type Random } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { TotalMerger } from "../../../src/features/search/query/answer.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { compareTexts } from "../../../src/features/search/query/order.ts";
import { matches, parseQuery } from "../../../src/features/search/query/query.ts";
import { searchTables } from "../../../src/features/search/query/table-search.ts";
import { Sums } from "../../../src/features/search/query/sums.ts";

const names = ["a", "b"];
const values: IndexValue[] = [null, false, true, -1, 0, 2.5, 10, "", "10", "x", "xy", "y"];

function pick<T>(random: Random, list: readonly T[]): T {
  return list[randomBelow(random, list.length)]!;
}

describe("search", () => {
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

  it("finds a part of a text in either case, but minds accents and knows no wildcards", () => {
    const has = (a: string, contains: string): boolean =>
      matches(parseQuery({ type: "find", where: { a: { contains } }, options: {} }, "f", names), {
        key: "k",
        values: { a },
      });
    const found = "myShop.example=SHOP ÉCOLE=éco Привет=ИВ ΟΔΟΣ=οδος οδοστρωτήρας=ΟΔΟΣ İzmir=iz";
    for (const pair of `${found} STRAẞE=ße 𐐀=𐐨 100%=0% a\\b=\\`.split(" "))
      assert.ok(has(...(pair.split("=") as [string, string])), pair);
    for (const pair of "école=eco straße=ss ısı=I abc=a_c abc=a%c abc=a.c".split(" "))
      assert.ok(!has(...(pair.split("=") as [string, string])), pair);
  });

  it("answers any question, or refuses it as an invalid argument", () => {
    const random = seededRandom(1, "search");
    const table = new IndexTable(names);
    for (let key = 0; key < 100; key++)
      table.set(0, String(key), { a: pick(random, values), b: [pick(random, values)] });
    const words = [
      ...names,
      "gt",
      "in",
      "ne",
      "notIn",
      "contains",
      "offset",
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
        if (query.type !== "keys") Array.from(searchTables(query, () => [{ table }]));
        answeredCount += 1;
      } catch (error) {
        const isRefusal = error instanceof LatticeError && error.code === "invalid_argument";
        assert.ok(isRefusal, `${JSON.stringify(input)}: ${String(error)}`);
      }
    }
    assert.ok(answeredCount > 50);
  });
});
