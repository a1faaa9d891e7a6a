/** Runs that stay in memory while they wait, and steps that are nested or not awaited. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction, internal, type Task, type TaskEnd } from "../../../src/entry/main.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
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
  const warnings: string[] = [];
  const log: Logger = {
    ...silentLogger,
    warn: (text, fields) => void warnings.push(`${text} ${JSON.stringify(fields)}`),
    child: () => log,
  };
  const cluster = await SimulatedCluster.create({ functions: { job }, seed: 1, logger: () => log });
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
  return { seen, warnings, time, node, handle, notify };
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
  node.parts.hooks.tellNode({ type: "reloaded" });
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

test("a suspended run that begins a step is reported", async () => {
  const { warnings, time } = await start((task, pause) =>
    Promise.all([task.waitFor("go"), pause(65_000).then(() => task.step("mail", () => 1))]),
  );
  await time.sleep(66_000);
  assert.match(warnings.join(), /suspended while it awaited something outside a step/);
});

test("steps that nobody awaits run before the task ends", async () => {
  const sent: string[] = [];
  const { seen } = await start(async (task) => {
    const mail = async (to: string): Promise<void> => {
      await task.step(`find ${to}`, () => 1);
      await task.step(`mail ${to}`, () => sent.push(to));
    };
    await Promise.race([task.step("a", () => 1), task.step("b", () => 1)]);
    for (const to of ["ann", "eve"]) void mail(to);
    return "done";
  });
  assert.deepEqual([sent, seen.ends], [["ann", "eve"], ["done"]]);
});

test("a step that may have lost a race gets five seconds, and is reported if that is too short", async () => {
  for (const ms of [4_000, 60_000]) {
    let isSent = false;
    const { seen, warnings, time } = await start(async (task, pause) => {
      task
        .step("slow", ({ signal }) => pause(ms).then(() => (isSent = !signal.aborted)))
        .catch(() => null);
      return await task.step("quick", () => "done");
    });
    await time.sleep(5_100);
    assert.deepEqual([seen.ends, isSent], [["done"], ms === 4_000]);
    assert.equal(warnings.join().includes("await every step"), !isSent);
  }
});

test("a step that is begun after the task's end is reported", async () => {
  const { warnings } = await start((task, pause) => {
    void pause(50).then(() => task.step("late", () => 1));
  });
  assert.match(warnings.join(), /a step does not run/);
});

const unawaitedUndos: Record<string, Work> = {
  "is about to begin": (task) => task.step("undo", () => 1),
  "begins with a sleep": (task) => task.sleep("undo", 10).then(() => task.step("next", () => 1)),
  "is asked for too late": (task, pause) => pause(10).then(() => task.step("undo", () => 1)),
};
for (const [when, undo] of Object.entries(unawaitedUndos)) {
  test(`an undo that ${when} when its task throws is reported`, async () => {
    const { warnings } = await start((task, pause) =>
      task
        .step("charge", () => task.fail("not_found", "no card"))
        .finally(() => void undo(task, pause)),
    );
    assert.match(warnings.join(), /await every step.*"undo"/);
  });
}

test("a step that is retried after it lost against a sleep is reported", async () => {
  const { warnings } = await start(async (task) => {
    const flaky = (name: string) =>
      task.step(name, ({ attempt }) => attempt > 1 || assert.fail("busy"), { retry: () => 30 });
    await Promise.race([flaky("loser"), task.sleep("timeout", 10)]);
    await Promise.all([flaky("awaited"), task.sleep("pace", 10)]);
  });
  assert.deepEqual(warnings.join("\n").match(/(?<=lost a race.*:")\w+/g), ["loser"]);
});

test("the losers of a race neither delay the task nor warn", async () => {
  const { seen, warnings } = await start(async (task, pause) => {
    const slow = (name: string) => task.step(name, () => pause(60_000));
    await Promise.race([slow("a").then(() => slow("b")), task.sleep("timeout", 10)]);
    return Promise.any([slow("c"), task.step("quick", () => "won"), task.waitFor("go")]);
  });
  assert.deepEqual([seen.ends, warnings], [["won"], []]);
});

for (const [waitMs, runCount] of [
  [10, 1],
  [90_000, 3],
] as const) {
  test(`a step inside a step runs once, if the outer one is retried after ${waitMs} ms`, async () => {
    let toolCount = 0;
    const { seen, time } = await start((task, pause) =>
      task.step(
        "model",
        async ({ attempt }) => {
          const first = await task.step("first", () => ++toolCount);
          await pause(10);
          const second = await task.step("second", () => task.step("deep", () => ++toolCount));
          if (attempt < 3) throw new Error("busy");
          return [first, second];
        },
        { retry: () => waitMs },
      ),
    );
    await time.sleep(3 * waitMs);
    assert.deepEqual(seen, { runCount, ends: [[1, 2]] });
  });
}

test("a retry does not excuse a name that is repeated inside it or beside it", async () => {
  for (const isInside of [true, false]) {
    const { seen, time } = await start((task, pause) => {
      const tool = () => task.step("tool", () => 1);
      const model = task.step(
        "model",
        async ({ attempt }) => {
          if (attempt === 1) await tool().then(() => Promise.reject(new Error("busy")));
          await (isInside ? tool().then(tool) : pause(1_000));
        },
        { backoffMs: 1 },
      );
      return isInside ? model : task.sleep("beside", 50).then(tool);
    });
    await time.sleep(5_000);
    assert.match(String(seen.ends), /step tool: its name is used twice/);
  }
});

test("waits that are overdue in a replay end in the order of their times", async () => {
  let runCount = 0;
  const { seen, time, notify } = await start(async (task, pause) => {
    if (++runCount > 1) await pause(100_000);
    const ended: string[] = [];
    const waits = {
      d: task.sleep("d", 110_000),
      c: task.waitFor("go"),
      b: task.sleep("b", 90_000),
      a: task.waitFor("a", { timeoutMs: 80_000 }),
    };
    await Promise.all(Object.entries(waits).map(([name, end]) => end.then(() => ended.push(name))));
    return ended.join("");
  });
  await time.sleep(100_000);
  await notify();
  await time.sleep(100_000);
  assert.deepEqual(seen, { runCount: 2, ends: ["abcd"] });
});
