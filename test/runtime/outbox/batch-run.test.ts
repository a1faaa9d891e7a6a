import assert from "node:assert/strict";
import { test } from "node:test";
import { plainMetadata } from "../../../src/model/call-metadata.ts";
import { noBytes } from "../../../src/model/empty.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { AddressCache } from "../../../src/runtime/calls/address-cache.ts";
import * as messages from "../../../src/runtime/outbox/batch-messages.ts";
import { BatchRun } from "../../../src/runtime/outbox/batch-run.ts";
import type { TurnOutcome } from "../../../src/runtime/turns/ports.ts";
import type { TurnRequest } from "../../../src/runtime/turns/turn-request.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";

const ok: TurnOutcome = {
  type: "ok",
  value: noBytes,
  copies: 2,
  synced: false,
  degraded: false,
  fromDedupe: false,
  seen: [],
};
const refusal = new LatticeError("failed_precondition", "no", { data: "why" });

/** Starts a batch of three calls, whose turns the test plays. */
function start() {
  const requests: TurnRequest[] = [];
  const answers: messages.BatchAnswer[] = [];
  const submit = (request: TurnRequest) => {
    requests.push(request);
    return { cancel: () => undefined };
  };
  const calls = ["ann", undefined, "bob"].map((principal, at) => ({
    number: at + 1,
    operation: "book",
    input: noBytes,
    principal,
  }));
  const run = new BatchRun(
    { platform: new VirtualTime({ seed: 1 }).node("a"), turns: { submit, placedCount: 0 } },
    {
      address: new AddressCache(16).of("ledger", "all"),
      calls: messages.decodeBatch(messages.encodeBatch(calls)),
      metadata: { ...plainMetadata, principal: "ann", acks: "durable" },
      settled: 0,
      retry: false,
      timeoutMs: 1_000,
    },
    (answer) => answers.push(answer),
  );
  run.start();
  return { run, requests, answers };
}

test("each call has its own principal, and the acks of its batch", () => {
  const { run, requests } = start();
  run.ran(undefined);
  run.ran(undefined);
  assert.deepEqual(
    requests.map(({ metadata }) => metadata.principal),
    ["ann", "", "bob"],
  );
  assert.ok(requests.every(({ metadata }) => metadata.acks === "durable"));
});

test("a batch stays in the term of its first call", () => {
  const { run } = start();
  const term = {};
  assert.deepEqual(
    [term, term, {}].map((at) => run.mayBegin(at)),
    [true, true, false],
  );
});

test("no call follows one that was refused without a record, as by quarantine", () => {
  const { run, requests, answers } = start();
  run.ran(undefined);
  requests[1]!.settle({ type: "failed", error: refusal });
  assert.equal(answers.length, 0);
  requests[0]!.settle(ok);
  assert.deepEqual(answers, [{ ends: [undefined, refusal], runCount: 1 }]);
  assert.equal(requests.length, 2);
});

test("the answer stops at the first call whose copies are missing", () => {
  const { run, requests, answers } = start();
  const error = new LatticeError("indeterminate", "too few copies");
  for (let count = 0; count < 3; count++) run.ran(undefined);
  requests[2]!.settle(ok);
  requests[1]!.settle({ type: "failed", error });
  requests[0]!.settle(ok);
  assert.deepEqual(answers, [{ ends: [undefined, error], runCount: 3 }]);
});

test("an answer keeps the data of its errors, and is cut when they grow large", () => {
  const large = new LatticeError("failed_precondition", "x".repeat(600_000));
  const bytes = messages.encodeAnswer({ ends: [refusal, large, large], runCount: 3 });
  const { ends, runCount } = messages.decodeAnswer(bytes);
  assert.deepEqual([ends[0]?.data, ends.length, runCount], ["why", 2, 3]);
});
