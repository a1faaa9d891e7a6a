/** Controls of C39, C40, L3 and L4: renewals that went right, and each way of going wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Violations } from "./invariants.ts";
import { judgeEntries, judgeWaits } from "./renewal-judge.ts";

const plan = { id: "r1", trigger: "timer", runCount: 1, account: "ann", path: ["front"] };
const once = { "r1 0 5": 1 };
const right = { receipts: once, ann: { ...once, "r10 0 7": 1 }, front: once };

function broken(changes: object, entries: Record<string, Record<string, number>>): string[] {
  const usual = { plan, dueAt: 8_000, isCalm: true, mayCircle: false, errors: [], answer: "ok" };
  const renewal = { ...usual, chargeCount: 0, servedCount: 1, ...changes } as never;
  const violations = new Violations();
  judgeEntries(renewal, (key) => entries[key] ?? {}, violations);
  judgeWaits(renewal, violations);
  return violations.found.map(({ invariant }) => invariant);
}

test("a renewal books one entry, the same at every key", () => {
  assert.deepEqual(broken({}, right), []);
  for (const ann of [{}, { "r1 0 5": 2 }, { "r1 0 6": 1 }, { ...once, "r1 0 6": 1 }])
    assert.deepEqual(broken({}, { ...right, ann }), ["C39"]);
});

test("it runs if it was begun, and not if that was refused", () => {
  assert.deepEqual(broken({}, {}), ["C39"]);
  assert.deepEqual(broken({ answer: "unknown" }, {}), []);
  assert.deepEqual(broken({ answer: "failed" }, right), ["C39"]);
});

test("a timer that was cancelled late leaves no charge, and one cancelled early calls nobody", () => {
  assert.deepEqual(broken({ cancelledAt: 7_500, chargeCount: 1 }, {}), []);
  assert.deepEqual(broken({ cancelledAt: 7_500 }, { ann: once }), ["C39"]);
  assert.deepEqual(broken({ cancelledAt: 3_000 }, {}), []);
  assert.deepEqual(broken({ cancelledAt: 3_000, chargeCount: 1 }, {}), ["C40"]);
});

test("without faults, a run with all its locks is the last, and no call waits for its deadline", () => {
  assert.deepEqual(broken({ servedCount: 2 }, right), ["L4"]);
  assert.deepEqual(broken({ errors: ["aborted"] }, right), []);
  assert.deepEqual(broken({ errors: ["deadline_exceeded"], mayCircle: true }, right), ["L3"]);
  assert.deepEqual(broken({ errors: ["aborted", "deadline_exceeded"], isCalm: false }, right), []);
});
