/** Tasks in a cluster that has not finished its upgrade to format 10, and while it does. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defineFunction, type TaskContext, type TaskEnd } from "../../../src/entry/main.ts";
import type { EntityName } from "../../../src/model/ids.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { TaskRecords } from "../../../src/state/envelope/task-records.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

/** Starts `work` in format 9, on a node that replays it after every wait. */
async function begin(work: (task: TaskContext) => unknown) {
  const ends: unknown[] = [];
  const define = (hasOnEnd: boolean) =>
    defineFunction({
      state: {},
      tasks: { work: (task) => work(task as TaskContext) },
      handlers: {
        start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
        notify: (ctx, name: string) => ctx.notify("one", name),
        retry: (ctx, force: boolean) => ctx.retryTask("one", { force }),
        refuse: (ctx) => ctx.fail("not_found", "sold out"),
        ...(hasOnEnd && {
          save: (_ctx: unknown, { result, error }: TaskEnd) =>
            void ends.push(result ?? error?.message),
        }),
      },
    });
  const job = define(true);
  const buggify = { format: 9, taskIdleMs: 0 } as const;
  const cluster = await SimulatedCluster.create({
    functions: { job },
    seed: 1,
    buggify,
    hasDisks: true,
  });
  const settle = (call: Promise<unknown>) =>
    cluster.time.settled(call).then(() => cluster.time.sleep(5_000));
  cluster.start("a", { join: [] });
  await cluster.time.sleep(1_000);
  let node = cluster.running()[0]!;
  let handle = node.get<typeof job>("job", "j");
  await settle(handle.start());
  return {
    ends,
    notify: (name: string) => settle(handle.notify(name)),
    retry: (force = false) => settle(handle.retry(force)),
    async restart({ hasOnEnd = true } = {}) {
      cluster.crash("a");
      cluster.start("a", { join: [], functions: { job: define(hasOnEnd) } });
      await cluster.time.sleep(30_000);
      node = cluster.running()[0]!;
      handle = node.get<typeof job>("job", "j");
    },
    finish: () => settle(finishUpgrade(node.parts)),
    /** Returns the names of the fields of each stored entry. */
    storedFields() {
      const [{ partitions }, name] = [node.parts, "job/j" as EntityName];
      const entity = partitions.replica(partitions.partitionOf(name))!.committedEntity(name)!;
      const records = TaskRecords.of(entity.contents);
      const fields: Record<string, string> = {};
      for (const token of records.tokens())
        for (const entry of records.entries(token))
          fields[entry] = Object.keys(records.get(token, entry)!).sort().join(" ");
      return fields;
    },
  };
}

const busy = (): Promise<never> => Promise.reject(new Error("busy"));

describe("a task that begins in format 9", () => {
  it("stores only what the last release stores, and nothing once it has failed", async () => {
    const job = await begin(async (task) => {
      void task.sleepUntil("slept", 0).then(() => task.sleep("asleep", 1e9));
      void task.step("retrying", busy, { retry: () => 1e6 });
      await Promise.allSettled([
        task.step("bytes", () => Buffer.of(1)),
        task.step("broken", busy, { attempts: 2 }),
        task.call("called", "start"),
        task.call("refused", "refuse"),
        task.waitFor("go"),
      ]);
      task.fail("failed_precondition", "given up");
    });
    assert.deepEqual(job.storedFields(), {
      start: "at id input name onEnd principal",
      wake: "at awaited",
      "step:slept": "result state",
      "step:asleep": "state until",
      "step:retrying": "attempt error state until",
      "step:bytes": "result state",
      "step:broken": "error state",
      "step:called": "result state",
      "step:refused": "error state",
      "step:go": "state",
    });
    await job.notify("go");
    assert.deepEqual([job.ends, job.storedFields()], [["given up"], {}]);
  });

  it("replays its old records as before, and gains order, causes and Buffers", async () => {
    const job = await begin(async (task) => {
      const round = async (name: string): Promise<unknown[]> => {
        const sleeps = [200, 100].map((ms) => task.sleep(`${name} ${ms}`, ms).then(() => ms));
        const seen = await Promise.all([
          Promise.race(sleeps),
          task.step(`${name} bytes`, () => Buffer.of(1)).then((bytes) => Buffer.isBuffer(bytes)),
          task
            .step(`${name} broken`, busy, { attempts: 1 })
            .catch((error: unknown) => (error as Error).cause !== undefined),
        ]);
        await task.waitFor(name);
        return seen;
      };
      return { before: await round("before"), after: await round("after") };
    });
    await job.finish();
    await job.notify("before");
    await job.notify("after");
    // Records without an order resolve in the order in which the code asks for them.
    assert.deepEqual(job.ends, [{ before: [200, false, false], after: [100, true, true] }]);
  });

  it("can be retried if it fails after the upgrade, and keeps its old steps on disk", async () => {
    const ran: string[] = [];
    const job = await begin(async (task) => {
      await task.step("reserve", () => ran.push("reserve"));
      await task.waitFor("go");
      return task.step("pay", () =>
        ran.push("pay") > 2 ? "paid" : task.fail("not_found", "no card"),
      );
    });
    await job.finish();
    await job.notify("go");
    await job.restart();
    await job.retry();
    assert.deepEqual(ran, ["reserve", "pay", "pay"]);
    assert.deepEqual(job.ends, ["no card", "paid"]);
  });

  for (const culprit of ["a step", "its own code"]) {
    it(`needs force if ${culprit} failed before the upgrade, and onEnd ran after it`, async () => {
      let pay: () => Promise<string> = busy;
      const work = async (task: TaskContext): Promise<string> => {
        await task.waitFor("go");
        try {
          return await (culprit === "a step" ? task.step("pay", pay, { attempts: 1 }) : pay());
        } catch {
          await task.step("undo", () => null);
          throw new Error("given up");
        }
      };
      const job = await begin(work);
      await job.restart({ hasOnEnd: false });
      await job.notify("go");
      await job.finish();
      await job.restart();
      pay = () => Promise.resolve("paid");
      await assert.rejects(job.retry(), /was not recorded/);
      await job.retry(true);
      assert.deepEqual(job.ends, ["task work: given up", "paid"]);
    });
  }

  it("is retried only by force if it began to undo its work before the upgrade", async () => {
    const job = await begin(async (task) => {
      try {
        await task.step("pay", busy, { attempts: 1 });
      } finally {
        await task.step("undo", () => null);
        await task.waitFor("go");
      }
    });
    await job.finish();
    await job.notify("go");
    await assert.rejects(job.retry(), /only by force/);
  });
});
