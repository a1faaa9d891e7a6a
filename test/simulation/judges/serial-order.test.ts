/** The judge of strict serializability finds each classic anomaly, and accepts its harmless twin. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { anomalyIn, type Transfer } from "./serial-order.ts";

/** Calls overlap in time unless `from` says otherwise. */
function call(id: string, reads: Record<string, string> = {}, from = 0): Transfer {
  return { id, from, to: from + 1, answer: "ok", writes: [], reads: Object.entries(reads) };
}

function judge(versions: Record<string, string[]>, ...calls: Transfer[]): string {
  return anomalyIn(calls, new Map(Object.entries(versions))) ?? "none";
}

test("writes in opposite orders", () => {
  assert.match(judge({ a: ["s.1", "t.1"], b: ["t.2", "s.2"] }, call("s"), call("t")), /ww a.*ww b/);
  assert.equal(judge({ a: ["s.1", "t.1"], b: ["s.2", "t.2"] }, call("s"), call("t")), "none");
});

test("write skew", () => {
  const versions = { a: ["s.1"], b: ["t.1"] };
  assert.match(judge(versions, call("s", { b: "" }), call("t", { a: "" })), /rw b.*rw a/);
  assert.equal(judge(versions, call("s", { b: "" }), call("t", { a: "s.1" })), "none");
});

test("a read of half a transaction, or of one that never committed", () => {
  const calls = [call("s"), call("t", { a: "s.1", b: "" })];
  assert.match(judge({ a: ["s.1"], b: ["s.2"] }, ...calls), /wr a.*rw b/);
  assert.match(judge({}, ...calls), /never committed/);
});

test("a stale read", () => {
  assert.match(judge({ a: ["s.1"] }, call("s"), call("t", { a: "" }, 2)), /time.*rw a/);
  assert.equal(judge({ a: ["s.1"] }, call("s"), call("t", { a: "" })), "none");
});
