/** Timers fire when they are due, one at a time of each entity, until they are known to be over. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  firingsMax,
  TimerDelivery,
  type TimerTask,
} from "../../../src/features/timers/timer-delivery.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Scheduler } from "../../../src/runtime/scheduler/scheduler.ts";
import type { EntityTimer } from "../../../src/state/envelope/timers.ts";

const unavailable = new LatticeError("unavailable", "later");
const refusal = new LatticeError("handler_error", "never");

function timer(id: string, at: number, sequence = 1): EntityTimer {
  const input = new Uint8Array(0);
  return { id, operation: "run", at, every: undefined, input, writer: 7, sequence };
}

/** Keeps the tasks that are begun until the test ends them. Back-offs are half of their most. */
function stage() {
  const time = new VirtualTime({ seed: 1 });
  const clusterNow = () => time.now;
  const begun: {
    name: string;
    task: TimerTask;
    at: number;
    end(error?: LatticeError, isOwnFault?: boolean): void;
  }[] = [];
  const refused: string[] = [];
  const d = new TimerDelivery({
    scheduler: new Scheduler(time.timers, clusterNow),
    clusterNow,
    random: () => 0.5,
    perform: (task, end) => {
      const name = `${task.entity} ${task.timer.id}${task.failure ? " refused" : ""}`;
      begun.push({ name, task, at: time.now, end });
    },
    refused: ({ entity }) => refused.push(entity),
  });
  /** Those that have begun since the last look, after so long. */
  const after = async (ms: number) => {
    await time.sleep(ms);
    return begun.splice(0);
  };
  return { time, d, refused, after };
}

function named(begun: readonly { name: string }[]): string[] {
  return begun.map(({ name }) => name);
}

test("a timer fires when it is due, and not before", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("x", 30), timer("y", 10)]);
  d.update("f/b", [timer("x", 20)]);
  assert.equal(d.count, 3);
  assert.deepEqual(named(await after(9)), []);
  assert.deepEqual(named(await after(12)), ["f/a y", "f/b x"]);
  assert.equal(d.dueCount(20), 2);
});

test("telling the same timers again fires nothing twice, and one that is gone not at all", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("x", 10), timer("y", 11)]);
  const [x] = await after(20);
  d.update("f/a", [timer("x", 10), timer("y", 11)]);
  assert.deepEqual(await after(20), []);
  d.update("f/a", [timer("x", 10)]);
  assert.equal(d.count, 1);
  x!.end();
  assert.deepEqual(await after(20), []);
  assert.deepEqual([d.firedCount, d.dueCount(60)], [1, 0]);
  d.update("f/a", []);
  assert.equal(d.count, 0);
});

test("a timer that was set anew under its id is another one", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("x", 10)]);
  const [first] = await after(11);
  d.update("f/a", [timer("x", 10, 2)]);
  // The end of the first says nothing of it.
  first!.end(unavailable);
  const [second, ...others] = await after(2);
  assert.deepEqual([second?.task.timer.sequence, others], [2, []]);
  d.update("f/a", [timer("x", 500, 3)]);
  second!.end();
  for (const at of [900, 700]) d.update("f/a", [timer("x", at, at)]);
  assert.deepEqual(await after(680), []);
  assert.equal((await after(1_000)).length, 1);
  assert.equal(d.count, 1);
});

test("of one entity one is under way at a time, in the order in which they are due", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("x", 1), timer("y", 2), timer("z", 3)]);
  const first = await after(5);
  assert.deepEqual(named(first), ["f/a x"]);
  d.update("f/a", [timer("x", 1), timer("z", 3)]);
  first[0]!.end();
  assert.deepEqual(named(await after(0)), ["f/a z"]);
});

test("what is not known to have fired is tried again, after a longer and longer back-off", async () => {
  const { time, d, after } = stage();
  d.update("f/a", [timer("x", 0)]);
  let [last] = await after(5);
  const delayAfter = async (error: LatticeError) => {
    const endedAt = time.now;
    last!.end(error);
    [last] = await after(200_000);
    return Math.round(last!.at - endedAt);
  };
  const delays: number[] = [];
  for (let n = 0; n < 12; n += 1) delays.push(await delayAfter(unavailable));
  assert.deepEqual(delays.slice(0, 4), [25, 50, 100, 200]);
  assert.deepEqual(delays.slice(-2), [5_000, 5_000]);
  const busy = new LatticeError("overloaded", "busy", { retryAfterMs: 100_000 });
  assert.equal(await delayAfter(busy), 105_000);
  assert.deepEqual([d.firedCount, d.failedCount, d.dueCount(time.now)], [0, 0, 1]);
});

test("a timer that cannot begin keeps the later ones of its entity behind it, however long", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("y", 2), timer("x", 1)]);
  for (let n = 0; n < 20; n += 1) {
    const begun = await after(6_000);
    assert.deepEqual(named(begun), ["f/a x"]);
    begun[0]!.end(unavailable);
  }
  (await after(6_000))[0]!.end();
  assert.deepEqual(named(await after(0)), ["f/a y"]);
});

test("a timer that keeps failing by its own fault holds up the others for at most ten seconds", async () => {
  const { time, d, after } = stage();
  d.update("f/a", [timer("x", 0), timer("y", 2)]);
  const startedAt = time.now;
  let next: Awaited<ReturnType<typeof after>>[number] | undefined;
  while (next?.name !== "f/a y" && time.now - startedAt < 60_000) {
    next?.end(unavailable, true);
    [next] = await after(20);
  }
  const waitedMs = time.now - startedAt;
  assert.ok(waitedMs > 5_000 && waitedMs <= 10_100, `it waited ${waitedMs} ms`);
});

test("timers that hang take turns with a later one, although one of them is always due", async () => {
  const { d, after } = stage();
  d.update("f/a", [timer("v", 0), timer("w", 1), timer("x", 2), timer("y", 3)]);
  const names: string[] = [];
  for (let n = 0; n < 20; n += 1) {
    const [one] = await after(30_000);
    names.push(one!.name);
    one!.end(one!.name === "f/a y" ? undefined : unavailable, true);
  }
  assert.ok(names.includes("f/a y"), names.join());
});

test("the later timers fire once the one that they wait for is cancelled or postponed", async () => {
  for (const rest of [[], [timer("x", 900_000, 2)]]) {
    const { d, after } = stage();
    d.update("f/a", [timer("x", 1), timer("y", 2)]);
    (await after(5))[0]!.end(new LatticeError("overloaded", "busy", { retryAfterMs: 100_000 }));
    assert.deepEqual(await after(5), []);
    d.update("f/a", [...rest, timer("y", 2)]);
    assert.deepEqual(named(await after(5)), ["f/a y"]);
  }
});

test("what is refused for good is told once, and given up until that is committed", async () => {
  const { d, refused, after } = stage();
  d.update("f/a", [timer("x", 1)]);
  (await after(2))[0]!.end(refusal);
  const first = await after(2);
  assert.deepEqual(named(first), ["f/a x refused"]);
  first[0]!.end(refusal);
  assert.deepEqual(await after(2), []);
  const second = await after(100);
  assert.deepEqual(named(second), ["f/a x refused"]);
  second[0]!.end();
  assert.deepEqual(await after(100_000), []);
  assert.deepEqual([d.firedCount, d.failedCount, refused], [0, 1, ["f/a"]]);
});

test("what was dropped ends without a trace, and is begun anew with the entity", async () => {
  const { d, refused, after } = stage();
  d.update("f/a", [timer("x", 1)]);
  const [old] = await after(2);
  d.update("f/a", []);
  assert.equal(d.count, 0);
  d.update("f/a", [timer("x", 1)]);
  assert.deepEqual(named(await after(2)), ["f/a x"]);
  old!.end(refusal);
  assert.deepEqual([await after(10_000), refused], [[], []]);
});

test("a node has so many under way at once, and goes on with the others as they end", async () => {
  const { d, after } = stage();
  for (let n = 0; n < firingsMax + 2; n += 1) d.update(`f/${n}`, [timer("x", 1)]);
  const begun = await after(10);
  assert.equal(begun.length, firingsMax);
  begun[0]!.end();
  assert.equal((await after(10)).length, 1);
});
