import assert from "node:assert/strict";
import { test } from "node:test";
import * as releases from "../../../src/features/deploy/releases.ts";
import type { History } from "../../../src/features/deploy/releases.ts";
import { refuses } from "../../support/refuses.ts";

const order = { id: "id", by: "ann" };

function deploy(history: History, file: string): History {
  const bundle = { id: `${releases.numberOf(history) + 1}-x`, sha256: "", bytes: 1, file };
  return releases.withDeploy(history, order, bundle, 0);
}
const back = (history: History, to?: number): History =>
  releases.withRollback(history, order, to, 0);
const fileOf = (history: History): string | undefined => history[0]?.bundle?.file;

test("each rollback goes one deploy further back, and the last to the start file", () => {
  const history = deploy(back(["a", "b", "c"].reduce(deploy, [])), "d");
  assert.equal(fileOf(back(history)), "b");
  assert.equal(fileOf(back(back(history))), "a");
  const start = back(back(back(history)));
  assert.deepEqual([start[0]?.number, start[0]?.rollbackTo, fileOf(start)], [8, 0, undefined]);
  refuses(() => back(start), "failed_precondition");
  assert.equal(fileOf(back(start, 3)), "c");
});

test("ten bundles are kept, and none that may still be deployed is obsolete", () => {
  const history = Array.from({ length: 12 }, String).reduce(deploy, []);
  assert.equal(history.length, releases.bundlesKept);
  refuses(() => back(history, 2), "not_found");
  const ids = ["2-x", "3-x", "12-x", "12-lost", "13-coming", "history"];
  assert.deepEqual(
    ids.filter((id) => releases.isObsolete(id, history)),
    ["2-x", "12-lost"],
  );
});

test("a release is later than the one before, whatever the clock says", () => {
  const first = deploy([], "a");
  const second = deploy(first, "b");
  assert.equal(releases.newerOf(first, second), second);
  assert.equal(releases.newerOf(second, first), second);
});
