/** What concerns every partition at once is done a little at a time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Defects } from "../../../src/runtime/diagnostics/defects.ts";
import { HookLists } from "../../../src/runtime/hooks.ts";
import { CommitNotifier } from "../../../src/runtime/partitions/commit-notifier.ts";
import {
  SnapshotFlow,
  snapshotBytesUnderWayMax,
  snapshotsUnderWayMax,
} from "../../../src/runtime/partitions/snapshot-flow.ts";
import { Scheduler } from "../../../src/runtime/scheduler/scheduler.ts";
import { Sweep } from "../../../src/runtime/partitions/sweep.ts";
import type { Partitions } from "../../../src/runtime/partitions/partitions.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Entity } from "../../../src/state/entity.ts";

const newcomer = "b#1";

function makeFlow(isHeld: (isWhole: boolean) => boolean = () => false) {
  const time = new VirtualTime({ seed: 1 });
  const looked: number[] = [];
  const { clock, timers } = time;
  const flow: SnapshotFlow = new SnapshotFlow({
    clock,
    timers,
    isHeld,
    look: (partition) => {
      looked.push(partition);
      if (flow.mayInvite(newcomer, partition)) flow.sent(newcomer, partition);
    },
  });
  const invite = (count: number): void => {
    for (let partition = 0; partition < count; partition++) {
      if (flow.mayInvite(newcomer, partition)) flow.sent(newcomer, partition);
    }
  };
  return { time, flow, looked, invite };
}

test("no copy goes to a newcomer while elections are waited for, and none is forgotten", async () => {
  let isHeld = true;
  const { time, looked, invite } = makeFlow(() => isHeld);
  invite(3);
  await time.sleep(5_000);
  assert.deepEqual(looked, []);
  isHeld = false;
  await time.sleep(2_000);
  assert.deepEqual(looked, [0, 1, 2]);
});

test("a large copy goes to a newcomer alone, however long it is queued", async () => {
  const time = new VirtualTime({ seed: 1 });
  const sent: number[] = [];
  const look = (partition: number): void => {
    if (!flow.mayInvite(newcomer, partition)) return;
    flow.sent(newcomer, partition, snapshotBytesUnderWayMax);
    sent.push(partition);
  };
  const flow = new SnapshotFlow({
    clock: time.clock,
    timers: time.timers,
    isQueued: () => true,
    look,
  });
  for (const partition of [0, 1, 2]) look(partition);
  await time.sleep(20_000);
  assert.deepEqual(sent, [0]);
  flow.answered(newcomer, 0);
  assert.deepEqual(sent, [0, 1]);
});

test("what an older copy lacks passes whole copies that have to wait", async () => {
  let held = [true, false];
  const { time, flow, looked } = makeFlow((isWhole) => held.includes(isWhole));
  assert.ok(!flow.mayInvite(newcomer, 0, true) && !flow.mayInvite(newcomer, 1, false));
  held = [true];
  await time.sleep(2_000);
  assert.deepEqual(looked, [1]);
  held = [];
  await time.sleep(2_000);
  assert.ok(looked.includes(0));
});

test("so many copies go to a newcomer, and the next one when one of them is answered", () => {
  const { flow, looked, invite } = makeFlow();
  invite(snapshotsUnderWayMax + 3);
  assert.deepEqual(looked, []);
  flow.answered(newcomer, 2);
  assert.deepEqual(looked, [snapshotsUnderWayMax]);
  flow.answered(newcomer, 2);
  assert.deepEqual(looked, [snapshotsUnderWayMax], "it has said so already");
  for (let partition = 3; partition < 6; partition++) flow.answered(newcomer, partition);
  assert.deepEqual(looked, [8, 9, 10], "three had to wait");
});

test("a process that answers nothing holds up others and not for ever", async () => {
  const { time, flow, looked, invite } = makeFlow();
  invite(snapshotsUnderWayMax + 1);
  assert.equal(flow.mayInvite("c#1", 0), true, "another process is another matter");
  await time.sleep(4_000);
  assert.deepEqual(looked, []);
  await time.sleep(4_000);
  assert.deepEqual(looked, [snapshotsUnderWayMax]);
  flow.close();
});

test("silence about a copy says nothing while others of its kind are answered", async () => {
  const { time, flow, invite } = makeFlow();
  invite(3);
  assert.equal(flow.isMoving(newcomer, 1), false, "nothing has been answered yet");
  flow.answered(newcomer, 0);
  assert.equal(flow.isMoving(newcomer, 1), true);
  assert.equal(flow.isMoving(newcomer, 0), false, "this one is not under way");
  await time.sleep(2_000);
  assert.equal(flow.isMoving(newcomer, 1), false);
});

test("a link that breaks forgets what was under way over it", () => {
  const { flow, looked, invite } = makeFlow();
  invite(snapshotsUnderWayMax + 1);
  flow.drop(newcomer);
  assert.equal(flow.mayInvite(newcomer, 0), true);
  flow.answered(newcomer, 0);
  assert.deepEqual(looked, []);
});

/** What a sweep visits, by the millisecond. */
function makeSweep(
  partitionCount: number,
  isAwaited: (partition: number) => boolean = () => false,
) {
  const time = new VirtualTime({ seed: 1 });
  const visits: { readonly partition: number; readonly at: number }[] = [];
  const timers = new Scheduler(time.timers, () => time.now);
  const sweep = new Sweep({
    timers,
    partitionCount,
    isAwaited,
    visit: (partition) => visits.push({ partition, at: Math.floor(time.now) }) > 0,
  });
  const visited = (): readonly number[] => visits.map(({ partition }) => partition);
  return { time, timers, sweep, visits, visited };
}

test("a sweep visits every partition once, a few at a time, and again when it is asked again", async () => {
  const { time, timers, sweep, visits, visited } = makeSweep(100);
  sweep.start();
  sweep.start();
  await time.sleep(13);
  assert.equal(visits.length, 48);
  // In the middle of it something changes once more.
  sweep.start();
  await time.sleep(60);
  const counts = Array.from({ length: 100 }, (_, n) => visited().filter((one) => one === n).length);
  for (const [partition, count] of counts.entries()) assert.equal(count, partition < 48 ? 2 : 1);
  const times = [...new Set(visits.map(({ at }) => at))];
  assert.ok(times.length >= 10, `at ${times.join(", ")} ms`);
  timers.close();
  sweep.start();
  await time.sleep(10);
  assert.equal(visits.length, 148);
});

test("a sweep visits what is urgent first, and that once more with the others", async () => {
  const { time, sweep, visited } = makeSweep(40);
  sweep.start([7, 30]);
  sweep.start([30, 2]);
  await time.sleep(20);
  assert.deepEqual(visited().slice(0, 5), [7, 30, 2, 0, 1]);
  assert.equal(visited().length, 43);
});

test("a sweep visits at once what calls wait for, and goes on with the others meanwhile", async () => {
  const { time, sweep, visited } = makeSweep(64, (partition) => partition >= 60);
  sweep.hurry(50);
  await time.sleep(1);
  assert.deepEqual(visited(), [], "nothing is to be visited");
  sweep.start([9, 60, 61, 62, 63, 10]);
  sweep.hurry(33);
  await time.sleep(0.5);
  assert.deepEqual(visited(), [60, 61, 62, 63]);
  await time.sleep(1);
  assert.deepEqual(visited().slice(4), [33]);
  // Calls that come all the time do not hold the others up.
  for (let ms = 0; ms < 20; ms++) {
    sweep.hurry(40 + ms);
    await time.sleep(1);
  }
  assert.ok(visited().indexOf(9) < visited().indexOf(45), visited().join(", "));
  for (let partition = 0; partition < 64; partition++) {
    assert.ok(visited().includes(partition), `partition ${partition}`);
  }
});

test("what is left to do in partitions that a node begins to lead is taken up a few at a time", async () => {
  const time = new VirtualTime({ seed: 1 });
  const taken: string[] = [];
  const replica = {
    entityNames: () => ["f/a", "f/b"],
    awakeEntity: (name: string) => Entity.create(name),
  };
  const timers = new Scheduler(time.timers, () => time.now);
  const hooks = new HookLists();
  hooks.add({ onCommit: (partition, { name }) => taken.push(`${partition} ${name}`) });
  const news = new CommitNotifier({
    scheduler: timers,
    clusterNow: () => time.now,
    defects: new Defects(time.clock, silentLogger),
    partitions: { replica: () => replica } as unknown as Partitions,
    hooks,
  });
  for (let partition = 0; partition < 9; partition++) news.reset(partition, true);
  news.reset(0, true);
  news.reset(1, false);
  assert.deepEqual(taken, []);
  await time.sleep(3);
  assert.equal(taken.length, 8);
  await time.run();
  assert.equal(taken.length, 16);
  assert.deepEqual(taken.slice(0, 4), ["0 f/a", "0 f/b", "2 f/a", "2 f/b"]);
  news.reset(10, true);
  timers.close();
  await time.run();
  assert.equal(taken.length, 16);
});
