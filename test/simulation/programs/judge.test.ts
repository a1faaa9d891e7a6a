/** The judge of generated programs accepts right histories, and rejects wrong ones that are made by hand. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { judge, type Claim, type Effect, type History } from "./judge.ts";
import type { Block, Fault, Job, Source, Step } from "./program.ts";

const debit = { type: "add", tag: "j1.1", key: "ledger/a", blocks: [] } as const satisfies Step;
const claim: Claim = { tag: "j1.1", stamp: 2, value: 7, place: 1 };
const done: Effect = { ...claim, key: "ledger/a", callId: null };

function commit(...report: Claim[]): Effect {
  return { tag: "j1", stamp: 1, value: null, key: "desk/w", callId: null, report };
}

/** The promises that a history of one job breaks. By default, a client debits once, and a node crashes. */
function brokenBy(
  effects: Effect[],
  history: Partial<History> = {},
  own: Partial<Job> = {},
  types: Fault["type"][] = ["crash"],
): string[] {
  const job: Job = { name: "j1", caller: "client", key: "desk/w", startAt: 0, steps: [debit] };
  const faults = types.map((type) => ({ type, job: "j1", afterMs: 0, key: undefined, forMs: 1 }));
  const none = { tallied: [], replies: new Map(), callIds: [], refused: new Set<string>() };
  const violations = judge(
    { seed: 1, jobs: [{ ...job, ...own }], faults },
    { ...none, silent: [], effects, ...history },
  );
  return [...new Set(violations.map(({ promise }) => promise))];
}

test("work that succeeds must have exactly the effects that it reports", () => {
  assert.deepEqual(brokenBy([commit(claim), done]), []);
  assert.deepEqual(brokenBy([commit(claim)]), ["exact"]);
  assert.deepEqual(brokenBy([commit(), done]), ["exact"]);
  assert.deepEqual(brokenBy([commit(claim), { ...done, value: 8 }]), ["exact"]);
  assert.deepEqual(brokenBy([commit(claim), { ...done, place: 2 }]), ["exact"]);
});

test("the effect of an earlier run neither stays, nor stands in for that of the last", () => {
  const earlier = { ...done, stamp: 0 };
  assert.deepEqual(brokenBy([commit(claim), done, earlier]), ["exact"]);
  assert.deepEqual(brokenBy([commit(claim), earlier]), ["exact"]);
});

test("work that fails has no effect, and neither has a call whose failure is caught", () => {
  const callee = { ...commit(claim), tag: "j1.2", key: "desk/x" };
  assert.deepEqual(brokenBy([]), []);
  assert.deepEqual(brokenBy([done]), ["exact"]);
  assert.deepEqual(brokenBy([commit(), callee, done]), ["exact"]);
  assert.deepEqual(brokenBy([commit(claim, callee), callee, done]), []);
});

test("nothing takes effect twice, except a call that is served on both sides of a split", () => {
  const kiosk = { key: "kiosk/k" };
  assert.deepEqual(brokenBy([commit(claim), done, done]), ["once"]);
  assert.deepEqual(brokenBy([commit(), commit()], {}, {}, ["split"]), ["once"]);
  assert.deepEqual(brokenBy([commit(), commit()], {}, kiosk), ["once"]);
  assert.deepEqual(brokenBy([commit(), commit()], {}, kiosk, ["split"]), []);
});

test("an autonomous effect may be repeated or left by a failure, but is never undone", () => {
  const counted = { ...done, key: "tally/a" };
  assert.deepEqual(brokenBy([counted], { tallied: [claim] }), []);
  assert.deepEqual(brokenBy([commit(claim), counted, { ...counted, stamp: 3 }]), []);
  assert.deepEqual(brokenBy([], { tallied: [claim] }), ["exact"]);
});

test("each booking must have seen all bookings before it", () => {
  const afterCounts = (...counts: number[]): string[] => {
    const booked = counts.map((count, stamp) => ({
      ...done,
      stamp,
      saw: { count, among: "seats" },
    }));
    return brokenBy([commit(...booked), ...booked]);
  };
  assert.deepEqual(afterCounts(1, 0, 2), []);
  assert.deepEqual(afterCounts(0, 1, 1), ["isolated"]);
  assert.deepEqual(afterCounts(0, 2), ["isolated"]);
});

test("a reply must agree with the commit", () => {
  const told = (reply: Claim[] | "failed"): Partial<History> => ({
    replies: new Map([["j1", reply]]),
  });
  assert.deepEqual(brokenBy([commit(claim), done], told([claim])), []);
  assert.deepEqual(brokenBy([], told("failed")), []);
  assert.deepEqual(brokenBy([commit(claim), done], told([])), ["reply"]);
  assert.deepEqual(brokenBy([commit(claim), done], told("failed")), ["reply"]);
  assert.deepEqual(brokenBy([], told([claim])), ["reply"]);
});

const idsOf = (tag: string, ...ids: string[]) => ids.map((id) => ({ tag, id }));

test("a call has one callId, which is its own", () => {
  const shared = [...idsOf("j1.1", "one"), ...idsOf("j2.1", "one")];
  const twins = [2, 3].map((stamp) => ({ ...done, stamp, callId: "one" }));
  assert.deepEqual(brokenBy([], { callIds: idsOf("j1.1", "one", "one") }), []);
  assert.deepEqual(brokenBy([], { callIds: idsOf("j1.1", "one", "two") }), ["callId"]);
  assert.deepEqual(brokenBy([], { callIds: shared }), ["callId"]);
  assert.deepEqual(brokenBy([commit(...twins), ...twins]), ["callId"]);
});

test("a call may get a new callId if its input changes, or if a draw precedes a branch", () => {
  const withTwoIds = (steps: Block): string[] =>
    brokenBy([], { callIds: idsOf("j1.1", "one", "two") }, { steps });
  const passing = (value?: Source): Block => [{ ...debit, value }];
  const branching = (block: Block): Block => [{ type: "if", test: "true", blocks: [block, []] }];
  assert.deepEqual(withTwoIds(passing("Date.now()")), []);
  assert.deepEqual(withTwoIds(passing("ctx.now()")), ["callId"]);
  assert.deepEqual(withTwoIds(branching(passing())), ["callId"]);
  assert.deepEqual(withTwoIds(branching(passing("ctx.now()"))), []);
});

test("only background work that has itself refused may get a new callId, and its calls may not", () => {
  const refused = new Set(["j1"]);
  const [root, call] = [idsOf("j1", "one", "two"), idsOf("j1.1", "one", "two")];
  const send = { caller: "send" } as const;
  assert.deepEqual(brokenBy([commit()], { callIds: root, refused }, send), []);
  assert.deepEqual(brokenBy([commit()], { callIds: root }, send), ["callId"]);
  assert.deepEqual(brokenBy([commit()], { callIds: root, refused }), ["callId"]);
  assert.deepEqual(brokenBy([commit()], { callIds: call, refused }, send), ["callId"]);
});

test("work that can succeed must, work runs only if it was started, and keys must answer", () => {
  const started = { ...commit(), tag: "j1_1" };
  assert.deepEqual(brokenBy([], {}, { caller: "timer" }), ["succeeds"]);
  assert.deepEqual(brokenBy([], {}, {}, []), ["succeeds"]);
  assert.deepEqual(brokenBy([commit(started), started]), []);
  assert.deepEqual(brokenBy([commit(started)]), ["succeeds"]);
  assert.deepEqual(brokenBy([started]), ["exact"]);
  assert.deepEqual(brokenBy([], { silent: ["desk/w"] }), ["succeeds"]);
});
