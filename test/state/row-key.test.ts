import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import type { RowKey } from "../../src/definition/table.ts";
import { decodeRowKey, encodeRowKey } from "../../src/state/tables/row-key.ts";
import { parseConditions } from "../../src/state/tables/row-range.ts";

const units = ["\0", "\x01", "\x02", "a", "S", "\x7f", "é", "\ud7ff", "\ue000", "\uffff", "😀"];
const text = fc.string({ unit: fc.constantFrom(...units), maxLength: 3 });
const number = fc.oneof(
  fc.double({ noNaN: true, noDefaultInfinity: true }).map((value) => value + 0),
  fc.integer({ min: -2, max: 2 }),
);
const array = fc.array(fc.oneof(text, number), { maxLength: 3 });
const rowKey = fc.oneof(text, number, array);
const runs = { numRuns: 5_000 };

const encode = (key: RowKey): string => encodeRowKey(key, "rows");

function compare(a: RowKey, b: RowKey): number {
  if (typeof a === "number") return typeof b === "number" ? a - b : -1;
  if (typeof b === "number") return 1;
  if (typeof a === "string")
    return typeof b === "string" ? Buffer.compare(Buffer.from(a), Buffer.from(b)) : -1;
  if (typeof b === "string") return 1;
  if (a.length === 0 || b.length === 0) return a.length - b.length;
  return compare(a[0]!, b[0]!) || compare(a.slice(1), b.slice(1));
}

function matches(key: RowKey, conditions: object): boolean {
  const { from, to } = parseConditions(conditions, "rows");
  return from <= encode(key) && encode(key) < to;
}

test("a row key survives its encoding and UTF-8", async () => {
  await fc.assert(
    fc.property(rowKey, (key) => {
      assert.deepEqual(decodeRowKey(Buffer.from(encode(key)).toString()), key);
    }),
    runs,
  );
});

test("encoded row keys sort as the keys do, and conditions follow that order", async () => {
  await fc.assert(
    fc.property(rowKey, rowKey, (key, other) => {
      for (const bound of [key, other]) {
        const order = compare(key, bound);
        const found = ["gt", "gte", "lt", "lte"].map((name) => matches(key, { [name]: bound }));
        assert.deepEqual(found, [order > 0, order >= 0, order < 0, order <= 0]);
      }
    }),
    runs,
  );
});

test("a prefix matches the beginning of a string, or whole items of an array", async () => {
  await fc.assert(
    fc.property(rowKey, fc.oneof(text, array), (key, prefix) => {
      const begins = typeof key !== "number" && compare(key.slice(0, prefix.length), prefix) === 0;
      assert.equal(matches(key, { prefix }), begins);
    }),
    runs,
  );
  assert.equal(matches(["a\0"], { prefix: ["a"] }), false);
  assert.equal(matches("a\uffff", { prefix: "a" }), true);
});

test("the stored form of row keys stays as it is", () => {
  assert.equal(encode(-0), "0\0\0\0\0\0\0\0\0\0");
  assert.equal(encode("a\0\x01\uffff😀"), "Sa\x01\x01\x01\x02\ud7ff\uffff😀");
  assert.equal(encode([1, "a", -1]), "[0?x\0\0\0\0\0\0\0Sa\0-@\x07\x7f\x7f\x7f\x7f\x7f\x7f\x7f");
});
