/** A mirror and the feed of its primary, without a cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import { Mirror } from "../../../src/features/search/local/mirror.ts";
import { changesKept, RowFeed } from "../../../src/features/search/local/row-feed.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { rowOf, type Cell } from "../../../src/features/search/query/row.ts";
import type { RegisteredFunction } from "../../../src/runtime/registry/registry.ts";

const registered = { definition: { index: { at: () => 0 } } } as unknown as RegisteredFunction;
const marks = { all: [], time: 0, sealed: [] };
const rowsOf = ({ byKey }: IndexTable) =>
  Array.from({ length: byKey.size }, (_, at) => rowOf(byKey.itemAt(at)));

function open(roomBytes = Infinity) {
  const table = new IndexTable(["at"]);
  const mirror: Mirror = new Mirror(registered, () => roomBytes - mirror.table.rowBytes);
  let [feed, feedCount] = [new RowFeed("0", table), 0];
  const counts = { questions: 0, rows: 0 };
  return {
    table,
    mirror,
    counts,
    write: (key: string, at: Cell | undefined, isFlawed = false): void => {
      const values = at === undefined ? undefined : { at };
      if (table.set(0, key, values, isFlawed ? ["at"] : undefined).length > 0) feed.changed(key);
    },
    restart: () => void (feed = new RowFeed(String(++feedCount), table)),
    /** Returns whether the mirror could answer. */
    search: ({ isLost = false } = {}): boolean => {
      if (!mirror.earn()) return false;
      const about = { bytes: table.rowBytes, digest: "", isUndecided: false };
      const sent = { ...about, ...feed.rowsFor(mirror.wish()) };
      counts.questions += 1;
      counts.rows += sent.rows.length;
      if (!isLost) mirror.take(decodeValue(encodeValue(sent as never)) as never, marks);
      return !isLost && mirror.mirrored !== undefined;
    },
  };
}

test("a mirror that calls itself whole equals the table, despite lost answers and new feeds", () => {
  const cell = fc.oneof(
    fc.constantFrom<Cell | undefined>(undefined, null, "", { words: [] }),
    fc.integer(),
    fc.array(fc.string()),
    fc.nat().map((digest) => ({ words: ["a", "b"], digest })),
  );
  const writes = fc.array(fc.tuple(fc.nat(150), cell, fc.boolean()), { size: "medium" });
  const step = fc.tuple(writes, fc.constantFrom("search", "search", "search", "lose", "restart"));
  fc.assert(
    fc.property(fc.array(step, { maxLength: 8 }), (steps) => {
      const { table, mirror, write, search, restart } = open();
      for (const [some, then] of steps) {
        for (const [key, at, isFlawed] of some) write(`k${key}`, at, isFlawed);
        if (then === "restart") restart();
        if (search({ isLost: then === "lose" }))
          assert.deepEqual(rowsOf(mirror.table), rowsOf(table));
      }
      assert.ok(Array.from({ length: 50 }, () => search()).at(-1));
      assert.deepEqual(rowsOf(mirror.table), rowsOf(table));
    }),
    { numRuns: 40 },
  );
});

test("a table that changes much more than it is searched costs few rows and questions", () => {
  const { write, search, counts } = open();
  for (let [searchCount, at] = [0, 0]; searchCount < 1_000; searchCount++) {
    for (let count = 0; count < 60; count++) write(`k${at % 2_000}`, at++);
    search();
  }
  assert.ok(counts.rows < 1_000 && counts.questions < 100, JSON.stringify(counts));
});

test("a mirror comes back after a burst that its feed has not kept", () => {
  const { table, mirror, write, search } = open();
  write("first", 0);
  assert.ok(search());
  for (let at = 1; at <= 2 * changesKept; at++) write(`k${at % 100}`, at);
  assert.ok(Array.from({ length: 10 }, () => search()).at(-1));
  assert.deepEqual(rowsOf(mirror.table), rowsOf(table));
});

test("a table that outgrows the room is dropped, and seldom asked for", () => {
  const { mirror, write, search, counts } = open(10_000);
  write("first", 0);
  assert.ok(search());
  for (let at = 0; at < 100; at++) write(`k${at}`, at);
  assert.ok(!Array.from({ length: 500 }, () => search()).includes(true));
  assert.deepEqual([mirror.table.size, counts.questions], [0, 2]);
});
