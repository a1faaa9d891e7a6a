/** Tasks in whole clusters. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  crdt,
  defineFunction,
  event,
  internal,
  type LatticeError,
  type StartOptions,
  type Task,
  type TaskEnd,
  type Value,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { cancelTaskOperation } from "../../../src/features/tasks/context.ts";
import type { Report } from "../../../src/features/tasks/messages.ts";
import { TaskTurns } from "../../../src/features/tasks/task-turns.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const dayMs = 24 * 3_600_000;
const events = { part: event<number>(), saved: event() };
type Work = (task: Task<typeof events>) => unknown;

function functionsWith(tasks: { readonly work: Work }) {
  const job = defineFunction({
    whenSplit: "serve",
    state: {
      ends: crdt.register<readonly Value[]>([]),
      count: crdt.counter(),
      note: crdt.register(""),
    },
    events,
    tasks,
    handlers: {
      start: (ctx, options?: StartOptions) =>
        ctx.start("work", null, { onEnd: "save", ...options }),
      startNamed: (ctx, name: string) => ctx.start(name as "work"),
      startAndRefuse(ctx) {
        ctx.start("work");
        ctx.fail("failed_precondition", "no");
      },
      refuse: internal((ctx) => {
        ctx.start("work");
        ctx.fail("failed_precondition", "no");
      }),
      restart: (ctx, id: string) =>
        ctx.cancelTask(id) && ctx.start("work", null, { id, onEnd: "save" }),
      notify: (ctx, { id, data }: { id: string; data: string }) => ctx.notify(id, "go", data),
      cancel: (ctx, id: string) => ctx.cancelTask(id),
      wipe: (ctx) => ctx.delete(),
      expire: (ctx, ms: number) => ctx.expireIn(ms),
      write: (ctx, note: string) => ctx.state.note.set(note),
      add: internal((ctx, by: number) => {
        if (by < 0) ctx.fail("invalid_argument", "too little", { by });
        ctx.state.count.add(by);
        return ctx.state.count.value;
      }),
      save: internal((ctx, end: TaskEnd) => {
        ctx.state.ends.set([...ctx.state.ends.value, end as unknown as Value]);
        ctx.emit("saved");
      }),
    },
    queries: {
      ends: ({ state }) => state.ends.value as unknown as readonly TaskEnd[],
      count: ({ state }) => state.count.value,
      tasks: (ctx) => ctx.tasks(),
    },
  });
  return { job };
}

async function stage(work: Work, nodes = 3) {
  const cluster = await createTestCluster({ functions: functionsWith({ work }), nodes });
  const job = cluster.client.get("job", "j");
  return {
    cluster,
    job,
    primary: () => cluster.primaryOf("job", "j"),
    pause: (ms: number) => new Promise<void>((resolve) => cluster.time.timers.after(ms, resolve)),
    /** The result or the error of each task that has ended by then. */
    async endsAfter(ms: number) {
      await cluster.advance(ms);
      return (await job.ends()).map(({ status, result, error }) => result ?? error ?? status);
    },
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

const never = (): Promise<never> => new Promise(() => undefined);

describe("a task", () => {
  it("retries a step with one idempotency key, and shows its attempt and last error", async () => {
    const keys: string[] = [];
    await using s = await stage((task) =>
      task.step(
        "pay",
        ({ attempt, idempotencyKey }) => {
          keys.push(idempotencyKey);
          if (attempt < 3) throw new Error("declined");
          return "paid";
        },
        { backoffMs: 10_000 },
      ),
    );
    await s.job.start();
    await s.cluster.advance(1_000);
    const [{ status, step, attempt, lastError }] = (await s.job.tasks()) as [never];
    assert.deepEqual([status, step, attempt], ["retrying", "pay", 1]);
    assert.deepEqual(lastError, {
      code: "handler_error",
      message: "task work, step pay: declined",
    });
    assert.deepEqual(await s.endsAfter(31_000), ["paid"]);
    assert.deepEqual([keys.length, new Set(keys).size, await s.job.tasks()], [3, 1, []]);
  });

  it("can catch the last error of a step, which a timeout or task.fail may be", async () => {
    let runCount = 0;
    const codeOf = (error: unknown): string => (error as LatticeError).code;
    await using s = await stage(async (task) => {
      const hang = (): Promise<never> => (++runCount, never());
      const refuse = (): never => (++runCount, task.fail("not_found", "gone"));
      const codes = await Promise.all([
        task.step("slow", hang, { attempts: 2, timeoutMs: 100 }).catch(codeOf),
        task.step("refused", refuse).catch(codeOf),
      ]);
      await task.sleep("until a replay", 65_000);
      return codes;
    });
    await s.job.start();
    assert.deepEqual(await s.endsAfter(70_000), [["deadline_exceeded", "not_found"]]);
    assert.equal(runCount, 3);
  });

  it("waits three days through a crash, in a test that simulates less than ten minutes", async () => {
    const ran: string[] = [];
    await using s = await stage(async (task) => {
      await task.step("before", () => void ran.push("before"));
      await task.sleep("a day", dayMs);
      const answer = await task.waitFor("go", { timeoutMs: 2 * dayMs });
      await task.step("after", () => void ran.push("after"));
      return answer ?? "timed out";
    });
    const { time } = s.cluster;
    const before = time.eventCount;
    await s.cluster.advance(60_000);
    const perMinute = time.eventCount - before;
    await s.job.start();
    await s.cluster.skip(2 * dayMs);
    s.cluster.crash(s.primary());
    await s.cluster.skip(dayMs - 60_000);
    assert.equal((await s.job.tasks())[0]?.status, "waiting");
    await s.cluster.skip(120_000);
    assert.deepEqual([await s.endsAfter(0), ran], [["timed out"], ["before", "after"]]);
    assert.ok(
      time.eventCount - before < 10 * perMinute,
      `${time.eventCount - before} events, ${perMinute} a minute`,
    );
  });

  it("gets a notification that comes before its wait, during it, or beside a running step", async () => {
    await using s = await stage(async (task) => {
      if (task.id === "early") await task.sleep("first", 5_000);
      if (task.id === "beside") task.step("long", never).catch(() => null);
      return task.waitFor("go");
    });
    for (const id of ["during", "beside", "early"]) {
      await s.job.start({ id });
      await s.cluster.advance(2_000);
      assert.equal(await s.job.notify({ id, data: id }), true);
    }
    assert.equal(await s.job.notify({ id: "early", data: "again" }), false);
    assert.equal(await s.job.notify({ id: "unknown", data: "" }), false);
    assert.deepEqual((await s.endsAfter(5_000)).sort(), ["beside", "during", "early"]);
  });

  it("does not reopen a step when a report arrives again after later ones", async (t) => {
    const deliver = Reflect.get(TaskTurns.prototype, "report");
    const sent: Report[] = [];
    t.mock.method(
      TaskTurns.prototype,
      "report",
      async function (this: TaskTurns, report: Report, onEnded: () => void) {
        const answer = await deliver.call(this, report, onEnded);
        sent.unshift(report);
        for (const repeat of [...sent]) await deliver.call(this, repeat, onEnded);
        return answer;
      },
    );
    const ran: string[] = [];
    await using s = await stage(async (task) => {
      for (const name of ["a", "b", "c"]) await task.step(name, () => ran.push(name));
      await task.sleep("until a replay", 65_000);
      return ran;
    }, 1);
    await s.job.start();
    assert.deepEqual(await s.endsAfter(70_000), [["a", "b", "c"]]);
  });

  it("calls handlers and queries of its key once, and gets their refusals", async () => {
    await using s = await stage(async (task) => {
      const sum = await task.call("add", "add", 2);
      const count = await task.call("read", "count");
      const data = await task
        .call("take", "add", -1)
        .catch((error: unknown) => (error as LatticeError).data);
      await task.sleep("until a replay", 65_000);
      return [sum, count, data];
    });
    await s.job.start();
    assert.deepEqual(await s.endsAfter(70_000), [[2, 2, { by: -1 }]]);
    assert.equal(await s.job.count(), 2);
  });

  it("starts once for an id, and not at all if its handler refuses", async () => {
    let runCount = 0;
    await using s = await stage((task) => task.step("long", () => (++runCount, never())));
    await assert.rejects(s.job.startAndRefuse(), { code: "failed_precondition" });
    assert.deepEqual([await s.job.start({ id: "a" }), await s.job.start({ id: "a" })], ["a", "a"]);
    await s.cluster.settled();
    assert.equal(runCount, 1);
    assert.equal(await s.job.restart("a"), "a");
    assert.deepEqual([await s.endsAfter(100), runCount], [["cancelled"], 2]);
  });

  it("has its step aborted by a cancellation, a delete and an expiry; only the first runs onEnd", async () => {
    const signals: AbortSignal[] = [];
    await using s = await stage((task) =>
      task.step("long", ({ signal }) => (signals.push(signal), never())),
    );
    const stops = [(id: string) => s.job.cancel(id), () => s.job.wipe(), () => s.job.expire(10)];
    for (const [index, stop] of stops.entries()) {
      const id = await s.job.start();
      await s.cluster.settled();
      assert.equal(signals[index]?.aborted, false);
      await stop(id);
      assert.deepEqual(await s.endsAfter(index < 2 ? 50 : 1_500), index === 0 ? ["cancelled"] : []);
      assert.deepEqual([signals[index].aborted, await s.job.tasks()], [true, []]);
    }
  });

  it("does not repeat a step with one attempt after a crash", async () => {
    let runCount = 0;
    await using s = await stage((task) =>
      task.step("once", () => (++runCount, never()), { attempts: 1 }),
    );
    await s.job.start();
    await s.cluster.settled();
    s.cluster.crash(s.primary());
    const [error] = await s.endsAfter(20_000);
    assert.deepEqual([(error as LatticeError).code, runCount], ["indeterminate", 1]);
  });

  it("ignores the result of a run that another has replaced", async () => {
    await using s = await stage((task) =>
      task.step("slow", async ({ attempt }) => (await s.pause(30_000), attempt)),
    );
    await s.job.start();
    await s.cluster.advance(1_000);
    const first = s.primary();
    s.cluster.pause(first);
    await s.cluster.advance(30_000);
    s.cluster.resume(first);
    assert.deepEqual(await s.endsAfter(60_000), [2]);
  });

  it("fails once it has lost ten nodes in a row without recording anything", async () => {
    const runners: string[] = [];
    const work: Work = () => (runners.push(s.primary()), never());
    await using s = await stage(work);
    await s.job.start();
    for (let count = 0; count < 10; count++) {
      await s.cluster.settled();
      s.cluster.crash(runners[count]!);
      await s.cluster.restart(runners[count]!);
    }
    const [error] = (await s.endsAfter(20_000)) as LatticeError[];
    assert.deepEqual([error?.code, runners.length], ["aborted", 10]);
  });

  it("ends without an onEnd that throws", async () => {
    await using s = await stage(() => "done", 1);
    await s.job.start({ onEnd: "refuse" });
    assert.deepEqual([await s.endsAfter(1_000), await s.job.tasks()], [[], []]);
  });

  it("finishes its step on a node that leaves, and runs the next one elsewhere", async () => {
    const ran: string[] = [];
    await using s = await stage(async (task) => {
      for (const name of ["first", "second"])
        await task.step(name, () => (ran.push(name), s.pause(15_000)));
    });
    await s.job.start();
    await s.cluster.advance(1_000);
    const startedAt = s.cluster.time.now;
    await s.cluster.leave(s.primary());
    assert.ok(s.cluster.time.now - startedAt < 16_000, "it does not wait for the second step");
    assert.deepEqual([await s.endsAfter(20_000), ran], [["done"], ["first", "second"]]);
  });

  it("begins no step without a majority, and goes on after the merge", async () => {
    let runCount = 0;
    await using s = await stage((task) => task.step("one", () => ++runCount));
    s.cluster.split(["node-1"], ["node-2"], ["node-3"]);
    await s.cluster.advance(20_000);
    await s.job.start();
    await s.cluster.advance(10_000);
    assert.equal(runCount, 0);
    s.cluster.heal();
    await s.cluster.settled();
    assert.deepEqual(await s.endsAfter(1_000), [1]);
  });

  it("waits while the code lacks it", async () => {
    const work: Work = (task) => task.sleep("long", 60_000);
    await using s = await stage(work);
    const deploy = async (functions: ReturnType<typeof functionsWith>): Promise<void> => {
      for (const { id } of s.cluster.nodes) {
        await s.cluster.leave(id);
        await s.cluster.restart(id, { functions });
        await s.cluster.settled();
      }
    };
    await s.job.start();
    await deploy(functionsWith({} as never));
    await s.cluster.skip(2 * dayMs);
    assert.equal((await s.job.tasks()).length, 1);
    await deploy(functionsWith({ work }));
    assert.deepEqual(await s.endsAfter(1_000), ["done"]);
  });

  it("keeps its records apart from the size limit of the state", async () => {
    await using s = await stage(async (task) => {
      for (const name of ["a", "b"]) await task.step(name, () => "x".repeat(900_000));
      await task.waitFor("go");
    });
    await s.job.start();
    await s.cluster.settled();
    await s.job.write("x".repeat(900_000));
    await assert.rejects(s.job.write("x".repeat(1_048_560)), { code: "too_large" });
  });
});

describe("the output of a task", () => {
  it("reaches a reader that resumes, whole and in few commits, after the task has ended", async () => {
    await using s = await stage((task) =>
      task.step("model", async (step) => {
        for (let index = 0; index < 4_000; index++) {
          step.emit("part", index);
          if (index % 20 === 0) await s.pause(500);
        }
      }),
    );
    await s.job.start();
    const first = await collect(s.job.events(), 10);
    await s.cluster.advance(90_000);
    const second = await collect(s.job.events({ after: first.at(-1)!.cursor }), 3_000);
    assert.deepEqual(await s.endsAfter(15_000), ["done"]);
    const third = await collect(s.job.events({ after: second.at(-1)!.cursor }), 990);
    const all = [...first, ...second, ...third];
    assert.deepEqual(
      all.map(({ data }) => data),
      [...Array(4_000).keys()],
    );
    assert.ok(new Set(all.map(({ at }) => at)).size <= 201);
  });
});

describe("bad input", () => {
  const big = "x".repeat(1_000_000);
  const cases: readonly (readonly [string, Work, string, RegExp])[] = [
    [
      "a name used twice",
      async (task) => {
        await task.step("a", () => 1);
        await task.sleep("a", 1).catch(() => undefined);
      },
      "invalid_argument",
      /^task work, step a: its name is used twice/,
    ],
    [
      "a result that is no value",
      (task) => task.step("a", (): unknown => () => 1),
      "invalid_argument",
      /^task work, step a: result/,
    ],
    [
      "a result that is too large",
      (task) => task.step("a", () => big + big),
      "too_large",
      /^task work, step a: result/,
    ],
    ["the same of the task", () => new Map(), "invalid_argument", /^task work: result/],
    [
      "too many results",
      async (task) => {
        for (let index = 0; index < 10; index++) await task.step(`s${index}`, () => big);
      },
      "too_large",
      /^task work, step s8: the tasks of one key may record/,
    ],
    [
      "a wrong option",
      (task) => task.step("a", () => 1, { attempts: 0 }),
      "invalid_argument",
      /step a: task.step: attempts must be/,
    ],
    [
      "a sleep without a time",
      (task) => task.sleep("a", NaN),
      "invalid_argument",
      /step a: task.sleep takes/,
    ],
    [
      "an unknown handler",
      (task) => task.call("a", "ad"),
      "invalid_argument",
      /step a: .* 'ad' \(did you mean 'add'/,
    ],
  ];
  for (const [what, work, code, message] of cases) {
    it(`ends the task through onEnd: ${what}`, async () => {
      await using s = await stage(work, 1);
      await s.job.start();
      const [error] = (await s.endsAfter(1_000)) as LatticeError[];
      assert.match(error!.message, message);
      assert.equal(error!.code, code);
    });
  }

  it("is refused by ctx.start", async () => {
    await using s = await stage((task) => task.waitFor("go"), 1);
    await assert.rejects(s.job.startNamed("wrok"), {
      code: "not_found",
      message: /did you mean 'work'/,
    });
    await assert.rejects(s.job.start({ onEnd: "safe" }), { code: "not_found", message: /save/ });
    await assert.rejects(s.job.start({ id: "" }), { code: "invalid_argument" });
    for (let count = 0; count < 256; count++) await s.job.start();
    await assert.rejects(s.job.with({ timeoutMs: 500 }).start(), /a key may have 256 tasks/);
  });
});

describe("an operator", () => {
  async function startedNode() {
    const functions = functionsWith({ work: (task) => task.waitFor("go") });
    const cluster = await SimulatedCluster.create({ functions, seed: 1 });
    cluster.start("a", { join: [] });
    await cluster.time.sleep(1_000);
    const node = cluster.running()[0]!;
    return { time: cluster.time, node, job: node.get<typeof functions.job>("job", "j") };
  }

  it("can cancel a task", async () => {
    const { time, node, job } = await startedNode();
    const cancel = (id: string) =>
      time.settled(node.parts.caller.change("job/j", cancelTaskOperation, id));
    assert.deepEqual(
      [await cancel(await time.settled(job.start())), await cancel("other")],
      [true, false],
    );
    await time.sleep(100);
    assert.equal((await time.settled(job.ends()))[0]?.status, "cancelled");
  });
});
