/** A replay shows a task's code the same outcomes, in the same order, as the run before it. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { crdt, defineFunction, type TaskContext, type TaskEnd } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Run } from "../../../src/features/tasks/run.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";

type Pause = (ms: number) => Promise<void>;

/** Runs `work` on the keys "0", "1" and so on, and returns each result or error message. */
async function endsOf(
  work: (task: TaskContext, pause: Pause) => unknown,
  count = 1,
): Promise<unknown[]> {
  const ends: unknown[] = Array.from({ length: count }, () => "hangs");
  const pause: Pause = (ms) => new Promise((resolve) => cluster.time.timers.after(ms, resolve));
  const job = defineFunction({
    state: { count: crdt.counter() },
    tasks: { work: (task) => work(task, pause) },
    handlers: {
      start: (ctx) => ctx.start("work", null, { onEnd: "save" }),
      add: (ctx) => ctx.state.count.add(1),
      save(ctx, { result, error }: TaskEnd) {
        ends[Number(ctx.key)] = result ?? error?.message;
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { job }, nodes: 1 });
  for (const key of ends.keys()) await cluster.client.get("job", String(key)).start();
  for (let round = 0; round < 100 && ends.includes("hangs"); round++) await cluster.skip(10_000);
  return ends;
}

/**
 * Runs the random program whose seed is the task's key, and appends what it observes to `seen`.
 * Each `version` above 0 leaves out other parts of the program.
 */
async function program(
  task: TaskContext,
  pause: Pause,
  seen: string[],
  version = 0,
): Promise<unknown> {
  const part = async (name: string): Promise<unknown> => {
    const random = seededRandom(Number(task.key), name);
    const below = (count: number): number => Math.floor(random() * count);
    if (version > 0 && name.length > 2 && seededRandom(version, name)() < 0.3) return name;
    const ms = below(4) * 20;
    const parts = (): Promise<unknown>[] => ["a", "b", "c"].map((next) => part(name + next));
    const leaves = [
      () => task.step(name, () => pause(ms), { attempts: 1_000 }),
      () => task.step(name, () => task.fail("not_found", name), { attempts: 1_000 }),
      () => task.sleep(name, ms),
      () => task.waitFor(name, { timeoutMs: ms }),
      () => task.call(name, "add"),
    ];
    const branches = [
      () => Promise.all(parts()),
      () => Promise.race(parts()),
      () => Promise.any(parts()),
      () => part(`${name}a`).then(() => part(`${name}b`)),
      () => part(`${name}a`).catch(() => part(`${name}b`)),
    ];
    const result = await (name.length > 3 ? leaves : branches)[below(5)]!();
    for (let count = below(3) ** 5; count > 0; count--) await Promise.resolve();
    seen.push(`${name}: ${JSON.stringify(result)}`);
    return name;
  };
  for (const name of "pqr") await part(name).catch((error: unknown) => seen.push(String(error)));
  return "ended";
}

describe("random programs", () => {
  const count = 40;

  for (const isChanging of [false, true]) {
    const claim = isChanging ? "never hang if steps come and go" : "observe the same in every run";
    it(`${claim}, when replayed after every commit of an outcome`, async (t) => {
      const latest = new Map<string, string[]>();
      const committed = new Map<string, string[][]>();
      const request = Reflect.get(Run.prototype, "request") as (...given: unknown[]) => unknown;
      // Loses the run as a crash would, between the commit of an outcome and the answer.
      t.mock.method(Run.prototype, "request", async function (this: Run, ...given: unknown[]) {
        const sent = JSON.stringify(given[1]);
        const [isCall, hasOutcome] = [sent.includes('"handler"'), /"(done|failed)"/.test(sent)];
        const seen = [...latest.get(this.name.token)!];
        const answer = await request.apply(this, given);
        if (hasOutcome) committed.get(this.name.token)!.push(seen);
        if (hasOutcome || isCall) this.drop();
        return answer;
      });
      const ends = await endsOf((task, pause) => {
        const [seen, before] = [[], committed.get(task.id) ?? []];
        latest.set(task.id, seen);
        committed.set(task.id, before);
        return program(task, pause, seen, isChanging ? before.length + 1 : 0);
      }, count);
      assert.deepEqual(ends, Array(count).fill("ended"));
      assert.ok([...committed.values()].flat().length > 2 * count);
      if (isChanging) return;
      for (const [seed, [id, runs]] of [...committed].entries())
        for (const seen of runs)
          assert.deepEqual(latest.get(id)!.slice(0, seen.length), seen, `seed ${seed}`);
    });
  }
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
    assert.match(String(invalid), /takes a name and a Date/);
  });
});
