/** A mirror and the feeds of its primaries, without a cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { decodeValue, encodeValue } from "../../../src/codec/value-bytes.ts";
import type { Rows, RowsWish } from "../../../src/features/search/local/messages.ts";
import { Mirror } from "../../../src/features/search/local/mirror.ts";
import { changesKept, RowFeed } from "../../../src/features/search/local/row-feed.ts";
import { IndexTable } from "../../../src/features/search/query/index-table.ts";
import { rowOf, type Cell } from "../../../src/features/search/query/row.ts";
import type { RegisteredFunction } from "../../../src/runtime/registry/registry.ts";

const registered = { definition: { index: { at: () => 0 } } } as unknown as RegisteredFunction;
const rowsOf = ({ byKey }: IndexTable) =>
  Array.from({ length: byKey.size }, (_, at) => rowOf(byKey.itemAt(at)));

/** A primary with one partition. */
function primaryOf(partition: number) {
  const table = new IndexTable(["at"]);
  let [feed, feedCount] = [new RowFeed("0", table), 0];
  const share = { node: `n${partition}`, partitions: [partition], digest: `d${partition}` };
  return {
    table,
    share,
    write: (name: string, at: Cell | undefined, isFlawed = false): void => {
      const [key, values] = [`${partition}${name}`, at === undefined ? undefined : { at }];
      const rows = table.set(partition, key, values, isFlawed ? ["at"] : undefined);
      if (rows.length > 0) feed.changed(key);
    },
    restart: () => void (feed = new RowFeed(String(++feedCount), table)),
    answer: (wish: RowsWish): Rows => {
      const about = { bytes: table.rowBytes, digest: share.digest, isUndecided: false };
      return decodeValue(encodeValue({ ...about, ...feed.rowsFor(wish) } as never)) as never;
    },
  };
}

function open({ roomBytes = Infinity, primaryCount = 1 } = {}) {
  const primaries = Array.from({ length: primaryCount }, (_, at) => primaryOf(at));
  const shares = primaries.map(({ share }) => share);
  const mirror: Mirror = new Mirror(registered, shares, () => roomBytes - mirror.table.rowBytes);
  const counts = { questions: 0, rows: 0 };
  /** Asks all primaries at once, and returns whether the mirror could answer. */
  const search = (lostAt = -1): boolean => {
    if (!mirror.earn()) return false;
    const marks = { all: [], time: 0, sealed: [] };
    const answers = mirror.parts.map((part, at) => primaries[at]!.answer(part.wish()));
    for (const [at, answer] of answers.entries()) {
      counts.questions += 1;
      counts.rows += answer.rows.length;
      if (at !== lostAt) mirror.parts[at]!.take(answer, marks);
    }
    return mirror.isExact && mirror.parts.every((part) => part.marks === marks);
  };
  return { ...primaries[0]!, primaries, mirror, counts, search };
}

test("a mirror that calls itself exact equals the tables, despite lost answers and new feeds", () => {
  const cell = fc.oneof(
    fc.constantFrom<Cell | undefined>(undefined, null, "", { words: [] }),
    fc.integer(),
    fc.array(fc.string()),
    fc.nat().map((digest) => ({ words: ["a", "b"], digest })),
  );
  const writes = fc.array(fc.tuple(fc.nat(300), cell, fc.boolean()), { size: "medium" });
  const event = fc.constantFrom("search", "search", "search", "lose", "restart");
  fc.assert(
    fc.property(fc.array(fc.tuple(writes, event, fc.nat(2)), { maxLength: 8 }), (steps) => {
      const { primaries, mirror, search } = open({ primaryCount: 3 });
      const allRows = () => primaries.flatMap(({ table }) => rowsOf(table));
      for (const [some, then, node] of steps) {
        for (const [key, at, isFlawed] of some) primaries[key % 3]!.write(`k${key}`, at, isFlawed);
        if (then === "restart") primaries[node]!.restart();
        if (search(then === "lose" ? node : -1)) assert.deepEqual(rowsOf(mirror.table), allRows());
      }
      assert.ok(Array.from({ length: 50 }, () => search()).at(-1));
      assert.deepEqual(rowsOf(mirror.table), allRows());
    }),
    { numRuns: 40 },
  );
});

test("a mirror takes no rows from a node that leads other partitions than it expects", () => {
  const { share, write, mirror, search } = open({ primaryCount: 2 });
  write("first", 0);
  share.digest = "other";
  assert.deepEqual([search(), mirror.table.size], [false, 0]);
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
  const { mirror, write, search, counts } = open({ roomBytes: 10_000 });
  write("first", 0);
  assert.ok(search());
  for (let at = 0; at < 100; at++) write(`k${at}`, at);
  assert.ok(!Array.from({ length: 500 }, () => search()).includes(true));
  assert.deepEqual([mirror.table.size, counts.questions], [0, 2]);
});
