/** Tasks whose `onEnd` or called handler throws. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { describe, it } from "node:test";
import { crdt, defineFunction, internal, type TaskEnd } from "../../../src/entry/main.ts";
import { failedTasksOf, recordsOf } from "../../../src/features/tasks/failed-tasks.ts";
import { endOf } from "../../../src/features/tasks/task-turns.ts";
import { entityName } from "../../../src/model/ids.ts";
import { taskDetailOf } from "../../../src/node/reports/task-detail.ts";
import { Entity } from "../../../src/state/entity.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const principal = { id: "operator", grants: [{ may: "operate" }] } as const;

/** Runs a task until it ends with `status`, under a release whose handlers throw. */
async function ended(status: TaskEnd["status"], { refuses = false } = {}) {
  const world = { isBroken: true, runCount: 0, ends: [] as TaskEnd[] };
  const order = defineFunction({
    state: { saved: crdt.counter() },
    tasks: {
      async pay(task) {
        world.runCount += 1;
        if (status === "cancelled") await task.waitFor("approval");
        if (status === "failed") await Promise.all([task.sleep("beside", 100), task.call("book")]);
        return "receipt";
      },
    },
    handlers: {
      start: (ctx) => ctx.start("pay", undefined, { id: "one", onEnd: "save" }),
      cancel: (ctx) => ctx.cancelTask("one"),
      retry: (ctx) => ctx.retryTask("one"),
      book() {
        if (world.isBroken) throw new RangeError("private seat");
      },
      save: internal((ctx, end: TaskEnd) => {
        world.ends.push(end);
        ctx.state.saved.add(1);
        if (refuses) ctx.fail("not_found", "no such order");
        if (world.isBroken) throw new TypeError("private total");
      }),
    },
    queries: { failed: (ctx) => ctx.failedTasks(), saved: (ctx) => ctx.state.saved.value },
  });
  const cluster = await SimulatedCluster.create({
    functions: { order },
    seed: 1,
    exposeErrors: false,
  });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.running()[0]!;
  const key = node.get<typeof order>("order", "o");
  async function run<T>(call: Promise<T>): Promise<T> {
    const result = await time.settled(call);
    await time.sleep(1_000);
    return result;
  }
  await run(key.start());
  await run(key.cancel());
  const wanted = { principal, entity: entityName("order", "o"), id: "one", onlyFailed: false };
  return { world, key, run, detail: () => taskDetailOf(node.parts, wanted) };
}

describe("a task whose onEnd throws", () => {
  const ofOnEnd = "onEnd failed: the handler save threw TypeError: private total";

  for (const status of ["done", "cancelled"] as const) {
    it(`is kept when ${status}, and a retry runs only onEnd`, async () => {
      const { world, key, run, detail } = await ended(status);
      assert.deepEqual([detail()?.status, detail()?.error?.message], ["failed", ofOnEnd]);
      await run(key.retry());
      const [kept] = await run(key.failed());
      assert.deepEqual([kept?.endedAs, kept?.retryCount], [status, 1]);
      assert.doesNotMatch(JSON.stringify(kept), /private/);
      world.isBroken = false;
      await run(key.retry());
      const end = {
        id: "one",
        name: "pay",
        status,
        ...(status === "done" && { result: "receipt" }),
      };
      assert.deepEqual(world.ends, [end, end, end]);
      assert.deepEqual([world.runCount, await run(key.saved()), detail()], [1, 1, null]);
    });
  }

  it("shows that and the exception of its failed call only to operators", async () => {
    const { world, key, run, detail } = await ended("failed");
    const ofCall = "the handler book threw RangeError: private seat";
    assert.match(detail()?.error?.message ?? "", new RegExp(`${ofCall}; ${ofOnEnd}$`));
    assert.equal(detail()?.steps.find(({ kind }) => kind === "call")?.error?.message, ofCall);
    assert.doesNotMatch(JSON.stringify([world.ends, await run(key.failed())]), /private/);
    world.isBroken = false;
    await run(key.retry());
    assert.deepEqual([world.ends.at(-1)?.status, detail()], ["done", null]);
  });

  it("is kept after ctx.fail too", async () => {
    const { world, detail } = await ended("done", { refuses: true });
    assert.deepEqual([world.ends.length, detail()?.status], [1, "failed"]);
  });

  it("can be read as format 10 has stored it", () => {
    const image = readFileSync(path.join(import.meta.dirname, "failed-on-end.format-10.bin"));
    const entity = Entity.decode(entityName("order", "o"), new Uint8Array(image));
    const kept = failedTasksOf(entity).withId("one")!;
    assert.deepEqual([kept.endedAs, kept.operatorMessage], ["done", ofOnEnd]);
    assert.equal(endOf(recordsOf(kept)).result, "receipt");
  });
});
