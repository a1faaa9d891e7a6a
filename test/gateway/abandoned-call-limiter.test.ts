import assert from "node:assert/strict";
import { test } from "node:test";
import { AbandonedCallLimiter } from "../../src/gateway/abandoned-call-limiter.ts";

/** Admits 400 calls and ends 200 a second later, of which the second half have hung up. */
async function afterHangUps(backlogCount: number) {
  let now = 0;
  const limiter = new AbandonedCallLimiter({ now: () => now });
  const turns = { backlogCount };
  const call = (name: string, hasHungUp = false, answer = Promise.resolve()) =>
    limiter.limit(turns, { http: { hasHungUp, headers: {} }, path: [name] }, () => answer);
  const ends: (() => void)[] = [];
  const open = Array.from({ length: 400 }, (_, at) =>
    call("busy", at >= 100 && at < 200, new Promise((end) => ends.push(end))),
  );
  const end = (count: number) => {
    for (const one of ends.splice(0, count)) one();
    return Promise.all(open.splice(0, count));
  };
  now = 1_000;
  await end(200);
  return { call, end, pass: (ms: number) => (now += ms) };
}

test("when callers hang up on a busy node, it admits half as many calls as they waited behind", async () => {
  const { call, end } = await afterHangUps(1);
  await end(140);
  await assert.rejects(call("busy"), { code: "overloaded" });
  await call("quiet");
  await end(10);
  await call("busy");
});

test("the limit ends when it is no longer needed", async () => {
  const { call, pass } = await afterHangUps(1);
  pass(1_001);
  await assert.doesNotReject(call("busy"));
});

test("callers that hang up on a node without a backlog limit nothing", async () => {
  await assert.doesNotReject((await afterHangUps(0)).call("busy"));
});
