/** Jobs run once at their time; long work is done a little at a time; nothing outlives the node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { DueQueue, notQueued } from "../../../src/runtime/scheduler/due-queue.ts";
import { PacedScan } from "../../../src/runtime/scheduler/paced-scan.ts";
import { newJob, Scheduler } from "../../../src/runtime/scheduler/scheduler.ts";
import { WorkQueue } from "../../../src/runtime/scheduler/work-queue.ts";
import * as fc from "fast-check";

function stage() {
  const time = new VirtualTime({ seed: 1 });
  const clock = { aheadMs: 0 };
  const scheduler = new Scheduler(time.timers, () => time.now + clock.aheadMs);
  const ran: string[] = [];
  const job = (name: string) => newJob(() => ran.push(`${name} ${Math.round(time.now)}`));
  return { time, clock, scheduler, ran, job };
}

test("a job runs once, at the time that it was given last, unless it is cancelled", async () => {
  const { time, scheduler, ran, job } = stage();
  const [later, sooner, never] = [job("later"), job("sooner"), job("never")];
  for (const one of [later, sooner, never]) scheduler.at(20, one);
  scheduler.at(100_000, later);
  scheduler.at(10, sooner);
  scheduler.cancel(never);
  await time.run();
  assert.deepEqual(ran, ["sooner 10", "later 100000"]);
});

test("jobs follow the cluster's clock when it is set, and delays do not", async () => {
  const { time, clock, scheduler, ran, job } = stage();
  scheduler.at(50_000, job("job"));
  scheduler.after(30_000, () => job("delay").run());
  clock.aheadMs = 49_000;
  scheduler.clockSet();
  await time.run();
  assert.deepEqual(ran, ["job 1000", "delay 30000"]);
});

test("a hundred thousand jobs that are overdue run in order, with pauses between", async () => {
  const { time, scheduler } = stage();
  const count = 100_000;
  const order: number[] = [];
  for (let n = 0; n < count; n += 1) {
    const place = (n * 7_919) % count;
    scheduler.at(
      place - count,
      newJob(() => order.push(place)),
    );
  }
  await time.sleep(10);
  assert.ok(order.length > 0 && order.length < count / 10);
  await time.run();
  assert.ok(order.length === count && order.every((place, index) => place === index));
});

test("a closed scheduler runs nothing, and leaves no timer behind", async () => {
  const { time, scheduler, ran, job } = stage();
  scheduler.at(10, job("job"));
  scheduler.after(10, () => ran.push("delay"));
  scheduler.close();
  scheduler.at(5, job("late"));
  scheduler.defer(() => ran.push("deferred"));
  await time.run();
  assert.deepEqual([ran, time.now], [[], 0]);
});

test("work that ends as it starts keeps its order, and lets the event loop go on", async () => {
  const { time, scheduler } = stage();
  const started: number[] = [];
  const queue = new WorkQueue<number>(scheduler, 1, (item, ended) => {
    started.push(item);
    ended();
  });
  for (let item = 0; item < 5_000; item += 1) queue.add(item, "f/k");
  queue.run();
  assert.ok(started.length < 5_000);
  await time.run();
  assert.ok(started.length === 5_000 && started.every((item, index) => item === index));
});

test("a scan gives each slice its budget, and an unfinished item waits behind the others", async () => {
  const { time, scheduler } = stage();
  const left = new Map([
    ["large", 25],
    ["small", 3],
  ]);
  const visits: string[] = [];
  const scan = new PacedScan<string>(scheduler, { sliceSize: 10, pauseMs: 5 }, (name, budget) => {
    const done = Math.min(budget, left.get(name)!);
    left.set(name, left.get(name)! - done);
    visits.push(`${name} ${done} at ${Math.round(time.now)}`);
    if (left.get(name)! > 0) scan.add(name);
    return done;
  });
  for (const name of left.keys()) scan.add(name);
  await time.run();
  assert.deepEqual(visits, ["large 10 at 5", "small 3 at 10", "large 7 at 10", "large 8 at 15"]);
});

test("the queue keeps its order whatever is taken out of it", async () => {
  const steps = fc.array(
    fc.record({ wakeAt: fc.nat(50), isRemoval: fc.boolean(), which: fc.nat() }),
  );
  await fc.assert(
    fc.property(steps, (script) => {
      const queue = new DueQueue<{ readonly wakeAt: number; queueIndex: number }>();
      const items: { readonly wakeAt: number; queueIndex: number }[] = [];
      for (const { wakeAt, isRemoval, which } of script) {
        if (isRemoval && items.length > 0) {
          const [item] = items.splice(which % items.length, 1);
          queue.remove(item!);
          assert.equal(item!.queueIndex, notQueued);
          queue.remove(item!);
        } else {
          const item = { wakeAt, queueIndex: notQueued };
          items.push(item);
          queue.add(item);
        }
        assert.equal(queue.length, items.length);
        const least = Math.min(...items.map((item) => item.wakeAt));
        assert.equal(queue.first?.wakeAt ?? Infinity, least);
      }
    }),
  );
});
