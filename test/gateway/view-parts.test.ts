/** The arithmetic of views, on figures that are made up. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setupFindingsOf } from "../../src/gateway/views/doctor.ts";
import { percentilesOf } from "../../src/gateway/views/percentiles.ts";
import { EventHistory, historyLengthMax } from "../../src/runtime/diagnostics/event-history.ts";
import { changesMax, changesOf } from "../../src/views/changes.ts";
import { changeRow } from "../../src/views/rows.ts";

test("changes say what was added, removed and replaced, whatever it is called", () => {
  const before = { same: [1], lines: { tea: 1, milk: null }, shape: [] };
  const after = { same: [1], lines: { tea: 2, constructor: 3 }, shape: {} };
  assert.deepEqual(changesOf(before, after).map(changeRow), [
    { field: "lines.tea", before: "1", after: "2" },
    { field: "lines.milk", before: "null", after: "" },
    { field: "lines.constructor", before: "", after: "3" },
    { field: "shape", before: "[]", after: "{}" },
  ]);
  assert.equal(changesOf([], new Array(1_000).fill(0)).length, changesMax);
});

test("of a long text, the place that has changed is shown", () => {
  const long = "a".repeat(500);
  const { after } = changeRow({ path: [], before: long + long, after: `${long}new${long}` });
  assert.match(after, /^…a+newa+…$/);
});

test("percentiles are of the calls of all nodes together", () => {
  // Up to 0.1 ms, from 5 to 10 ms, and beyond all bounds.
  const durations = [[500], [0, 0, 0, 0, 0, 0, 490], [...new Array<number>(17).fill(0), 10]];
  assert.deepEqual(percentilesOf(durations.map((each) => ({ durations: each }))), {
    p50Ms: 0.1,
    p99Ms: 10,
    p999Ms: 30_000,
  });
  assert.equal(percentilesOf([{ durations: durations[1]! }]).p50Ms, 7.5);
  assert.deepEqual(percentilesOf([{ durations: [] }]), {});
});

test("a burst is one entry of the history, until a pause or news of a member", () => {
  const history = new EventHistory();
  for (const at of [0, 2_000, 4_000, 9_000]) history.note("primary.began", at);
  history.take({ type: "member.dead", at: 9_001, node: "b" });
  history.note("primary.began", 9_002);
  assert.deepEqual(
    history.entries.map(({ count }) => count),
    [3, 1, 1, 1],
  );
  for (let at = 0; at < 1_000; at += 1) history.take({ type: "member.dead", at, node: "b" });
  assert.equal(history.entries.length, historyLengthMax);
});

test("the history keeps no key and no message", () => {
  const history = new EventHistory();
  const names = { entity: "cart/private", id: "private", operation: "add", message: "private" };
  history.take({ type: "timer.failed", at: 1, code: "handler_error", ...names });
  assert.equal(history.entries.length, 1);
  assert.doesNotMatch(JSON.stringify(history.entries), /private/);
});

test("the doctor names exposed nodes and wrong clocks", () => {
  const well = { functions: [], clockSkewMs: 0, isExposed: false };
  const setup = { a: well, b: { ...well, isExposed: true }, c: { ...well, clockSkewMs: -9_000 } };
  const findings = setupFindingsOf(new Map(Object.entries(setup)));
  assert.deepEqual(
    findings.filter(({ isGood }) => !isGood).map(({ what }) => what),
    ["other machines may reach b without protection", "the clock of c is 9 s behind"],
  );
});
