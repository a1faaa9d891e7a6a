/** Failed tasks: how they are kept, and what a retry runs again. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import {
  crdt,
  defineFunction,
  internal,
  type TaskContext,
  type TaskEnd,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const dayMs = 86_400_000;

interface World {
  isBroken: boolean;
  /** A step that succeeds, after `ms` if given. */
  readonly good: (name: string, ms?: number) => Promise<unknown>;
  /** A step that fails while the world is broken. */
  readonly bad: (name: string, ms?: number) => Promise<unknown>;
  /** Throws while the world is broken. */
  readonly bug: () => void;
}
type Work = (world: World, task: TaskContext) => Promise<unknown>;

/** Runs `work` until it has failed, and then repairs the world. */
async function failed(work: Work, inOnEnd?: "retryTask" | "discardTask") {
  const ran: string[] = [];
  const keys = new Set<string>();
  const ends: (TaskEnd & { callId: unknown })[] = [];
  const state = { isBroken: true };
  const bug = (): void => {
    if (state.isBroken) throw Object.assign(new TypeError("broken"), { status: 500 });
  };
  const stepOf = (task: TaskContext, body?: () => void) => (name: string, ms?: number) =>
    task.step(
      name,
      async ({ idempotencyKey }) => {
        ran.push(name);
        keys.add(idempotencyKey);
        if (ms !== undefined)
          await new Promise<void>((resolve) => {
            setTimer(ms, resolve);
          });
        body?.();
      },
      { attempts: 1 },
    );
  const order = defineFunction({
    state: { note: crdt.register("") },
    whenSplit: "serve",
    tasks: {
      async pay(task) {
        await work({ ...state, bug, good: stepOf(task), bad: stepOf(task, bug) }, task);
      },
    },
    handlers: {
      start: (ctx) => ctx.start("pay", undefined, { id: "one", onEnd: "ended" }),
      approve: (ctx) => ctx.notify("one", "approval"),
      retry: (ctx, force: boolean) => ctx.retryTask("one", { force }),
      write: (ctx, length: number) => ctx.state.note.set("x".repeat(length)),
      book: (ctx) => (state.isBroken ? ctx.fail("not_found", "sold out") : ran.push("book")),
      erase: (ctx) => ctx.delete(),
      ended: internal((ctx, end: TaskEnd) => {
        ends.push({ ...end, callId: ctx.callId });
        if (inOnEnd && ends.length === 1) ctx[inOnEnd](end.id);
      }),
    },
    queries: { failed: (ctx) => ctx.failedTasks(), unfinished: (ctx) => ctx.tasks() },
  });
  const cluster = await createTestCluster({ functions: { order }, seed: 1 });
  const { timers } = cluster.time.node("service");
  const setTimer = (ms: number, run: () => void): unknown => timers.after(ms, run);
  const key = cluster.client.get("order", "o");
  await key.start();
  await key.approve();
  await cluster.advance(7_000);
  assert.equal(ends[0]?.status, "failed");
  state.isBroken = false;
  ran.length = 0;
  async function retry(force = false): Promise<string | undefined> {
    assert.equal(await key.retry(force), true);
    await cluster.advance(3_000);
    return ends.at(-1)?.status;
  }
  return {
    cluster,
    key,
    ran,
    keys,
    ends,
    state,
    retry,
    [Symbol.asyncDispose]: () => cluster.close(),
  };
}

const charge: Work = ({ good, bad }) => good("reserve").then(() => bad("charge"));
const needsForce = { code: "failed_precondition", message: /only by force/ };
const raise = (error: unknown): never => {
  throw error;
};

describe("a retry", () => {
  it("keeps finished steps, keys and approvals through a failover, and happens once", async () => {
    await using run = await failed((world, task) =>
      charge(world, task).then(() => task.waitFor("approval")),
    );
    const { cluster, key, ends } = run;
    assert.deepEqual(ends[0]!.error?.cause, { name: "TypeError", message: "broken", status: 500 });
    cluster.crash(cluster.primaryOf("order", "o"));
    assert.deepEqual([await key.unfinished(), (await key.failed())[0]?.step], [[], "charge"]);
    assert.equal(await run.retry(), "done");
    assert.equal(await key.retry(true), false);
    assert.deepEqual([run.ran, run.keys.size, await key.failed()], [["charge"], 2, []]);
    assert.notEqual(ends[0]!.callId, ends[1]!.callId);
  });

  const plain: Record<string, [Work, string[]]> = {
    "a bug between steps": [
      ({ good, bug }) =>
        good("a")
          .then(bug)
          .then(() => good("b")),
      ["b"],
    ],
    "a caught failure and a failed step": [
      ({ good, bad }) =>
        bad("a")
          .catch(() => good("b"))
          .then(() => bad("c")),
      ["c"],
    ],
    "a caught failure and a bug": [
      ({ good, bad, bug }) =>
        bad("a")
          .catch(() => good("b"))
          .then(bug),
      [],
    ],
    "a failed call": [({ good }, task) => good("a").then(() => task.call("book")), ["book"]],
    "a failure in a pool that then asks for its next step": [
      ({ good, bad }) => {
        const first = bad("a");
        const next = () => good("b");
        return Promise.all([first.then(next, next), first]);
      },
      ["a", "b"],
    ],
    "a finished nested step and a bug": [
      ({ good, bug }, task) => task.step("outer", () => good("a") as never).then(bug),
      [],
    ],
    "a replaced error": [({ bad }) => bad("a").catch(() => raise(new Error("no"))), ["a"]],
    "steps that finish beside the failure": [
      ({ good, bad }) => Promise.all([bad("a"), good("b"), good("c", 500).then(() => good("d"))]),
      ["a", "d"],
    ],
    "a failed nested step": [
      ({ good, bad }, task) =>
        task.step("outer", () => good("a").then(() => bad("b")) as never, { backoffMs: 1 }),
      ["b"],
    ],
    "failures side by side": [({ bad }) => Promise.all([bad("a"), bad("b", 500)]), ["a", "b"]],
    "a failed Promise.any": [({ bad }) => Promise.any([bad("a"), bad("b")]), ["a", "b"]],
    "a bug beside a longer branch": [
      ({ good, bug }) =>
        Promise.all([
          good("a", 500)
            .then(bug)
            .then(() => good("d")),
          good("b").then(() => good("c", 900)),
        ]),
      ["d"],
    ],
  };
  for (const [name, [work, expected]] of Object.entries(plain)) {
    it(`runs only what is missing after ${name}`, async () => {
      await using run = await failed(work);
      assert.deepEqual([await run.retry(), run.ran], ["done", expected]);
    });
  }

  const undoing =
    (end: (error: Error, task: TaskContext) => never): Work =>
    ({ good, bad }, task) =>
      bad("charge").catch((error: unknown) => good("undo").then(() => end(error as Error, task)));
  const risky: Record<string, Work> = {
    "an undo": undoing(raise),
    "an undo and a wrapped error": undoing((cause) => raise(new Error("no", { cause }))),
    "an undo and a quoted error": undoing(({ message }) => raise(new Error(`no: ${message}`))),
    "an undo and task.fail": undoing((_, task) => task.fail("failed_precondition", "no")),
    "a result that could not be recorded": ({ isBroken, good }, task) =>
      isBroken ? task.step("charge", () => new Date() as never) : good("charge"),
  };
  for (const [name, work] of Object.entries(risky)) {
    it(`needs force after ${name}`, async () => {
      await using run = await failed(work);
      await assert.rejects(run.key.retry(false), needsForce);
      assert.deepEqual([await run.retry(true), run.ran], ["done", ["charge"]]);
    });
  }

  const givingUp = undoing(() => raise(new Error("no")));

  it("by force runs the step again that led to an undo and an unrelated error", async () => {
    await using run = await failed(async (world, task) => {
      await world.bad("coupon").catch(() => null);
      await givingUp(world, task);
    });
    assert.deepEqual([await run.retry(true), run.ran, run.ends.length], ["done", ["charge"], 2]);
  });

  it("asks for force when it gets no further, and then tries the caught step once", async () => {
    await using run = await failed(givingUp);
    assert.deepEqual([await run.retry(), run.ran], ["failed", []]);
    await assert.rejects(run.key.retry(false), needsForce);
    run.state.isBroken = true;
    assert.deepEqual([await run.retry(true), run.ran], ["failed", ["charge"]]);
    await assert.rejects(run.key.retry(false), needsForce);
  });

  for (const [bug, isBroken, status] of [
    [new Error("a bug that is fixed"), false, "done"],
    [new TypeError("a bug that remains"), true, "failed"],
  ] as const) {
    it(`by force keeps a failure that was dealt with before ${bug.message}`, async () => {
      await using run = await failed(async (world) => {
        await world.bad("card").catch(() => world.good("invoice"));
        if (world.isBroken) throw bug;
      });
      run.state.isBroken = isBroken;
      assert.deepEqual([await run.retry(true), run.ran], [status, []]);
    });
  }

  it("needs no force after the task has lost too many nodes", async () => {
    let isHanging = false;
    await using run = await failed((world, task) =>
      isHanging ? new Promise(() => undefined) : charge(world, task),
    );
    const { cluster, ends } = run;
    isHanging = true;
    await run.retry();
    for (let round = 0; round < 30 && ends.length === 1; round += 1) {
      const primary = cluster.primaryOf("order", "o");
      cluster.crash(primary);
      await cluster.advance(7_000);
      const successor = cluster.primaryOf("order", "o");
      await cluster.restart(primary);
      await cluster.settled();
      cluster.crash(successor);
      await cluster.restart(successor);
      await cluster.settled();
    }
    assert.equal(ends[1]?.error?.code, "aborted");
    isHanging = false;
    assert.deepEqual([await run.retry(), run.ran], ["done", ["charge"]]);
  });

  const undoneBug = ({ good, bug }: World, afterUndo?: () => unknown): Promise<unknown> =>
    good("reserve")
      .then(bug)
      .then(() => good("charge"))
      .catch((error: unknown) =>
        good("undo")
          .then(afterUndo)
          .then(() => raise(error)),
      );
  const undoneBugs: Record<string, Work> = {
    "an undo": (world) => undoneBug(world),
    "an undo and a failed step": (world) => undoneBug(world, () => world.bad("mail")),
    "an undo and a step that always runs": async (world) => {
      try {
        await undoneBug(world);
      } finally {
        await world.good("log");
      }
    },
    "an undo and a step of another branch": (world, task) => {
      const other = task.sleep("pause", 500).then(() => world.good("other"));
      return undoneBug(world, () => other);
    },
  };
  for (const [name, work] of Object.entries(undoneBugs)) {
    it(`stops before any effect when it finds that a bug was followed by ${name}`, async () => {
      await using run = await failed(work);
      assert.deepEqual([await run.retry(), run.ran], ["failed", []]);
      await assert.rejects(run.key.retry(false), needsForce);
      assert.deepEqual([await run.retry(true), run.ran], ["done", ["charge"]]);
    });
  }

  const nameIn = ({ isBroken }: World): string => (isBroken ? "charge card" : "charge");
  const renamed: Record<string, Work> = {
    "the failed step": (world) => world.bad(nameIn(world)),
    "an earlier step": (world) => world.good(nameIn(world)).then(() => world.bad("mail")),
    "a parallel step": (world) => Promise.all([world.bad("mail"), world.good(nameIn(world), 500)]),
  };
  for (const [name, work] of Object.entries(renamed)) {
    it(`stops before any effect when new code has renamed ${name}`, async () => {
      await using run = await failed(work);
      assert.deepEqual([await run.retry(), run.ran], ["failed", []]);
      await assert.rejects(run.key.retry(false), /step charge card, .* renamed/);
      assert.equal(await run.retry(true), "done");
    });
  }

  it("gives sleeps and timeouts the time that they had left, and keeps dates", async () => {
    const date = new Date("2026-01-02");
    await using run = await failed(({ good, bad }, task) =>
      Promise.all([
        bad("charge"),
        task.sleepUntil("date", date).then(() => good("due")),
        task.sleep("pause", 60_000).then(() => good("slept")),
        task.waitFor("answer", { timeoutMs: 70_000 }).then(() => good("timed out")),
      ]),
    );
    await run.cluster.skip(2 * dayMs);
    await run.retry();
    assert.deepEqual(run.ran.splice(0).sort(), ["charge", "due"]);
    await run.cluster.skip(70_000);
    assert.deepEqual(run.ran, ["slept", "timed out"]);
  });

  it("does not repeat an aborted step that has one attempt", async () => {
    await using run = await failed(({ good, bad }) => Promise.all([bad("a"), good("slow", dayMs)]));
    assert.equal(await run.retry(), "failed");
    assert.ok(!run.ran.includes("slow"));
    await assert.rejects(run.key.retry(false), needsForce);
  });

  it("needs force once the id was started again, and never runs beside that task", async () => {
    await using run = await failed((world, task) =>
      charge(world, task).then(() => task.waitFor("approval")),
    );
    await run.key.start();
    assert.equal(await run.key.retry(true), false);
    await run.key.approve();
    assert.equal((await run.cluster.taskEnd("order", "o", "one")).status, "done");
    await assert.rejects(run.key.retry(false), needsForce);
  });

  it("backs off if onEnd always asks for it, and goes on after a failover", async () => {
    let runCount = 0;
    const job = defineFunction({
      state: {},
      tasks: { work: () => ++runCount > 12 || raise(new TypeError("bug")) },
      handlers: {
        start: (ctx) => ctx.start("work", undefined, { onEnd: "ended" }),
        ended: internal((ctx, { id }: TaskEnd) => ctx.retryTask(id)),
      },
    });
    await using cluster = await createTestCluster({ functions: { job }, seed: 1 });
    await cluster.client.get("job", "j").start();
    await cluster.advance(3_000);
    assert.ok(runCount >= 4 && runCount <= 6, `${runCount} runs`);
    cluster.crash(cluster.primaryOf("job", "j"));
    await cluster.skip(300_000);
    assert.equal(runCount, 13);
  });

  it("can be asked for by onEnd", async () => {
    await using run = await failed(charge, "retryTask");
    assert.deepEqual([run.ends.length, (await run.key.failed())[0]?.retryCount], [2, 1]);
  });
});

describe("a failed task", () => {
  it("is still kept after weeks, also by a new primary", async () => {
    await using run = await failed(charge);
    await run.cluster.skip(6 * dayMs);
    run.cluster.crash(run.cluster.primaryOf("order", "o"));
    await run.cluster.skip(9 * dayMs);
    assert.equal((await run.key.failed()).length, 1);
  });

  it("can be discarded by onEnd", async () => {
    await using run = await failed(charge, "discardTask");
    assert.deepEqual(await run.key.failed(), []);
  });

  it("takes no room from the state or other tasks, and is deleted with its key", async () => {
    await using run = await failed(async ({ bug }, task) => {
      for (const name of "abcde") await task.step(name, () => new Uint8Array(1_000_000));
      bug();
    });
    await run.key.write(1_000_000);
    await run.key.start();
    assert.equal((await run.cluster.taskEnd("order", "o", "one")).status, "done");
    await run.key.erase();
    assert.deepEqual(await run.key.failed(), []);
  });
});
