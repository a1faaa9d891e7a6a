import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as loopTurn } from "node:timers/promises";
import { nodeClock } from "../../../src/platform/node/node-clock.ts";
import { nodeTimers } from "../../../src/platform/node/node-timers.ts";
import { TimeSlice } from "../../../src/runtime/scheduler/time-slice.ts";

test("a slice grows step by step, and then sends its first answers early", async () => {
  let now = 0;
  const clock = { ...nodeClock, now: () => now };
  const polls: (() => void)[] = [];
  const timers = { ...nodeTimers(clock), afterPoll: (run: () => void) => void polls.push(run) };
  const sentAt: number[] = [];
  const work = (): void => {
    timers.defer(() => sentAt.push(now));
    while (!slice.isSpent(now)) now += 1;
  };
  const slice: TimeSlice = new TimeSlice(clock, timers, work, { matchesOthers: true });
  work();
  await loopTurn();
  for (let count = 0; count < 3; count++) {
    const polledAt = (now += 20);
    while (now === polledAt) polls.shift()!();
    await loopTurn();
  }
  // The slices take 5, 7, 9 and 11 ms, and the last has a break after 2 ms.
  assert.deepEqual(sentAt, [5, 32, 61, 83, 92]);
});

test("waiting work lets the loop poll again only while connections are being accepted", () => {
  let [now, acceptedCount, renewedCount] = [0, 0, 0];
  const clock = { ...nodeClock, now: () => now, acceptedCount: () => acceptedCount };
  const polls: (() => void)[] = [];
  const timers = { ...nodeTimers(clock), afterPoll: (run: () => void) => void polls.push(run) };
  const slice = new TimeSlice(clock, timers, () => void (renewedCount += 1));
  const pollsBeforeRenewal = (waitingCount: number): number => {
    while (!slice.isSpent(now)) now += 1;
    let count = 0;
    for (const before = renewedCount; renewedCount === before; count++, now++) {
      if (count < waitingCount) acceptedCount += 1;
      polls.shift()!();
    }
    return count;
  };
  assert.deepEqual([0, 3, 100].map(pollsBeforeRenewal), [1, 4, 6]);
});
