/** New code that leaves the path which a task has recorded. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import {
  defineFunction,
  internal,
  type TaskContext,
  type TaskEnd,
} from "../../../src/entry/main.ts";
import { UnreachedRecords } from "../../../src/features/tasks/renamed-steps.ts";
import type { Start, StepRecord } from "../../../src/features/tasks/stored-task.ts";
import { forceStuckTasks } from "../../../src/gateway/admin/resolve-tasks.ts";
import type { AdmittedRequest } from "../../../src/gateway/authorization.ts";
import { ofNodes } from "../../../src/runtime/clients/access.ts";
import type { Scheduler } from "../../../src/runtime/scheduler/scheduler.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

type Work = (task: TaskContext, step: (name: string) => Promise<unknown>) => unknown;

/** Starts a task, or restores a sample of one. It is replayed after every wait. */
async function started(first: Work, sample?: string) {
  const ran: string[] = [];
  const release = (work: Work) => ({
    job: defineFunction({
      state: {},
      tasks: {
        work: (task) => work(task as TaskContext, (name) => task.step(name, () => ran.push(name))),
      },
      handlers: {
        start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
        notify: (ctx, name: string) => ctx.notify("one", name),
        retry: (ctx, force: boolean) => ctx.retryTask("one", { force }),
        book: () => void ran.push("book"),
        save: internal((_, end: TaskEnd) => void ran.push(end.status)),
      },
      queries: { error: (ctx) => ctx.tasks()[0]?.lastError?.message },
    }),
  });
  const functions = release(first);
  const options = { functions, seed: 2, hasDisks: true, buggify: { taskIdleMs: 0 } };
  const cluster = await SimulatedCluster.create(options);
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = () => cluster.running()[0]!;
  const job = () => node().get<typeof functions.job>("job", "j");
  async function soon<T>(action: T): Promise<Awaited<T>> {
    const result = await time.settled(Promise.resolve(action));
    await time.sleep(15_000);
    return result;
  }
  if (sample === undefined) await soon(job().start());
  else {
    const image = new Uint8Array(readFileSync(path.join(import.meta.dirname, sample)));
    for (const step of ["reserve", "fill"] as const)
      await soon(node().restoreKey({ function: "job", key: "j", image }, { step, backup: sample }));
  }
  return {
    ran,
    time,
    node,
    deploy: (work: Work) => soon(node().reload(release(work))),
    notify: (name = "go") => soon(job().notify(name)),
    retry: (force: boolean) => soon(job().retry(force)),
    error: () => soon(job().error()),
    stuckCount: () => node().status().stuckTasks?.count ?? 0,
    async restart(work: Work): Promise<void> {
      cluster.crash("a");
      cluster.start("a", { join: [], functions: release(work) });
      await time.sleep(40_000);
    },
    async forceByRoute(query: string) {
      const request = { path: ["retry-stuck", "job", "j"], query, principal: ofNodes };
      const steps = forceStuckTasks(node(), request as unknown as AdmittedRequest);
      return (await soon(steps.then(collect))).at(-1)!.count;
    },
  };
}

/** A task that takes these steps in turn. Names that begin with "go" are waits. */
const inTurn =
  (...names: string[]): Work =>
  async (task, step) => {
    for (const name of names) {
      if (name.startsWith("go")) await task.waitFor(name);
      else await (name.startsWith("book") ? task.call(name, "book") : step(name));
    }
  };

for (const [what, before, after] of [
  ["step", ["charge", "go"], ["charge card", "go"]],
  ["call", ["book", "go"], ["book seat", "go"]],
  ["wait", ["charge", "go"], ["charge", "go on"]],
] as const)
  test(`a task whose ${what} is renamed is stuck before anything runs, until a rollback`, async () => {
    const job = await started(inTurn(...before));
    await job.deploy(inTurn(...after));
    await job.notify();
    assert.deepEqual([job.ran, job.stuckCount(), await job.retry(false)], [[before[0]], 1, false]);
    assert.match((await job.error())!, /it is new, and the code has not reached the recorded step/);
    await job.restart(inTurn(...after));
    assert.equal(job.stuckCount(), 1);
    await job.deploy(inTurn(...before));
    assert.deepEqual([job.ran, job.stuckCount()], [[before[0], "done"], 0]);
  });

test("a step that is renamed between its attempts does not begin anew", async () => {
  const failing =
    (name: string): Work =>
    async (task, step) => {
      await step("reserve");
      await task.step(name, () => Promise.reject(new Error("busy")), { attempts: 100 });
    };
  const job = await started(failing("charge"));
  await job.restart(inTurn("reserve", "charge card"));
  await job.time.sleep(120_000);
  assert.deepEqual([job.ran, job.stuckCount()], [["reserve"], 1]);
  const { problem } = job.node().status().stuckTasks!;
  assert.match(problem, /job\.work.*roll back.*tasks --retry --force/);
  assert.doesNotMatch(problem, /missing code/);
});

for (const query of ["id=one", "all=true"])
  test(`force (${query}) lets an added step run, and a later rename is still noticed`, async () => {
    const job = await started(inTurn("old", "charge", "go", "go 2", "mail", "go 3"));
    await assert.rejects(job.forceByRoute("id=one"), /not stuck/);
    await job.deploy(inTurn("added", "charge", "go", "go 2", "mail", "go 3"));
    await job.notify();
    assert.equal(await job.forceByRoute(query), 1);
    await job.notify("go 2");
    assert.deepEqual([job.ran, job.stuckCount()], [["old", "charge", "added", "mail"], 0]);
    await job.deploy(inTurn("added", "charge card", "go", "go 2", "mail", "go 3"));
    await job.notify("go 3");
    assert.deepEqual([job.ran.length, job.stuckCount()], [4, 1]);
  });

const unhindered: Record<string, readonly [Work, Work?]> = {
  "steps are added after its last record": [inTurn("a", "go"), inTurn("a", "go", "b", "last")],
  "a finished step had steps and waits inside": [
    async (task, step) => {
      await task.step("outer", () => Promise.race([task.sleep("limit", 1e6), step("inner")]));
      await inTurn("go", "last")(task, step);
    },
  ],
  "a branch inside a step has outlasted that step": [
    async (task, step) => {
      const branch = () => task.sleep("pause", 2_000).then(() => step("late"));
      await task.step("outer", () => Promise.race([branch(), Promise.resolve()]));
      await inTurn("go", "last")(task, step);
    },
  ],
  "a new branch begins beside the recorded one": [
    inTurn("a", "b", "go"),
    (task, step) =>
      Promise.all([step("new"), inTurn("a", "b", "go", "last")(task, step)]).then(() => null),
  ],
};
for (const [when, [before, after = before]] of Object.entries(unhindered))
  test(`a task goes on if ${when}`, async () => {
    const job = await started(before);
    await job.deploy(after);
    await job.notify();
    assert.deepEqual(job.ran.slice(-2), ["last", "done"]);
    assert.equal(new Set(job.ran).size, job.ran.length);
  });

/** Version 0.8.0 wrote this sample while its task waited for "go". Never rewrite it. */
test("the records of version 0.8.0 tell a renamed step from those inside a step", async () => {
  const nested =
    (name: string): Work =>
    async (task, step) => {
      await task.step("outer", () => step("inner"));
      await task.sleep("pause", 100);
      await inTurn(name, "go", "last")(task, step);
    };
  const job = await started(nested("charge card"), "nested.0.8.0.bin");
  await job.notify();
  assert.deepEqual([job.ran, job.stuckCount()], [[], 1]);
  await job.deploy(nested("charge"));
  assert.deepEqual(job.ran, ["last", "done"]);
});

const done = (startedAt: number, endedAt: number, kind: "step" | "sleep" = "step") =>
  ({ kind, state: "done", result: new Uint8Array(), startedAt, endedAt }) as const;
const retrying = (startedAt: number) => ({ kind: "step", state: "retrying", startedAt }) as const;
const waiting = (startedAt: number) => ({ kind: "wait", state: "waiting", startedAt }) as const;
const error = { code: "deadline_exceeded", message: "no result in 5 ms" } as const;
const timedOut = { kind: "step", state: "failed", error, startedAt: 0, endedAt: 5 } as const;

/** Whether a task of 0.8.0 stops, given the records that its replay reaches, and one that it does not. */
const oldRecords: Record<string, readonly [boolean, readonly StepRecord[], StepRecord]> = {
  "an open step that began as the last one ended": [true, [done(0, 5)], retrying(5)],
  "an open wait that began as an instant step ended": [true, [done(5, 5)], waiting(5)],
  "a step that ended with the step around it": [false, [done(0, 5)], done(5, 5)],
  "the loser of a race inside an instant step": [false, [done(5, 5), waiting(5)], waiting(5)],
  "an open step inside an open step": [false, [done(0, 5), retrying(5)], retrying(5)],
  "an open step without times": [false, [], { state: "retrying" }],
  "a late step inside one that has timed out": [false, [timedOut, waiting(5)], done(9, 12)],
  "a step that follows a timeout": [true, [timedOut, done(5, 8, "sleep")], retrying(8)],
};
for (const [what, [stops, reached, skipped]] of Object.entries(oldRecords))
  test(`a task of version 0.8.0 ${stops ? "stops" : "goes on"} if it skips ${what}`, async () => {
    const unreached = new UnreachedRecords({} as Start, new Map([["skipped", skipped]]));
    for (const record of reached) unreached.noteReached("reached", record);
    const scheduler = { after: (_: number, run: () => void) => run() } as unknown as Scheduler;
    assert.equal(
      await unreached.findSkipped(scheduler, () => false),
      stops ? "skipped" : undefined,
    );
  });

/** In this sample, force has excused the step "old", and "charge" was then renamed. Never rewrite it. */
test("a stored task stays stuck, and keeps what force has excused", async () => {
  const names = (name: string) => inTurn("added", name, "go", "go 2", "last");
  const job = await started(names("charge card"), "stuck.before-0.9.0.bin");
  assert.deepEqual([job.ran, job.stuckCount()], [[], 1]);
  await job.deploy(names("charge"));
  assert.deepEqual(job.ran, ["last", "done"]);
});
