/** The messages that tasks record for what their code throws. */
import assert from "node:assert/strict";
import { it } from "node:test";
import { causeOf, labeledError } from "../../../src/features/tasks/step-errors.ts";

it("quotes the first members of an AggregateError", () => {
  const refused = new AggregateError([new Error("refused")]);
  assert.equal(labeledError("step a", refused).message, "step a: refused");
  assert.equal(causeOf(new Error("fetch failed", { cause: refused })).cause?.message, "refused");
  const many = new AggregateError([refused, "b", "c", "d"], "all failed");
  assert.equal(causeOf(many).message, "all failed: refused; b; c; …");
});

it("describes an AggregateError that is empty or contains itself", () => {
  const error = new AggregateError([], "a");
  assert.equal(causeOf(error).message, "a");
  error.errors.push(error);
  assert.equal(causeOf(error).message, "a: a: a");
});
