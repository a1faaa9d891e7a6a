/** A task's start shares a commit with its claim, and its end with its removal. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crdt, defineFunction, internal, transaction, type Task } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { heartbeatMs } from "../../../src/features/tasks/messages.ts";
import { tasksOf } from "../../../src/features/tasks/stored-task.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { variants } from "../../support/is-thorough.ts";

type Work = (task: Task) => unknown;

function functionsWith(work: Work, onAdd: (input: unknown) => void = () => undefined) {
  const job = defineFunction({
    state: { added: crdt.counter(), started: crdt.counter() },
    tasks: { work },
    handlers: {
      start(ctx, onEnd?: string) {
        ctx.state.started.add(1);
        return ctx.start("work", null, onEnd === undefined ? {} : { onEnd });
      },
      startMany(ctx, count: number) {
        for (let index = 0; index < count; index++) ctx.start("work");
        return [...new Set(ctx.tasks().map(({ status }) => status))];
      },
      startAndCancel: (ctx) => ctx.cancelTask(ctx.start("work")),
      startTogether: transaction(async (ctx, isRefused: boolean): Promise<void> => {
        await ctx.get(job, "other").start();
        if (isRefused) ctx.fail("failed_precondition", "no");
      }),
      startLater: (ctx) => void ctx.schedule("start", { inMs: 1_000 }),
      ended: internal((ctx) => ctx.state.added.add(1)),
      add(ctx, input: unknown) {
        onAdd(input);
        ctx.state.added.add(1);
      },
    },
    queries: {
      counts: (ctx) => [ctx.state.started.value, ctx.state.added.value, ctx.tasks().length],
    },
  });
  return { job };
}

/** Starts nodes with one partition, by default with disks. */
async function stage(
  functions: ReturnType<typeof functionsWith>,
  ids = ["a", "b", "c"],
  seed = 1,
  hasDisks = true,
) {
  const logged: string[] = [];
  const note = (message: string): void => void logged.push(message);
  const logger: Logger = { ...silentLogger, info: note, warn: note, child: () => logger };
  const options = { functions, seed, hasDisks, partitionCount: 1, logger: () => logger };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  const start = (id: string) => cluster.start(id, { join: ids, createWith: ids.length });
  ids.forEach(start);
  await time.sleep(10_000);
  const client = await time.settled(cluster.connect<typeof functions>(ids));
  const primary = () => cluster.running().find(({ parts }) => parts.partitions.isPrimary(0))!;
  const replica = () => primary().parts.partitions.replica(0)!;
  return {
    cluster,
    time,
    logged,
    primary,
    replica,
    job: (key = "j") => client.get("job", key),
    counts: (key = "j") => time.settled(client.get("job", key).counts()),
    /** Cuts the power of the primary or of all nodes, and waits until the cluster has recovered. */
    async powerOff(whom: "the primary" | "all nodes") {
      const victims = whom === "all nodes" ? ids : [primary().identity.id];
      for (const id of victims) cluster.powerOff(id);
      await time.sleep(5_000);
      victims.forEach(start);
      await time.sleep(15_000);
    },
    start,
  };
}

const stepAndCall: Work = async (task) => {
  await task.step("outside", () => 1);
  await task.call("add", "add");
};
const twoCalls: Work = async (task) => {
  await task.call("one", "add");
  await task.call("two", "add");
};

describe("the commits of a task", () => {
  const cases: readonly (readonly [string, Work, positions: number, onEnd?: string])[] = [
    ["nothing", () => 1, 2],
    ["one step", (task) => task.step("outside", () => 1), 3],
    ["one step and onEnd", (task) => task.step("outside", () => 1), 4, "ended"],
    ["one step and one call", stepAndCall, 5],
    ["two calls", twoCalls, 4],
  ];
  for (const [what, work, positions, onEnd] of cases) {
    it(`take ${positions} positions of the stream for ${what}`, async () => {
      const s = await stage(functionsWith(work));
      await s.time.settled(s.job().add(null));
      // Without the lease that this query gets, a turn that only reads would take a position.
      await s.counts();
      await s.time.sleep(200);
      const before = s.replica().progress!.position;
      await s.time.settled(s.job().start(onEnd));
      await s.time.sleep(200);
      assert.equal(s.replica().progress!.position - before, positions);
      assert.equal((await s.counts())[2], 0);
      assert.deepEqual(
        s.logged.filter((line) => line.includes("task")),
        [],
      );
    });
  }

  it("leave no timer for heartbeats behind, and ask no other node", async (t) => {
    const s = await stage(functionsWith(stepAndCall));
    const { parts, identity } = s.primary();
    const asks = t.mock.method(parts.requests, "ask");
    const after = parts.scheduler.after.bind(parts.scheduler);
    const timers = { setCount: 0, firedCount: 0 };
    t.mock.method(parts.scheduler, "after", (ms: number, run: () => void) => {
      if (!/#beatLater|ClaimWatch\.update/.test(new Error().stack!)) return after(ms, run);
      timers.setCount += 1;
      return after(ms, () => {
        timers.firedCount += 1;
        run();
      });
    });
    await s.time.settled(s.job().start());
    await s.time.sleep(3 * heartbeatMs);
    assert.deepEqual(timers, { setCount: 2, firedCount: 0 });
    const ours = asks.mock.calls.filter((call) => call.arguments[1].startsWith("(task-"));
    assert.deepEqual(new Set(ours.map((call) => call.arguments[0])), new Set([identity.id]));
  });

  it("need no report between two calls, which would ask a busy partition for a sync", async (t) => {
    const s = await stage(functionsWith(twoCalls));
    const asks = t.mock.method(s.primary().parts.requests, "ask");
    await s.time.settled(s.job().start());
    await s.time.sleep(200);
    const asked = asks.mock.calls.map(
      (call) => /^\(task-(report|call)/.exec(call.arguments[1])?.[1],
    );
    assert.deepEqual(asked.filter(Boolean), ["report", "call", "call", "report"]);
  });

  it("still give a test cluster the result", async () => {
    await using cluster = await createTestCluster({ functions: functionsWith(() => 7) });
    const id = await cluster.client.get("job", "j").start();
    assert.equal((await cluster.taskEnd("job", "j", id)).result, 7);
  });
});

describe("a task that is claimed with its start", () => {
  it("runs once among many, and is pending for the handler that starts it", async () => {
    let runCount = 0;
    const s = await stage(functionsWith((task) => (runCount++, stepAndCall(task))));
    assert.deepEqual(await s.time.settled(s.job().startMany(200)), ["pending"]);
    await s.time.sleep(900);
    assert.deepEqual([runCount, await s.counts()], [200, [0, 200, 0]]);
  });

  it("does not run if its turn cancels it, or its transaction is rolled back", async () => {
    let runCount = 0;
    const s = await stage(functionsWith(() => ++runCount));
    await s.time.settled(s.job().startAndCancel());
    await assert.rejects(s.time.settled(s.job().startTogether(true)), /no/);
    await s.time.sleep(3_000);
    assert.deepEqual([runCount, await s.counts()], [0, [0, 0, 0]]);
    await s.time.settled(s.job().startTogether(false));
    await s.time.sleep(200);
    assert.deepEqual([runCount, await s.counts("other")], [1, [1, 0, 0]]);
  });

  it("does not run before a majority holds its start, even with acks: 1", async () => {
    let runCount = 0;
    const s = await stage(functionsWith(() => ++runCount));
    await s.counts();
    const followers = s.cluster.running().filter((node) => node !== s.primary());
    for (const { identity } of followers) s.cluster.pause(identity.id);
    await s.time.settled(s.job().with({ acks: 1 }).start());
    await s.time.sleep(200);
    assert.equal(runCount, 0);
    for (const { identity } of followers) s.cluster.resume(identity.id);
    await s.time.sleep(200);
    assert.equal(runCount, 1);
  });

  it("runs at once if its node leaves before the run has begun", async () => {
    const s = await stage(functionsWith(stepAndCall));
    const old = s.primary();
    const started = s.job().start();
    await s.time.run({ condition: () => s.replica().tip("job/j", false)?.hasTasks === true });
    // The node hands its partitions over, but stays a member for as long as it has other work.
    old.parts.hooks.pendingWork.push(() => "has other work");
    void s.cluster.leave(old.identity.id);
    await s.time.settled(started);
    await s.time.sleep(2 * heartbeatMs);
    assert.deepEqual(await s.counts(), [1, 1, 0]);
  });

  it("runs at once if its node crashes before the run has begun", async () => {
    const s = await stage(functionsWith(stepAndCall));
    await s.time.settled(s.job().start());
    s.cluster.crash(s.primary().identity.id);
    await s.time.sleep(heartbeatMs / 2);
    assert.deepEqual(await s.counts(), [1, 1, 0]);
  });

  it("does not fail because a slow network confirms none of its later claims in time", async () => {
    const s = await stage(functionsWith(stepAndCall), undefined, 1, false);
    await s.time.settled(s.job().start());
    s.cluster.network.paths.setAllLinks({ delayMs: () => 1_200, bytesPerMs: 1_000_000 });
    s.cluster.crash(s.primary().identity.id);
    await s.time.sleep(300_000);
    s.cluster.network.heal();
    await s.time.sleep(30_000);
    assert.deepEqual(await s.counts(), [1, 1, 0]);
  });

  it("fails after it has crashed a lone node ten times, although a timer starts it", async () => {
    let runCount = 0;
    const s = await stage(
      functionsWith(() => (runCount++, new Promise(() => undefined))),
      ["a"],
    );
    await s.time.settled(s.job().startLater());
    for (let count = 1; count <= 11; count++) {
      await s.time.run({ condition: () => runCount === count, untilAt: s.time.now + 10_000 });
      s.cluster.powerOff("a");
      s.start("a");
    }
    await s.time.sleep(10_000);
    assert.deepEqual([runCount, await s.counts()], [10, [1, 0, 0]]);
  });
});

describe("a task whose nodes lose power", () => {
  for (const whom of ["the primary", "all nodes"] as const) {
    for (const seed of variants([1, 2, 3, 4, 5, 6, 7, 8])) {
      it(`ends once, whichever commit it had reached: ${whom}, seed ${seed}`, async () => {
        const attempts: string[] = [];
        const work: Work = async (task) => {
          await task.step("outside", ({ attempt }) => attempts.push(`${task.key} ${attempt}`));
          await task.call("add", "add");
        };
        const s = await stage(functionsWith(work), undefined, seed);
        await s.counts();
        // The tasks start one after another, so that the power fails at a different point for each.
        const keys: string[] = [];
        const answers: Promise<unknown>[] = [];
        const stageOf = (key: string): string => {
          const entity = s.replica().tip(`job/${key}`, false);
          if (entity === undefined) return "not started";
          const [task] = tasksOf(entity, 0);
          if (task === undefined) return "removed";
          return task.step ?? (attempts.includes(`${key} 1`) ? "after its step" : "started");
        };
        while (new Set(keys.map(stageOf)).size < 5) {
          assert.ok(keys.length < 1_000, "the tasks are at all stages at once");
          const key = `k${keys.length}`;
          keys.push(key);
          answers.push(s.job(key).with({ timeoutMs: 60_000 }).start());
          await s.time.sleep(0.1);
        }
        await s.powerOff(whom);
        await s.time.settled(Promise.allSettled(answers));
        await s.time.sleep(1_000);
        for (const key of keys) {
          const counts = await s.counts(key);
          const hasRun = attempts.includes(`${key} 1`) || attempts.includes(`${key} 2`);
          // Without `acks: "durable"`, a start may be lost with all nodes, until its step begins.
          assert.deepEqual(counts, hasRun || whom === "the primary" ? [1, 1, 0] : [0, 0, 0], key);
        }
        assert.equal(new Set(attempts).size, attempts.length);
      });
    }
  }

  const callers: Record<string, (task: Task, draw: () => number) => unknown> = {
    "its start": (task) => task.call("add", "add", 1),
    "the result of the step before it": async (task, draw) =>
      task.call("add", "add", await task.step("draw", draw)),
  };
  for (const [what, work] of Object.entries(callers)) {
    it(`calls a handler only when ${what} is on disk`, async () => {
      let drawCount = 0;
      const inputs: unknown[] = [];
      const s = await stage(
        functionsWith(
          (task) => work(task, () => ++drawCount),
          (input) => inputs.push(input),
        ),
      );
      await s.time.settled(s.job().start());
      await s.time.run({ condition: () => inputs.length > 0 });
      await s.powerOff("all nodes");
      assert.deepEqual([[...new Set(inputs)], await s.counts()], [[1], [1, 1, 0]]);
    });
  }
});
