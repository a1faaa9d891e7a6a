/** Tasks that lack code, fail or are notified too late, and what operators see of them. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crdt, defineFunction, internal, type Task } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

type Work = (task: Task) => unknown;

function release(work: Work, { task = "work", handler = "book", onEnd = "save" } = {}) {
  const job = defineFunction({
    state: { booked: crdt.counter(), ended: crdt.counter() },
    tasks: { [task]: work },
    handlers: {
      start: (ctx) => ctx.start(task, null, { id: "one", onEnd }),
      misspell: (ctx) => ctx.start(task, null, { onEnd: "nothing" }),
      notify: (ctx, name: string) => ctx.notify("one", name),
      force: (ctx) => ctx.retryTask("one", { force: true }),
      cancel: (ctx) => ctx.cancelTask("one"),
      [handler as "book"]: internal((ctx) => ctx.state.booked.add(1)),
      [onEnd as "save"]: internal((ctx) => ctx.state.ended.add(1)),
    },
    queries: {
      counts: ({ state }) => [state.booked.value, state.ended.value],
      step: (ctx) => ctx.tasks()[0]?.step,
    },
  });
  return { job };
}

async function started(work: Work) {
  const functions = release(work);
  const cluster = await SimulatedCluster.create({ functions, seed: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.running()[0]!;
  const job = node.get<typeof functions.job>("job", "j");
  async function soon<T>(action: T): Promise<Awaited<T>> {
    const result = await time.settled(Promise.resolve(action));
    await time.sleep(3_000);
    return result;
  }
  const metric = (name: string) =>
    node.parts.hooks.metrics.flatMap((all) => all()).find((each) => each.name === name)?.value;
  await soon(job.start());
  return { node, job, soon, metric };
}

const approveAndBook: Work = async (task) => {
  await task.waitFor("approval");
  await task.call("book", "book");
};

describe("a task under new code", () => {
  for (const [renamed, missing] of [
    ["task", "task job.work"],
    ["handler", "handler job.book"],
    ["onEnd", "handler job.save"],
  ] as const) {
    it(`waits visibly for its ${renamed}, and goes on after a rollback`, async () => {
      const { node, job, soon, metric } = await started(approveAndBook);
      await soon(node.reload(release(approveAndBook, { [renamed]: "other" })));
      await soon(job.notify("approval"));
      assert.match(node.status().stuckTasks?.problem ?? "", new RegExp(missing));
      assert.equal(metric("tasks_stuck"), 1);
      await soon(node.reload(release(approveAndBook)));
      assert.deepEqual(await soon(job.counts()), [1, 1]);
      assert.deepEqual([node.status().stuckTasks, metric("tasks_failed_total")], [undefined, 0]);
    });
  }

  it("counts as stuck before it wakes, until it is cancelled", async () => {
    const { node, job, soon, metric } = await started(approveAndBook);
    await soon(node.reload(release(approveAndBook, { task: "other" })));
    assert.equal(metric("tasks_stuck"), 1);
    await soon(job.cancel());
    assert.equal(metric("tasks_stuck"), 0);
  });

  it("follows a renamed handler without repeating a step that runs meanwhile", async () => {
    const ends: (() => void)[] = [];
    const slow = () => new Promise<void>((resolve) => ends.push(resolve));
    const calling =
      (handler: string): Work =>
      async (task) => {
        await Promise.all([
          task.step("pay", slow).then(() => task.call("book", handler)),
          task.step("mail", slow),
        ]);
      };
    const { node, job, soon } = await started(calling("book"));
    await soon(node.reload(release(calling("record"), { handler: "record" })));
    for (const end of ends.slice()) await soon(Promise.resolve().then(end));
    assert.deepEqual([await soon(job.counts()), ends.length], [[1, 1], 2]);
  });

  it("shows the wait that it is in, and not one that was renamed", async () => {
    const { node, job, soon } = await started(approveAndBook);
    await soon(node.reload(release((task) => task.waitFor("signature"))));
    await soon(job.notify("approval"));
    await soon(job.force());
    assert.equal(await soon(job.step()), "signature");
  });
});

describe("ctx.notify", () => {
  it("counts before and during a wait, but not after its timeout", async () => {
    const { job, soon } = await started(async (task) => {
      await task.waitFor("past", { timeoutMs: 300 });
      await task.waitFor("present");
      await task.waitFor("future");
    });
    const counted = [];
    for (const name of ["past", "future", "present"]) counted.push(await soon(job.notify(name)));
    assert.deepEqual(counted, [false, true, true]);
  });
});

describe("the failures of a node", () => {
  it("include a failed task once", async () => {
    const { node, metric } = await started(() => Promise.reject(new Error("declined")));
    const { handler, errors } = node.parts.turns.meter.failures.all[0]!;
    assert.deepEqual([handler, errors.count, metric("tasks_failed_total")], ["[task work]", 1, 1]);
    assert.match(errors.latest[0]!.thrown!, /declined/);
  });

  it("count a wrong name as an error, whose message lists no handlers", async () => {
    const { node, job, soon } = await started(() => null);
    await assert.rejects(soon(job.misspell()), { message: /no handler 'nothing' for onEnd$/ });
    assert.equal(node.parts.turns.meter.failures.all[0]!.errors.count, 1);
  });
});
