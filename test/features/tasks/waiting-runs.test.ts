/** Runs that stay in memory while they wait. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, internal, type Task, type TaskEnd } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

type Work = (task: Task, pause: (ms: number) => Promise<void>) => unknown;

/** Starts `work` as a task on a single node. */
async function start(work: Work) {
  const seen = { runCount: 0, ends: [] as unknown[] };
  const pause = (ms: number) => new Promise<void>((resolve) => time.timers.after(ms, resolve));
  const job = defineFunction({
    state: {},
    tasks: { work: (task) => (++seen.runCount, work(task, pause)) },
    handlers: {
      start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
      notify: (ctx) => ctx.notify("one", "go", "gone"),
      save: internal((_, end: TaskEnd) => void seen.ends.push(end.error?.message ?? end.result)),
    },
  });
  const cluster = await SimulatedCluster.create({ functions: { job }, seed: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.running()[0]!;
  const handle = (key = "j") => node.get<typeof job>("job", key);
  await time.settled(handle().start());
  await time.sleep(100);
  const notify = async (key?: string): Promise<void> => {
    await time.settled(handle(key).notify());
    await time.sleep(50);
  };
  return { seen, time, node, handle, notify };
}

test("a task that polls is not replayed", async () => {
  const { seen, time } = await start(async (task) => {
    for (let round = 0; round < 4; round++) await task.sleep(`rest ${round}`, 30_000);
    return "done";
  });
  await time.sleep(121_000);
  assert.deepEqual(seen, { runCount: 1, ends: ["done"] });
});

test("a waiting run delays nothing, and gets its notification at once", async () => {
  const { seen, node, notify } = await start((task) => task.waitFor("go"));
  for (const goal of ["leave", "sleep", "settle"] as const)
    assert.equal(node.parts.hooks.workBefore(goal), undefined);
  assert.equal(node.parts.scheduler.nextDueAt(), Infinity);
  await notify();
  assert.deepEqual(seen, { runCount: 1, ends: ["gone"] });
});

test("a run is suspended after waiting for a minute", async () => {
  const { seen, time, notify } = await start((task) => task.waitFor("go"));
  await time.sleep(61_000);
  await notify();
  assert.deepEqual(seen, { runCount: 2, ends: ["gone"] });
});

test("a waiting run is suspended by new code", async () => {
  const { seen, time, node, notify } = await start((task) => task.waitFor("go"));
  node.parts.hooks.tellNode({ type: "reloaded", releasedAt: 0 });
  await time.sleep(50);
  await notify();
  assert.deepEqual(seen, { runCount: 2, ends: ["gone"] });
});

test("only the oldest of 1,025 waiting runs is suspended", async () => {
  const { seen, time, handle, notify } = await start((task) => task.waitFor("go"));
  await time.settled(
    Promise.all(Array.from({ length: 1_024 }, (_, at) => handle(`${at}`).start())),
  );
  await time.sleep(500);
  await notify("0");
  assert.equal(seen.runCount, 1_025);
  await notify();
  assert.equal(seen.runCount, 1_026);
});

test("a branch that awaits a plain promise goes on beside a wait", async () => {
  const { seen, time } = await start((task, pause) =>
    Promise.race([task.waitFor("go"), pause(5_000).then(() => task.step("mail", () => "sent"))]),
  );
  await time.sleep(6_000);
  assert.deepEqual(seen.ends, ["sent"]);
});
