/** The judge of generated programs accepts right histories, and rejects wrong ones that are made by hand. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { judge, type Claim, type Effect, type History } from "./judge.ts";
import type { Block, Job, Step } from "./program.ts";

const debit: Step = { type: "add", tag: "j1.1", key: "a", how: "once", blocks: [] };
const [done, undone] = [1, -1].map((amount): Effect => ({
  tag: "j1.1",
  key: "ledger/a",
  amount,
  value: 7,
  place: 1,
})) as [Effect, Effect];
const claim: Claim = { tag: "j1.1", value: 7 };
const j1 = new Set(["j1"]);

function commit(...report: Claim[]): Effect {
  return { tag: "j1", key: "desk/w", amount: 1, value: null, place: 1, report };
}

/** The promises that a history of one job breaks, after a crash. By default, a client debits once. */
function brokenBy(
  effects: Effect[],
  history: Partial<History> = {},
  own: Partial<Job> = {},
): string[] {
  const job: Job = {
    name: "j1",
    caller: "client",
    key: "w",
    startAt: 0,
    refuses: false,
    steps: [debit],
    ...own,
  };
  const crash = { type: "crash", job: "j1", afterMs: 0, ledger: undefined, forMs: 1 } as const;
  const none = {
    replies: new Map(),
    retried: new Set<string>(),
    redelivered: new Set<string>(),
    callIds: [],
    silent: [],
  };
  return judge({ seed: 1, jobs: [job], faults: [crash] }, { ...none, effects, ...history }).map(
    ({ promise }) => promise,
  );
}

test("work that succeeds must have exactly the effects that it reports", () => {
  assert.deepEqual(brokenBy([commit(claim), done]), []);
  assert.deepEqual(brokenBy([commit(claim), done, undone, done]), []);
  assert.deepEqual(brokenBy([commit(claim), done, undone]), ["exact"]);
  assert.deepEqual(brokenBy([commit(), done]), ["exact"]);
  assert.deepEqual(brokenBy([commit({ ...claim, value: 8 }), done]), ["exact"]);
  assert.deepEqual(brokenBy([commit({ ...claim, place: 2 }), done]), ["exact"]);
  assert.deepEqual(brokenBy([commit(claim), commit(claim), done]), ["once"]);
});

test("work that fails may leave an effect, but neither doubles it nor undoes it twice", () => {
  assert.deepEqual(brokenBy([done]), []);
  assert.deepEqual(brokenBy([done, done]), ["once"]);
  assert.deepEqual(brokenBy([done, undone, undone]), ["once"]);
  assert.deepEqual(brokenBy([done], {}, { caller: "transaction" }), ["exact"]);
});

test("a call with an unknown outcome happens at most once", () => {
  const unsure = commit({ ...claim, isUnknown: true });
  assert.deepEqual(brokenBy([unsure]), []);
  assert.deepEqual(brokenBy([unsure, done]), []);
  assert.deepEqual(brokenBy([unsure, done, done]), ["once"]);
});

test("only a retry after a failure may leave the effect of another branch", () => {
  const steps: Block = [{ type: "if", test: "true", blocks: [[debit], []] }];
  assert.deepEqual(brokenBy([commit(), done], {}, { steps }), ["exact"]);
  assert.deepEqual(brokenBy([commit(), done], { retried: j1 }, { steps }), []);
  assert.deepEqual(brokenBy([commit(claim)], { retried: j1 }, { steps }), ["exact"]);
  assert.deepEqual(brokenBy([commit(), done], { retried: j1 }), ["exact"]);
});

test("an operator's retry may repeat only work that passes its callId on", () => {
  const steps = [{ ...debit, value: "ctx.callId" as const }];
  assert.deepEqual(brokenBy([done, done], { redelivered: j1 }, { steps }), []);
  assert.deepEqual(brokenBy([done, done], { redelivered: j1 }), ["once"]);
  assert.deepEqual(brokenBy([done, done], {}, { steps }), ["once"]);
});

test("a reply must agree with the commit", () => {
  const told = (reply: Claim[] | "failed" | "unknown"): Partial<History> => ({
    replies: new Map([["j1", reply]]),
  });
  assert.deepEqual(brokenBy([commit(claim), done], told([claim])), []);
  assert.deepEqual(brokenBy([commit(claim), done], told("unknown")), []);
  assert.deepEqual(brokenBy([commit(claim), done], told("failed")), ["reply"]);
  assert.deepEqual(brokenBy([done], told([claim])), ["reply"]);
});

test("a call has one callId, which is its own", () => {
  const call = { tag: "j1.1", value: 7, id: "one" };
  assert.deepEqual(brokenBy([done], { callIds: [call, call] }), []);
  assert.deepEqual(brokenBy([done], { callIds: [call, { ...call, id: "two" }] }), ["callId"]);
  assert.deepEqual(brokenBy([done], { callIds: [call, { ...call, tag: "j1.2" }] }), ["callId"]);
});

test("background work, and the work that it starts, must succeed, and keys must answer", () => {
  const steps: Block = [{ type: "start", tag: "j1_1", how: "timer", blocks: [[], []] }];
  const started = commit({ tag: "j1_1", value: null });
  assert.deepEqual(brokenBy([], {}, { caller: "timer" }), ["succeeds"]);
  assert.deepEqual(brokenBy([started], {}, { steps }), ["succeeds"]);
  assert.deepEqual(brokenBy([started, { ...commit(), tag: "j1_1" }], {}, { steps }), []);
  assert.deepEqual(brokenBy([], { silent: ["desk/w"] }), ["succeeds"]);
});
