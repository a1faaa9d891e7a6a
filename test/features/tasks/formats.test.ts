/**
 * Tasks that began in cluster format 9, which recorded less. The samples in `format-9/` are keys
 * that version 0.6.0 wrote in that format, with the tasks below. Never rewrite them.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";
import { defineFunction, type TaskContext, type TaskEnd } from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

/** Restores a sample into a node that runs `work`, and replays it after every wait. */
async function resume(sample: string, work: (task: TaskContext) => unknown) {
  const ends: unknown[] = [];
  const job = defineFunction({
    state: {},
    tasks: { work: (task) => work(task as TaskContext) },
    handlers: {
      notify: (ctx, name: string) => ctx.notify("one", name),
      retry: (ctx, force: boolean) => ctx.retryTask("one", { force }),
      save: (_, { result, error }: TaskEnd) => void ends.push(result ?? error?.message),
    },
  });
  const cluster = await SimulatedCluster.create({
    functions: { job },
    // The samples remember the calls of a node with the seed 1.
    seed: 2,
    buggify: { taskIdleMs: 0 },
    hasDisks: true,
  });
  const settle = (call: Promise<unknown>) =>
    cluster.time.settled(call).then(() => cluster.time.sleep(5_000));
  cluster.start("a", { join: [] });
  await cluster.time.sleep(1_000);
  const node = () => cluster.running()[0]!;
  const handle = () => node().get<typeof job>("job", "j");
  const image = new Uint8Array(
    readFileSync(path.join(import.meta.dirname, `format-9/${sample}.bin`)),
  );
  for (const step of ["reserve", "fill"] as const)
    await settle(node().restoreKey({ function: "job", key: "j", image }, { step, backup: sample }));
  return {
    ends,
    notify: (name: string) => settle(handle().notify(name)),
    retry: (force = false) => settle(handle().retry(force)),
    async restart() {
      cluster.crash("a");
      cluster.start("a", { join: [] });
      await cluster.time.sleep(30_000);
    },
  };
}

const busy = (): Promise<never> => Promise.reject(new Error("busy"));

describe("a task that began in format 9", () => {
  it("replays its old records as before, and gains order, causes and Buffers", async () => {
    const job = await resume("waiting", async (task) => {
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
    await job.notify("before");
    await job.notify("after");
    // Records without an order resolve in the order in which the code asks for them.
    assert.deepEqual(job.ends, [{ before: [200, false, false], after: [100, true, true] }]);
  });

  it("can be retried if it fails after the upgrade, and keeps its old steps on disk", async () => {
    const ran: string[] = [];
    const job = await resume("reserved", async (task) => {
      await task.step("reserve", () => ran.push("reserve"));
      await task.waitFor("go");
      return task.step("pay", () =>
        ran.push("pay") > 1 ? "paid" : task.fail("not_found", "no card"),
      );
    });
    await job.notify("go");
    await job.restart();
    await job.retry();
    assert.deepEqual(ran, ["pay", "pay"]);
    assert.deepEqual(job.ends, ["no card", "paid"]);
  });

  for (const [culprit, sample] of [
    ["a step", "failed-in-step"],
    ["its own code", "failed-in-code"],
  ] as const) {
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
      const job = await resume(sample, work);
      pay = () => Promise.resolve("paid");
      await assert.rejects(job.retry(), /was not recorded/);
      await job.retry(true);
      assert.deepEqual(job.ends, ["task work: given up", "paid"]);
    });
  }

  it("is retried only by force if it began to undo its work before the upgrade", async () => {
    const job = await resume("undoing", async (task) => {
      try {
        await task.step("pay", busy, { attempts: 1 });
      } finally {
        await task.step("undo", () => null);
        await task.waitFor("go");
      }
    });
    await job.notify("go");
    await assert.rejects(job.retry(), /only by force/);
  });
});
