/** Tasks whose handlers hang or are missing, and tasks of keys that expire. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  crdt,
  defineFunction,
  internal,
  type HandlerContext,
  type Task,
} from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

type Work = (task: Task) => unknown;
const never = () => new Promise<void>(() => undefined);

function release(work: Work, { hangs = "", task = "work", ttlMs = 3_600_000, keeps = false } = {}) {
  const job = defineFunction({
    deadlineMs: 500,
    ttlMs,
    state: { writes: crdt.counter(), ended: crdt.flag() },
    tasks: { [task]: work },
    handlers: {
      start: (ctx) => ctx.start(task, null, { onEnd: "save" }),
      write: (ctx) => ctx.state.writes.add(1),
      book: () => (hangs === "book" ? never() : undefined),
      save: internal((ctx) => (hangs === "save" ? never() : ctx.state.ended.enable())),
    },
    queries: { task: (ctx) => ctx.tasks()[0], ended: (ctx) => ctx.state.ended.value },
    ...(keeps && {
      onExpire: (ctx: HandlerContext<unknown>) => {
        if (ctx.tasks().length > 0) ctx.expireIn(ttlMs);
      },
    }),
  });
  return { job };
}

async function started(functions: ReturnType<typeof release>) {
  const cluster = await SimulatedCluster.create({ functions, seed: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.running()[0]!;
  const job = node.get<typeof functions.job>("job", "j");
  const metric = (name: string) =>
    node.parts.hooks.metrics.flatMap((all) => all()).find((each) => each.name === name)?.value;
  await time.settled(job.start());
  return { node, job, time, metric };
}

describe("a task that cannot go on", () => {
  for (const hangs of ["book", "save"]) {
    it(`shows that ${hangs} misses its deadline, and is stuck until that is fixed`, async () => {
      const work: Work = (task) => task.call("book", "book");
      const { node, job, time, metric } = await started(release(work, { hangs }));
      await time.sleep(10_000);
      assert.equal((await time.settled(job.task()))?.lastError?.code, "deadline_exceeded");
      assert.match(node.status().stuckTasks?.problem ?? "", /a handler that keeps failing: fix/);
      await time.settled(Promise.resolve(node.reload(release(work))));
      await time.sleep(15_000);
      assert.deepEqual([await time.settled(job.ended()), metric("tasks_stuck")], [true, 0]);
    });
  }

  it("shows a missing handler while another step is running", async () => {
    const work: Work = async (task) => {
      await task.sleep("until it is replayed", 70_000);
      await Promise.all([
        task.step("slow", never),
        task.sleep("pause", 100).then(() => task.call("call", "gone")),
      ]);
    };
    const { job, time, metric } = await started(release(work));
    await time.sleep(80_000);
    assert.match((await time.settled(job.task()))?.lastError?.message ?? "", /job.gone is missing/);
    assert.equal(metric("tasks_stuck"), 1);
  });

  it("is counted as soon as its code is gone, in every partition", async () => {
    const work: Work = (task) => task.waitFor("approval");
    const functions = release(work);
    const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 256 });
    const { time } = cluster;
    cluster.start("a", { join: [] });
    await time.sleep(1_000);
    const node = cluster.running()[0]!;
    for (const key of "abcdefgh")
      await time.settled(node.get<typeof functions.job>("job", key).start());
    await time.sleep(70_000);
    await time.settled(node.reload(release(work, { task: "other" })));
    await time.sleep(5);
    assert.equal(node.status().stuckTasks?.withoutCode, 8);
  });

  it("shows that its code is missing, until the code is back", async () => {
    const work: Work = (task) => task.sleep("pause", 5_000).then(() => task.waitFor("more"));
    const { node, job, time } = await started(release(work));
    const errorUnder = async (task: string) => {
      await time.settled(Promise.resolve(node.reload(release(work, { task }))));
      await time.sleep(10_000);
      return (await time.settled(job.task()))?.lastError?.code;
    };
    assert.deepEqual(
      [await errorUnder("other"), await errorUnder("work")],
      ["not_found", undefined],
    );
  });
});

describe("a task of a key with ttlMs", () => {
  const ttlMs = 10_000;
  const sleep: Work = (task) => task.sleep("long", 25_000);
  const poll: Work = async (task) => {
    for (let round = 0; round < 5; round++) await task.sleep(`round ${round}`, 5_000);
  };

  for (const [reason, work, keeps, writes] of [
    ["it makes progress", poll, false, true],
    ["onExpire keeps the key", sleep, true, true],
    ["the key has no state that could expire", sleep, false, false],
  ] as const) {
    it(`ends if ${reason}`, async () => {
      const { job, time, metric } = await started(release(work, { ttlMs, keeps }));
      if (writes) await time.settled(job.write());
      await time.sleep(28_000);
      assert.equal(await time.settled(job.ended()), true);
      await time.sleep(80_000);
      assert.deepEqual([await time.settled(job.ended()), metric("tasks_failed_total")], [false, 0]);
    });
  }

  for (const fate of ["swept", "written again"]) {
    it(`counts as failed if it waits until the key has expired and is ${fate}`, async () => {
      const { job, time, metric } = await started(release(sleep, { ttlMs }));
      await time.settled(job.write());
      await time.sleep(11_000);
      if (fate !== "swept") await time.settled(job.write());
      await time.sleep(80_000);
      assert.equal(metric("tasks_failed_total"), 1);
    });
  }
});
