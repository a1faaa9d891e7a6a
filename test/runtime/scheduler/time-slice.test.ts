import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as loopTurn } from "node:timers/promises";
import { nodeClock } from "../../../src/platform/node/node-clock.ts";
import { nodeTimers } from "../../../src/platform/node/node-timers.ts";
import { TimeSlice } from "../../../src/runtime/scheduler/time-slice.ts";

test("a slice that has grown sends its first answers early, and keeps its length", async () => {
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
  now += 20;
  while (now === 25) polls.shift()!();
  await loopTurn();
  assert.deepEqual(sentAt, [5, 27, 45]);
});
