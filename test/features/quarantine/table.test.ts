/** Tables of the quarantine agree however news arrives, and read only what a node has written. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import {
  causeOf as causeAt,
  encodeNews,
  parseNews,
  QuarantineTable,
  stallsMax,
  type CallName,
  type QuarantineNews,
  type StallRecord,
} from "../../../src/features/quarantine/quarantine-table.ts";

function stall(number: number, changes: Partial<StallRecord> = {}): StallRecord {
  return {
    id: `a#1.${number}`,
    node: "a",
    boot: 1,
    functionName: "report",
    key: `${number}`,
    operation: "run",
    code: "x",
    stack: [],
    at: number % 3,
    overdueAt: 30_000,
    ...changes,
  };
}

const causeOf = (stalls: readonly StallRecord[], call: CallName) => causeAt(stalls, call, 10_000);

function merged(all: readonly QuarantineNews[]): QuarantineTable {
  const table = new QuarantineTable();
  for (const news of all) table.merge(news);
  return table;
}

const numbers = fc.array(fc.nat(9), { maxLength: 4 });
const anyNews = fc.record({
  stalls: numbers.map((all) => all.map((number) => stall(number))),
  ended: numbers.map((all) => all.map((number) => stall(number).id)),
});

test("news gives the same table in any order, and is news only once", async () => {
  await fc.assert(
    fc.property(fc.array(anyNews), (all) => {
      const table = merged(all);
      assert.deepEqual(table.stalls, merged(all.toReversed()).stalls);
      assert.ok(table.stalls.every(({ id }) => !all.some(({ ended }) => ended.includes(id))));
      for (const news of all) {
        assert.deepEqual(table.merge(news), { stalls: [], ended: [], removed: [] });
      }
    }),
  );
});

test("a full table forgets its oldest records, which are no news when they come again", () => {
  const stalls = Array.from({ length: stallsMax + 1 }, (_, at) => stall(at, { at }));
  const table = merged([{ stalls, ended: [] }]);
  assert.deepEqual(table.stalls, stalls.slice(1));
  assert.deepEqual(table.merge({ stalls, ended: [] }).stalls, []);
});

test("one key holds back its own operation, and a second key that of all", () => {
  const call = { functionName: "report", key: "other", operation: "run" };
  const twice = [stall(1), stall(2, { key: "1" })];
  assert.equal(causeOf(twice, { ...call, key: "1" }), twice[0]);
  assert.equal(causeOf(twice, call), undefined);
  assert.equal(causeOf([stall(1), stall(2, { operation: "read" })], call), undefined);
  const wide = [stall(1), stall(2)];
  assert.equal(causeOf(wide, call), wide[0]);
  assert.equal(causeAt(wide, call, 2_000), undefined, "two computations at once");
  assert.equal(causeOf(wide, { ...call, operation: "read" }), undefined);
  assert.equal(causeOf(wide, { ...call, functionName: "cart" }), undefined);
});

test("news is read as it was written, and not with any field of another type", async () => {
  const field = fc.constantFrom(...(Object.keys(stall(0)) as (keyof StallRecord)[]));
  await fc.assert(
    fc.property(anyNews, field, fc.jsonValue(), (news, name, value) => {
      assert.deepEqual(parseNews(JSON.stringify(news)), { ...news });
      fc.pre(typeof value !== typeof stall(0)[name]);
      const stalls = [...news.stalls, { ...stall(0), [name]: value }];
      assert.equal(parseNews(JSON.stringify({ ...news, stalls })), undefined);
      assert.equal(parseNews(JSON.stringify(value)), undefined);
      assert.equal(parseNews(value), undefined);
    }),
  );
});

test("quarantine.json of version 0.2.0 is read", () => {
  const file =
    '{"stalls":[{"id":"n1#1841530060800512.1","node":"n1","boot":1841530060800512,"functionName":"pager","key":"bad","operation":"split","code":"1x9k2m7qa4","stack":["split (file:///app/functions.js:7:11)"],"at":1798369200000,"overdueAt":1798369230000}],"ended":["n2#1841530060800007.3"]}';
  const { stalls } = merged([parseNews(file)!]);
  assert.equal(
    causeOf(stalls, { functionName: "pager", key: "bad", operation: "split" })?.node,
    "n1",
  );
});

test("quarantine.json of version 0.3.0 is read, and keeps strikes out of the sight of 0.2.0", () => {
  const run =
    '"node":"a","boot":1,"functionName":"report","key":"june","code":"x","stack":[],"at":5,"overdueAt":5';
  const text =
    `{"stalls":[{"id":"a#1.2",${run},"operation":"[task render]","isTentative":false,"survivesTakeover":true,"hasExited":true,"isForecast":true}],` +
    `"ended":["a#1.1"],"strikes":[{"id":"a#1.1/strike",${run},"operation":"make","pausedUntil":60005}]}`;
  const news = parseNews(text)!;
  assert.equal(news.stalls.length, 2);
  assert.equal(encodeNews(news), text);
});

test("a confirmed record replaces the tentative one, in either order", () => {
  const all = [true, false].map((isTentative) => ({
    stalls: [stall(1, { isTentative })],
    ended: [],
  }));
  for (const order of [all, all.toReversed()]) assert.deepEqual(merged(order).all, all[1]);
});
