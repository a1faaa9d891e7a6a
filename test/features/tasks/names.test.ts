/** Calls that are named after their handler. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  defineFunction,
  internal,
  type TaskContext,
  type TaskEnd,
} from "../../../src/entry/main.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

type Work = (task: TaskContext) => unknown;

/** Runs a task, and returns its results or errors. */
async function run(work: Work) {
  const ends: unknown[] = [];
  const job = defineFunction({
    state: {},
    tasks: { work },
    handlers: {
      start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
      echo: (_, text: string) => text,
      save: internal((_, end: TaskEnd) => void ends.push(end.error?.message ?? end.result)),
    },
    queries: { read: () => 1 },
  });
  const cluster = await SimulatedCluster.create({ functions: { job }, seed: 1 });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  await time.settled(cluster.running()[0]!.get<typeof job>("job", "j").start());
  await time.sleep(3_000);
  return { ends };
}

test("a call with one name runs the handler or query of that name", async () => {
  const { ends } = await run((task) =>
    Promise.all([task.call("read"), task.call("echo", { input: "save" })]),
  );
  assert.deepEqual(ends, [[1, "save"]]);
});

test("a call with one name explains an input that is not wrapped", async () => {
  for (const input of ["text", 1, null, [], { text: "a" }]) {
    const { ends } = await run((task) => task.call("echo", input as never));
    assert.match(String(ends[0]), /write task.call\(handler, \{ input \}\)/);
  }
});
