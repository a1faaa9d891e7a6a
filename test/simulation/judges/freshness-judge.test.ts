/** The judge of freshness finds each kind of stale read, and accepts what the guarantees allow. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  judgeFreshness,
  type GaugeRead,
  type GaugeWrite,
  type Sight,
} from "../../../scripts/simulation/judges/freshness-judge.ts";
import { Violations } from "../../../scripts/simulation/judges/invariants.ts";

type Faults = Parameters<typeof judgeFreshness>[1];

/** Calls with the same `from` overlap. */
function span(from: number) {
  return { name: "a call", from, to: from + 0.5, beganAt: from, endedAt: from + 0.5 };
}

function write(from: number, level: number, more: Partial<GaugeWrite> = {}): GaugeWrite {
  return { ...span(from), key: "a", level, ...more };
}

function read(from: number, level: number, more: Partial<GaugeRead & Sight> = {}): GaugeRead {
  const { key = "a", ceiling = 2, mayBeStale = false, way = "search", parity } = more;
  return { ...span(from), way, parity, sights: [{ key, level, ceiling, mayBeStale }] };
}

function broken(writes: GaugeWrite[], reads: GaugeRead[], faults: Partial<Faults> = {}): string {
  const violations = new Violations();
  const records = { writes, reads, stamps: new Set(["kept"]) };
  const calm = { lossy: [], hasDisks: false, wasDegraded: false };
  judgeFreshness(records, { ...calm, ...faults }, violations);
  return violations.found.map(({ invariant }) => invariant).join();
}

test("a read sees a write that ended before it began, unless a replaced primary was there", () => {
  assert.equal(broken([write(1, 2)], [read(2, 1)]), "P14");
  assert.equal(broken([write(1, 2)], [read(2, 0)]), "P14");
  assert.equal(broken([write(1, 2)], [read(1, 1), read(2, 2)]), "");
  assert.equal(broken([write(1, 2)], [read(2, 1, { mayBeStale: true })]), "");
});

test("a read shows no less than an earlier one", () => {
  assert.equal(broken([], [read(1, 2, { way: "query" }), read(2, 1)]), "P15");
  assert.equal(broken([], [read(1, 2), read(1, 1)]), "");
});

test("a write with acks: 1 binds only queries, and only if it was not lost", () => {
  const kept = write(1, 2, { stamp: "kept" });
  assert.equal(broken([kept], [read(2, 1, { way: "query" })]), "P14");
  assert.equal(broken([kept], [read(2, 1, { way: "page" })]), "P14");
  assert.equal(broken([kept], [read(2, 1), read(2, 0, { way: "page" })]), "");
  assert.equal(broken([write(1, 2, { stamp: "lost" })], [read(2, 1, { way: "query" })]), "");
});

test("a key is missing only if some write can have deleted it, or made it stop matching", () => {
  const key = "passing";
  assert.equal(broken([write(1, 2, { key })], [read(2, 0, { key })]), "P14");
  assert.equal(broken([write(1, 2, { key })], [read(2, 0, { key, ceiling: 3 })]), "");
  assert.equal(broken([write(1, 2)], [read(2, 0, { parity: 0 })]), "P14");
  assert.equal(broken([write(1, 2)], [read(2, 0, { parity: 1 })]), "");
});

test("a key that was seen to be deleted does not come back", () => {
  const more = { key: "passing", ceiling: 3 };
  assert.equal(broken([], [read(1, 2, more), read(2, 0, more), read(3, 2, more)]), "P15");
});

test("only a durable write outlasts the loss of a majority", () => {
  const lossy = [{ from: 2, until: 3 }];
  assert.equal(broken([write(1, 2)], [read(4, 1)], { lossy }), "");
  assert.equal(broken([write(1, 2)], [read(4, 1)], { lossy, hasDisks: true }), "P14");
  assert.equal(broken([write(4, 2)], [read(5, 1)], { lossy }), "P14");
});

test("degraded service excuses queries, but not searches", () => {
  const faults = { wasDegraded: true };
  assert.equal(broken([write(1, 2)], [read(2, 1, { way: "query" })], faults), "");
  assert.equal(broken([write(1, 2)], [read(2, 1)], faults), "P14");
});
