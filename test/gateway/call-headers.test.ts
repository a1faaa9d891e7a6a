import assert from "node:assert/strict";
import { test } from "node:test";
import { callOptionsOf } from "../../src/gateway/call-headers.ts";

test("a header is a number only for an option that takes no such text", () => {
  const headers = {
    "idempotency-key": "17",
    "lattice-timeout-ms": "500",
    "lattice-acks": "2",
    "lattice-when-split": "refuse",
    "lattice-read-from": "any",
  };
  assert.deepEqual(callOptionsOf(headers), {
    idempotencyKey: "17",
    timeoutMs: 500,
    acks: 2,
    whenSplit: "refuse",
    readFrom: "any",
  });
});

test("options that stay in the caller's process have no header", () => {
  for (const name of ["lattice-signal", "lattice-ordered", "lattice-reply"]) {
    assert.throws(() => callOptionsOf({ [name]: "full" }), /there is no header/);
  }
});

test("a header that is named like a member of every object is no option", () => {
  assert.equal(callOptionsOf({ constructor: "x" }), undefined);
});
