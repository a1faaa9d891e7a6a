/** Calls that are named after their handler, and names that new code has changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, type TaskContext, type TaskEnd } from "../../../src/entry/main.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

type Work = (task: TaskContext) => unknown;

/** Starts a task, and then deploys each later version of its code and approves it. */
async function run(first: Work, ...later: Work[]) {
  const seen = { ends: [] as unknown[], warned: [] as unknown[] };
  const release = (work: Work) => ({
    job: defineFunction({
      state: {},
      tasks: { work },
      handlers: {
        start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
        approve: (ctx) => ctx.notify("one", "approval", "yes"),
        echo: (_, text: string) => text,
        save: (_, end: TaskEnd) => void seen.ends.push(end.error?.message ?? end.result),
      },
      queries: { read: () => 1 },
    }),
  });
  const log: Logger = {
    ...silentLogger,
    warn: (_, fields) => void seen.warned.push(fields?.["step"]),
    child: () => log,
  };
  const functions = release(first);
  const cluster = await SimulatedCluster.create({ functions, seed: 1, logger: () => log });
  const { time } = cluster;
  cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const node = cluster.running()[0]!;
  const job = node.get<typeof functions.job>("job", "j");
  const soon = (action: unknown) =>
    time.settled(Promise.resolve(action)).then(() => time.sleep(3_000));
  await soon(job.start());
  for (const work of later) {
    await soon(node.reload(release(work)));
    await soon(job.approve());
  }
  return seen;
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

const review =
  (step: string, wait: string): Work =>
  async (task) => {
    await task.step(step, () => null);
    return task.waitFor(wait);
  };

for (const [what, work, expected] of [
  ["reports a renamed step", review("text", "approval"), { ends: ["yes"], warned: ["draft"] }],
  ["reports a renamed wait", review("draft", "signature"), { ends: [], warned: ["approval"] }],
  ["is silent if the names stay", review("draft", "approval"), { ends: ["yes"], warned: [] }],
] as const) {
  test(`a replay under new code ${what}`, async () => {
    assert.deepEqual(await run(review("draft", "approval"), work), expected);
  });
}

test("a replay does not report the steps inside a finished step", async () => {
  const work: Work = async (task) => {
    await task.step("model", () => task.step("tool", () => null));
    await task.waitFor("approval");
    return task.call("read");
  };
  assert.deepEqual(await run(work, work), { ends: [1], warned: [] });
});
