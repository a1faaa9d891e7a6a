/** Compares a table under random operations with a sorted array, which shares no code with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt } from "../../src/definition/kinds.ts";
import { Draft } from "../../src/state/draft.ts";
import { Entity } from "../../src/state/entity.ts";
import { caseCount } from "../support/is-thorough.ts";
import { name, onTheWire } from "./histories.ts";
import { useTinyPages } from "./tiny-pages.ts";
import { viewOf } from "./view-of.ts";

useTinyPages();

const shape = { table: crdt.table<string>() };

type Table = Draft<typeof shape>["live"]["table"];
type Item = string | number;
type Key = Item | readonly Item[];
type Rows = readonly (readonly [Key, string])[];
type Conditions = Partial<
  Record<"gt" | "gte" | "lt" | "lte", Key> & { prefix: Exclude<Key, number> }
>;

interface Operation {
  readonly type: "set" | "delete" | "delete range" | "clear";
  readonly key: Key;
  readonly value: string;
  /** The read that follows the operation. */
  readonly conditions: Conditions;
  readonly paging: { readonly descending?: boolean; readonly limit?: number };
}

/** Numbers sort before strings, and those before arrays. */
function compare(a: Key, b: Key): number {
  if (typeof a === "number") return typeof b === "number" ? a - b : -1;
  if (typeof b === "number") return 1;
  if (typeof a === "string")
    return typeof b === "string" ? Buffer.from(a).compare(Buffer.from(b)) : -1;
  if (typeof b === "string") return 1;
  const orders = a.slice(0, b.length).map((item, index) => compare(item, b[index]!));
  return orders.find((order) => order !== 0) ?? a.length - b.length;
}

function startsWith(key: Key, prefix: Exclude<Key, number>): boolean {
  if (typeof prefix === "string") return typeof key === "string" && key.startsWith(prefix);
  return typeof key === "object" && compare(key.slice(0, prefix.length), prefix) === 0;
}

function select(rows: Rows, { gt, gte, lt, lte, prefix }: Conditions): Rows {
  return rows
    .filter(([key]) => gt === undefined || compare(key, gt) > 0)
    .filter(([key]) => gte === undefined || compare(key, gte) >= 0)
    .filter(([key]) => lt === undefined || compare(key, lt) < 0)
    .filter(([key]) => lte === undefined || compare(key, lte) <= 0)
    .filter(([key]) => prefix === undefined || startsWith(key, prefix));
}

/** Performs the operation on the table, and returns the rows that it should then have. */
function perform(table: Table, rows: Rows, { type, key, value, conditions }: Operation): Rows {
  const others = rows.filter(([other]) => compare(other, key) !== 0);
  switch (type) {
    case "set": {
      table.set(key, value);
      // JSON turns -0 into 0, as a table does.
      const row = [JSON.parse(JSON.stringify(key)) as Key, value] as const;
      return [...others, row].sort(([a], [b]) => compare(a, b));
    }
    case "delete":
      table.delete(key);
      return others;
    case "delete range": {
      const deleted = select(rows, conditions);
      for (const [each] of deleted) table.delete(each);
      return rows.filter((row) => !deleted.includes(row));
    }
    case "clear":
      table.clear();
      return [];
  }
}

function checkReads(table: Table, rows: Rows, { key, conditions, paging }: Operation): void {
  const [row] = select(rows, { gte: key, lte: key });
  assert.equal(table.get(key), row?.[1]);
  assert.equal(table.has(key), row !== undefined);
  assert.equal(table.size, rows.length);
  if (Object.values(conditions).some((bound) => lacksBrackets(bound, rows))) {
    assert.throws(() => table.count(conditions), { code: "invalid_argument" });
    return;
  }
  const selected = select(rows, conditions);
  try {
    assert.equal(table.count(conditions), selected.length);
  } catch (error) {
    const bounds = Object.values(conditions);
    const isMixed = bounds.some((bound) => rows.some(([each]) => differsInType(bound, each)));
    if (isMixed && (error as { code?: string }).code === "invalid_argument") return;
    throw error;
  }
  const ordered = paging.descending === true ? selected.toReversed() : selected;
  assert.deepEqual(table.range({ ...conditions, ...paging }), ordered.slice(0, paging.limit));
}

/** Whether the bound is like `time` while all keys are like `[time, id]`, which a table refuses. */
function lacksBrackets(bound: Key, rows: Rows): boolean {
  return (
    rows.length > 0 &&
    rows.every(([key]) => typeof key === "object" && typeof key[0] === typeof bound)
  );
}

/** Whether a type decides the order of two keys. A table may refuse a bound only if it has such a row. */
function differsInType(a: Key, b: Key): boolean {
  if (typeof a !== "object" || typeof b !== "object") return typeof a !== typeof b;
  const at = a.findIndex((item, index) => item !== b[index]);
  return at >= 0 && at < b.length && typeof a[at] !== typeof b[at];
}

/** Likely separators and escapes, and the places where UTF-8 and UTF-16 change length or order. */
const characters = Array.from(
  "\0\x01\x02\x03 ab\x7f\x80\xff\u0800\ud7ff\ue000\ufeff\uffff\u{10000}\u{10ffff}",
);
const text = fc.oneof(
  fc.constantFrom("", "a", "a\0", "1"),
  fc.string({ unit: fc.constantFrom(...characters), maxLength: 3 }),
  fc.string({ unit: "binary", maxLength: 4 }),
);
const item = fc.oneof(
  text,
  text,
  fc.constantFrom(-1, -0, 0, 0.5, 1, 256),
  fc.oneof(fc.maxSafeInteger(), fc.double({ noNaN: true, noDefaultInfinity: true })),
);

/** Every key comes with its prefixes, so that keys and conditions often nearly match. */
const keyPools = fc
  .array(fc.oneof(item, fc.array(item, { maxLength: 8 })), {
    minLength: 2,
    maxLength: 30,
    size: "max",
  })
  .map((keys) => keys.flatMap(withPrefixes));

function withPrefixes(key: Key): Key[] {
  if (typeof key === "number") return [key];
  if (typeof key === "string") return [key, Array.from(key).slice(0, -1).join("")];
  const head = key.slice(0, -1);
  return [head, ...withPrefixes(key.at(-1) ?? 0).map((last) => [...head, last as Item])];
}

const scripts = keyPools.chain((pool) => {
  const key = fc.constantFrom(...pool);
  const prefix = key.map((each) => (typeof each === "number" ? [each] : each));
  const condition = fc.oneof(
    fc.tuple(fc.constantFrom("gt", "gte", "lt", "lte"), key),
    fc.tuple(fc.constant("prefix"), prefix),
  );
  const weights = [
    ["set", 50],
    ["delete", 12],
    ["delete range", 2],
    ["clear", 1],
  ] as const;
  const operation = fc.record<Operation>({
    type: fc.oneof(...weights.map(([type, weight]) => ({ arbitrary: fc.constant(type), weight }))),
    key,
    value: fc.oneof(
      text,
      text,
      fc.nat(200).map((length) => "v".repeat(length)),
    ),
    conditions: fc.array(condition, { maxLength: 3 }).map((all) => Object.fromEntries(all)),
    paging: fc.record(
      { descending: fc.boolean(), limit: fc.integer({ min: 1, max: 20 }) },
      { requiredKeys: [] },
    ),
  });
  const turn = fc.record({
    operations: fc.array(operation, { maxLength: 20, size: "max" }),
    writer: fc.constantFrom(2, 4, 2 ** 50),
    ending: fc.constantFrom("commit", "commit", "commit and reload", "drop"),
  });
  return fc.array(turn, { maxLength: 20, size: "max" });
});

test("a table reads like a sorted array: within a turn, after it, on a follower and in old clones", async () => {
  await fc.assert(
    fc.property(scripts, (script) => {
      let entity = Entity.create(name);
      const follower = Entity.create(name);
      let committed: Rows = [];
      const clones: [Entity, Rows][] = [];
      for (const [index, { operations, writer, ending }] of script.entries()) {
        const draft = new Draft({ entity, shape, writer, hybridTime: index + 1 });
        let rows: Rows = committed;
        for (const operation of operations) {
          checkReads(draft.live.table, rows, operation);
          rows = perform(draft.live.table, rows, operation);
          checkReads(draft.live.table, rows, operation);
        }
        if (ending === "drop") continue;
        committed = rows;
        const commit = draft.finish();
        if (commit !== undefined) {
          entity.apply(commit);
          follower.apply(onTheWire(commit));
        }
        if (ending === "commit and reload") entity = Entity.decode(name, entity.encode());
        assert.equal(follower.contentHash(), entity.contentHash());
        clones.push([entity.clone(), rows], [follower.clone(), rows]);
      }
      for (const [clone, rows] of clones)
        assert.deepEqual(viewOf(clone, shape).table.range(), rows);
    }),
    { numRuns: caseCount(150) },
  );
});
