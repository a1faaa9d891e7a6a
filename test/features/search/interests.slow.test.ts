/** The index of watched searches against testing each, and against the answers themselves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  concerns,
  SearchInterests,
  type SearchInterest,
} from "../../../src/features/search/query/interests.ts";
import { parseQuery, type FindQuery } from "../../../src/features/search/query/query.ts";
import type { Row } from "../../../src/features/search/query/row.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import { drawsOf, matchesOf } from "./reference.ts";

const seed = Number(process.env["TEST_SEED"] ?? 1);
const names = ["author", "score", "tags"];
const queryOf = (search: object) =>
  parseQuery({ type: "find", where: {}, options: {}, ...search }, "post", names) as FindQuery;

test("a row finds the same interests as a test of each, while they come and go", () => {
  const draw = drawsOf(seededRandom(seed, "interests"));
  const oddValues = [true, null, "1", "-2", "a\u{10ffff}b", "\u{10ffff}b", [], [0, "10"]];
  const longList = { score: { in: Array.from({ length: 1_100 }, (_, number) => number) } };
  const interests = new SearchInterests();
  for (let step = 0; step < 2_000; step++) {
    const search = step % 100 === 0 ? { where: longList } : draw.search();
    interests.add({ query: queryOf(search), until: undefined });
    if (step >= 200) interests.delete(draw.pick(interests.all()));
    const row: Row = {
      key: draw.key(),
      values: { ...draw.post(), ...draw.pick([{}, { [draw.pick(names)]: draw.pick(oddValues) }]) },
      ...(step % 7 === 0 && { unindexed: [draw.pick(names)] }),
    };
    const [all, touched] = [interests.all(), interests.touchedBy(row)];
    assert.deepEqual(
      touched.map((interest) => all.indexOf(interest)).sort((a, b) => a - b),
      all.flatMap((interest, at) => (concerns(interest, row) ? [at] : [])),
      JSON.stringify(row),
    );
  }
});

test("a write that does not concern a page changes neither it nor whether more follow", () => {
  const draw = drawsOf(seededRandom(seed, "pages"));
  const rowAt = (at: number) => ({ key: `p${at}`, values: { ...draw.post() } });
  const rows = Array.from({ length: 40 }, (_, at) => rowAt(at));
  let sparedCount = 0;
  for (let step = 0; step < 1_000; step++) {
    const search = draw.search();
    const { offset, limit } = search.options;
    const read = () => matchesOf(rows, search).slice(offset, offset + limit + 1) as typeof rows;
    const [before, query, at] = [read(), queryOf(search), step % rows.length];
    const changed = [rows[at]!, (rows[at] = rowAt(at))];
    if (changed.some((row) => concerns({ query, until: before[limit] }, row))) continue;
    assert.deepEqual(read(), before);
    if (changed.some((row) => concerns({ query, until: undefined }, row))) sparedCount += 1;
  }
  assert.ok(sparedCount > 20);
});

const differences: Record<string, (n: number) => { where?: object; options?: object }> = {
  "a value": (n) => ({ where: { score: n } }),
  "a list": (n) => ({ where: { score: { in: [n, -n] } } }),
  "a range": (n) => ({ where: { score: { gte: n, lt: n + 1 } } }),
  "an upper end": (n) => ({ where: { score: { lte: 14 - n } } }),
  "an element": (n) => ({ where: { tags: `t${n}-` } }),
  "a prefix": (n) => ({ where: { tags: { prefix: `t${n}-` } } }),
  "a key prefix": (n) => ({ options: { prefix: `${n}/` } }),
};
for (const [name, searchOf] of Object.entries(differences)) {
  test(`of 2,000 searches that differ only in ${name}, a row is tested against its own`, () => {
    const interests = new SearchInterests();
    const tested = new Set<SearchInterest>();
    for (let n = 7; n < 2_007; n++) {
      const { where, options = {} } = searchOf(n);
      interests.add({
        query: queryOf({ where: { author: "ann", ...where }, options }),
        get until() {
          tested.add(this);
          return undefined;
        },
      });
    }
    const row = { key: "7/a", values: { author: "ann", score: 7, tags: ["x", "t7-"] } };
    assert.deepEqual([interests.touchedBy(row).length, tested.size], [1, 1]);
  });
}
