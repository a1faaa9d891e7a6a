/** The index must agree with the conditions, which each row checks for itself. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { matches } from "../../src/better-auth/conditions.ts";
import { markedOf, marksOf } from "../../src/better-auth/marks.ts";
import type { Condition, Row } from "../../src/better-auth/rows.ts";
import { conditionsOf } from "../../src/features/search/query/conditions.ts";

const table = { model: "user", unique: [], guessable: [], expiry: null };
const field = fc.constantFrom("role", "expiresAt", "name");
const dates = [-1e14, 0, 1e12, 3e14].map((ms) => new Date(ms).toISOString());
const present = fc.constantFrom("a", "A", "1", 1, -2, -0.5, 0, 1e12, true, ...dates);
const value = fc.option(present);
const scalar = fc.record({
  operator: fc.constantFrom("eq", "ne", "lt", "lte", "gt", "gte"),
  value,
});
const list = fc.record({
  operator: fc.constantFrom("in", "not_in"),
  value: fc.array(value, { maxLength: 2 }),
});
const rest = fc.record(
  {
    field,
    connector: fc.constantFrom("AND", "AND", "AND", "OR"),
    mode: fc.constantFrom("sensitive", "sensitive", "sensitive", "insensitive"),
    fallback: present,
  },
  { requiredKeys: ["field", "connector", "mode"] },
);
const condition = fc.tuple(fc.oneof(scalar, list), rest).map(([a, b]) => ({ ...a, ...b }));

test("marks rule out no row that matches, and where they are exact, all others", async () => {
  const rows = fc.array(fc.dictionary(field, value), { minLength: 8 });
  const holds = (where: Condition[], all: Row[]): void => {
    const { wanted, unwanted, isExact } = markedOf({ table, where, cursor: null });
    for (const row of all) {
      const has = (mark: object): boolean =>
        conditionsOf("find", { mark }, []).every(({ meets }) => marksOf(table, row).some(meets));
      const isCandidate = has(wanted ?? { all: [] }) && !(unwanted && has(unwanted));
      if (isExact || matches(row, where)) assert.equal(isCandidate, matches(row, where));
    }
  };
  await fc.assert(fc.property(fc.array(condition, { maxLength: 3 }), rows, holds), {
    numRuns: 1_500,
  });
});
