/** A replay shows a task's code the same outcomes, in the same order, as a run without replay. */
import assert from "node:assert/strict";
import { describe, it, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  internal,
  type TaskContext,
  type TaskEnd,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Run } from "../../../src/features/tasks/run.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";

type Time = Awaited<ReturnType<typeof createTestCluster>>["time"];

/** Runs `work` on the keys "0", "1" and so on, and returns each result or error message. */
async function endsOf(
  work: (task: TaskContext, time: Time) => unknown,
  count = 1,
  forcesStuck = false,
): Promise<unknown[]> {
  const ends: unknown[] = Array.from({ length: count }, () => "hangs");
  const job = defineFunction({
    state: { count: crdt.counter() },
    tasks: { work: (task): unknown => work(task, cluster.time) },
    handlers: {
      start: (ctx) => ctx.start("work", null, { id: "one", onEnd: "save" }),
      force: (ctx) => ctx.retryTask("one", { force: true }),
      add: (ctx) => (ctx.state.count.add(1), ctx.state.count.value),
      save: internal((ctx, { result, error }: TaskEnd) => {
        ends[Number(ctx.key)] = result ?? error?.message;
      }),
    },
  });
  await using cluster = await createTestCluster({ functions: { job }, nodes: 1 });
  for (const key of ends.keys()) await cluster.client.get("job", String(key)).start();
  for (let round = 0; round < 100 && ends.includes("hangs"); round++) {
    await cluster.skip(100_000);
    if (forcesStuck)
      for (const key of ends.keys()) await cluster.client.get("job", `${key}`).force();
  }
  return ends;
}

/** Longer than it takes to replace a lost run. */
const slotMs = 3_000;
const slotCount = 83;

/**
 * Runs the random program whose seed is the task's key, and returns all that it has observed. Each
 * leaf ends in a time slot of its own, so that the delay of a replay cannot decide a race.
 * Each `version` above 0 leaves out other parts of the program.
 */
async function program(
  task: TaskContext,
  time: Time,
  beganAt: number,
  version = 0,
): Promise<string[]> {
  const seen: string[] = [];
  let slot = 0;
  const part = async (name: string): Promise<unknown> => {
    const random = seededRandom(Number(task.key), name);
    const below = (count: number): number => Math.floor(random() * count);
    if (version > 0 && name.length > 2 && seededRandom(version, name)() < 0.3) return name;
    let end = (parseInt(name, 3) * (Number(task.key) + 7)) % slotCount;
    while (end <= slot) end += slotCount;
    const ms = (): number => Math.max(0, beganAt + end * slotMs - time.clock.now());
    const pause = () => new Promise<void>((resolve) => time.timers.after(ms(), resolve));
    const parts = (): Promise<unknown>[] => ["0", "1", "2"].map((next) => part(name + next));
    const leaves = [
      () => task.step(name, pause, { attempts: 1_000 }),
      () =>
        task.step(name, () => pause().then(() => task.fail("not_found", name)), {
          attempts: 1_000,
        }),
      () => task.sleep(name, ms()),
      () => task.waitFor(name, { timeoutMs: ms() }),
      () => task.sleep(`before ${name}`, ms()).then(() => task.call(name, "add")),
    ];
    const branches = [
      () => Promise.all(parts()),
      () => Promise.race(parts()),
      () => Promise.any(parts()),
      () => part(`${name}0`).then(() => part(`${name}1`)),
      () => part(`${name}0`).catch(() => part(`${name}1`)),
    ];
    const result = await (name.length > 3
      ? leaves[below(5)]!().finally(() => (slot = end))
      : branches[below(5)]!());
    for (let count = below(3) ** 5; count > 0; count--) await Promise.resolve();
    seen.push(`${name}: ${JSON.stringify(result)}`);
    return name;
  };
  for (const name of "012") await part(name).catch((error: unknown) => seen.push(String(error)));
  return [...seen];
}

/** Loses each run as a crash would, between the commit of an outcome and the answer. */
function replayAfterEveryOutcome(t: TestContext): void {
  const request = Reflect.get(Run.prototype, "request") as (...given: unknown[]) => unknown;
  t.mock.method(Run.prototype, "request", async function (this: Run, ...given: unknown[]) {
    const answer = await request.apply(this, given);
    if (/"(handler|done|failed)"/.test(JSON.stringify(given[1]))) this.drop();
    return answer;
  });
}

describe("random programs that are replayed after every outcome", () => {
  const count = 25;

  async function runAll({ isChanging = false } = {}) {
    const begins = new Map<string, number>();
    let runCount = 0;
    const ends = await endsOf(
      (task, time) => {
        runCount += 1;
        if (!begins.has(task.key)) begins.set(task.key, time.clock.now());
        // A step that never ends keeps the run from being suspended.
        if (!isChanging)
          task
            .step("stay", () => new Promise<void>(() => undefined), { attempts: 1_000 })
            .catch(() => null);
        return program(task, time, begins.get(task.key)!, isChanging ? runCount : 0);
      },
      count,
      isChanging,
    );
    for (const end of ends) assert.ok(Array.isArray(end), String(end));
    return { ends, runCount };
  }

  it("end as they do without replay", async (t) => {
    const plain = await runAll();
    assert.equal(plain.runCount, count);
    replayAfterEveryOutcome(t);
    const replayed = await runAll();
    assert.ok(replayed.runCount > 10 * count);
    assert.deepEqual(replayed.ends, plain.ends);
  });

  it("never hang if steps come and go, and force resumes the stuck", async (t) => {
    replayAfterEveryOutcome(t);
    const { runCount } = await runAll({ isChanging: true });
    assert.ok(runCount > 2 * count);
  });
});

describe("a task's steps and waits", () => {
  it("cost one report for each step, which stores its order", async (t) => {
    const { mock } = t.mock.method(Run.prototype, "request");
    await endsOf(async (task) => {
      for (let index = 0; index < 10; index++) await task.step(`s${index}`, () => undefined);
    });
    const reports = mock.calls
      .map((call) => (call.arguments[1] as { changes: { record: unknown }[] }).changes)
      .filter((changes) => changes.length > 0);
    assert.equal(reports.length, 11);
    assert.deepEqual(reports[2]![0]!.record, { state: "done", result: new Uint8Array(), order: 1 });
  });

  it("need no report to store the order of consecutive calls", async (t) => {
    const { mock } = t.mock.method(Run.prototype, "add");
    await endsOf(async (task) => {
      for (const name of "abc") await task.call(name, "add");
    });
    assert.deepEqual(
      mock.calls.map((call) => call.arguments[0].type),
      ["end"],
    );
  });

  it("throw when the records are full, and leave room for an undo", async () => {
    const ran: number[] = [];
    const ends = await endsOf(async (task) => {
      try {
        for (let index = 0; ; index++)
          await task.step(`s${index}`, () => (ran.push(index), new Uint8Array(50_000)));
      } catch (error) {
        await task.step("undo", () => new Uint8Array(60_000));
        return [(error as { code: string }).code, await task.call("release", "add")];
      }
    });
    assert.deepEqual(ends, [["too_large", 1]]);
    assert.deepEqual(ran, [...ran.keys()]);
  });

  it("are due at once in the past, and are not checked again once recorded", async () => {
    let runCount = 0;
    const ends = await endsOf(async (task) => {
      const ms = ++runCount === 1 ? 200_000 : NaN;
      await task.sleep("past", -5);
      await task.sleepUntil("date", new Date(0));
      await task.waitFor("late", { timeoutMs: -5 });
      await Promise.all([task.sleep("a", ms), task.waitFor("b", { timeoutMs: ms })]);
      return runCount;
    });
    assert.deepEqual(ends, [2]);
  });

  it("explain a missing name and an invalid date", async () => {
    const [unnamed] = await endsOf((task) => task.sleep(100 as never, undefined as never));
    assert.match(String(unnamed), /task\.sleep\("pause", 100\)/);
    const [invalid] = await endsOf((task) => task.sleepUntil("a", new Date(NaN)));
    assert.match(String(invalid), /was given an Invalid Date/);
  });

  it("refuse seconds since 1970, but not a date in the past", async () => {
    for (const time of [1_830_000_000, new Date(1_830_000_000)]) {
      const [end] = await endsOf(async (task) => {
        for (const past of [0, Date.UTC(1971, 0)]) await task.sleepUntil(`past ${past}`, past);
        await task.sleepUntil("due", time);
      });
      assert.match(String(end), /1830000000 is a time in 1970.*multiply it by 1000/);
    }
  });
});
