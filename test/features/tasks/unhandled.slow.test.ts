/** A task fails if work that it began fails and nothing handles that. */
import assert from "node:assert/strict";
import { after, before, describe, it } from "node:test";
import { defineFunction, internal, type Task, type TaskEnd } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { noop } from "../../../src/model/empty.ts";

interface World {
  readonly task: Task;
  /** A step that succeeds, after `ms` if given. */
  readonly good: (name: string, ms?: number) => Promise<unknown>;
  /** A step with one attempt, which fails until the world is repaired. */
  readonly bad: (name: string, ms?: number) => Promise<unknown>;
  /** Throws until the world is repaired. */
  readonly bug: () => void;
}
type Work = (world: World) => unknown;

/** Starts `work` as a task. */
async function start(work: Work, nodes = 1) {
  const seen = { isBroken: true, runCount: 0, done: [] as string[], ends: [] as TaskEnd[] };
  const bug = (): void => assert.ok(!seen.isBroken, "the carrier is down");
  const stepOf = (task: Task, check: () => void) => (name: string, ms?: number) => {
    const body = async (): Promise<void> => {
      if (ms !== undefined) await new Promise<void>((resolve) => timers.after(ms, resolve));
      check();
      seen.done.push(name);
    };
    return task.step(name, body, { attempts: check === bug ? 1 : 3 });
  };
  const order = defineFunction({
    state: {},
    tasks: {
      async fulfil(given) {
        const task = given as Task;
        seen.runCount += 1;
        await work({ task, bug, good: stepOf(task, noop), bad: stepOf(task, bug) });
      },
    },
    handlers: {
      start: (ctx) => ctx.start("fulfil", null, { id: "one", onEnd: "ended" }),
      retry: (ctx, force: boolean) => ctx.retryTask("one", { force }),
      ship: (ctx) => (seen.isBroken ? ctx.fail("not_found", "down") : seen.done.push("ship")),
      ended: internal((_, end: TaskEnd) => void seen.ends.push(end)),
    },
    queries: { failed: (ctx) => ctx.failedTasks() },
  });
  const cluster = await createTestCluster({ functions: { order }, nodes, partitions: 4, seed: 1 });
  const { timers } = cluster.time.node("service");
  const key = cluster.client.get("order", "o");
  await key.start();
  async function end(): Promise<TaskEnd> {
    for (let second = 0; second < 300 && seen.ends.length === 0; second++)
      await cluster.advance(1_000);
    return seen.ends.pop()!;
  }
  async function retry(force = false): Promise<TaskEnd> {
    seen.isBroken = false;
    await key.retry(force);
    return end();
  }
  return { cluster, key, seen, end, retry, [Symbol.asyncDispose]: () => cluster.close() };
}

/** Ways to begin the step "ship" so that nothing handles its failure, and what must run in the end. */
const forgotten: Record<string, readonly [Work, string]> = {
  "a step": [({ bad }) => void bad("ship"), "ship"],
  "a call": [({ task }) => void task.call("ship", "ship", null), "ship"],
  "a step with retries": [
    ({ task, bug, good }) =>
      void task.step("ship", () => (bug(), good("sent")), { attempts: 3, retry: () => 70_000 }),
    "sent",
  ],
  "a chain": [({ bad, good }) => void bad("ship").then(() => good("mail")), "mail ship"],
  "a chain with finally": [({ bad }) => void bad("ship").finally(noop), "ship"],
  "a callback of forEach": [
    ({ good, bad }) =>
      // eslint-disable-next-line @typescript-eslint/no-misused-promises -- this is the mistake
      ["ship", "bill"].forEach(async (name) => {
        await good(`find-${name}`);
        await (name === "ship" ? bad : good)(name);
        await good(`note-${name}`);
      }),
    "bill find-bill find-ship note-bill note-ship ship",
  ],
  "a helper that throws an error of its own": [
    ({ bad }) => void bad("ship").catch(() => assert.fail("no parcel")),
    "ship",
  ],
  "a step inside a step": [
    ({ task, bad }) => void task.step("ship", () => bad("inner"), { attempts: 1 }),
    "inner",
  ],
  "Promise.all": [({ bad }) => void Promise.all([bad("ship"), bad("bill", 5)]), "bill ship"],
  "Promise.any": [({ bad }) => void Promise.any([bad("ship", 5), bad("bill")]), "ship"],
};

const sequels: Record<string, Work> = {
  "returns at once": noop,
  "goes on": ({ task }) => task.sleep("pause", 1_000).then(() => task.step("close", noop)),
  "is suspended": ({ task }) => task.sleep("pause", 200_000),
};

const handled: Record<string, Work> = {
  "is awaited and caught later": async ({ task, bad }) => {
    const shipped = bad("ship");
    await task.sleep("pause", 100_000);
    await shipped.catch(noop);
  },
  "ends a helper that is awaited and caught later": async ({ task, bad }) => {
    const shipped = (async () => await bad("ship"))();
    await task.sleep("pause", 100_000);
    await shipped.catch(noop);
  },
  "is caught by a helper that nobody awaits": ({ bad }) => void bad("ship").catch(noop),
  "has lost a race": async ({ task, good, bad }) => {
    await Promise.race([bad("ship", 50), bad("bill", 50).then(noop), good("quick")]);
    await task.sleep("pause", 1_000);
  },
  "comes after the task has returned from a race of helpers": ({ good, bad }) =>
    Promise.race([bad("ship", 50).then(noop), good("quick").then(noop)]),
  "would come long after a race of helpers": ({ good, bad }) =>
    Promise.race([bad("ship", 90_000).then(noop), good("quick").then(noop)]),
  "is ignored by Promise.any": ({ good, bad }) => Promise.any([bad("ship"), good("slow", 50)]),
  "is collected by Promise.allSettled": ({ bad }) => Promise.allSettled([bad("a"), bad("b")]),
  "is the second in a Promise.all that is caught": ({ bad }) =>
    Promise.all([bad("ship"), bad("bill", 50)]).catch(noop),
};

describe("a task", () => {
  // The process outlives unhandled rejections, as with `latticework start`. The tasks of other test
  // files may still be watching for them.
  let listeners: ((reason: unknown, promise: Promise<unknown>) => void)[] = [];
  before(() => {
    listeners = process
      .listeners("unhandledRejection")
      .filter(({ name }) => !name.startsWith("onUnhandled"));
    process.on("unhandledRejection", noop);
    for (const listener of listeners) process.off("unhandledRejection", listener);
  });
  after(() => {
    for (const listener of listeners) process.on("unhandledRejection", listener);
    process.off("unhandledRejection", noop);
  });

  for (const [what, [begin, done]] of Object.entries(forgotten)) {
    for (const [then, sequel] of Object.entries(sequels)) {
      it(`that forgets ${what} and ${then} fails with it, and can be retried`, async () => {
        await using run = await start((world) => (begin(world), sequel(world)));
        const { status, error } = await run.end();
        assert.deepEqual([status, error?.code], ["failed", "invalid_argument"]);
        assert.match(error!.message, /^task fulfil, step ship: .*nothing handled.*down/);
        assert.equal((await run.retry()).status, "done");
        assert.equal(run.seen.done.sort().join(" "), done);
      });
    }
  }

  for (const [how, work] of Object.entries(handled)) {
    it(`is done if a failure ${how}`, async () => {
      await using run = await start(work);
      assert.equal((await run.end()).status, "done");
    });
  }

  it("fails with a forgotten step on the node to which it has moved", async () => {
    await using run = await start(({ task, bad }) => {
      void bad("ship").then(noop);
      return task.sleep("pause", 20_000);
    }, 3);
    await run.cluster.advance(5_000);
    run.cluster.crash(run.cluster.primaryOf("order", "o"));
    assert.match((await run.end()).error!.message, /step ship/);
    assert.equal(run.seen.runCount, 2);
    assert.equal((await run.key.failed())[0]!.step, "ship");
  });

  it("waits for a slow step whose promise it has never used", async () => {
    await using run = await start(({ good }) => (void good("ship", 50_000), good("bill", 10)));
    assert.deepEqual([(await run.end()).status, run.seen.done], ["done", ["bill", "ship"]]);
  });

  const cutShort: Record<string, Work> = {
    "a slow step": ({ good }) => (void good("ship", 50_000).then(noop), good("bill", 10)),
    "the next step": ({ good }) => (good("find", 50).then(() => good("ship")), good("bill", 10)),
    "a step beside a race": ({ task, good }) => {
      void good("ship", 50).then(noop);
      return Promise.race([good("bill", 10), task.sleep("timeout", 1_000)]);
    },
    "a step around a step beside a race": ({ task, good }) => {
      void task.step("ship", () => good("find", 500).then(() => good("ship-it")));
      return Promise.race([good("bill", 100), task.sleep("timeout", 1_000)]);
    },
  };
  for (const [what, work] of Object.entries(cutShort)) {
    it(`fails if its end cuts off ${what} of a forgotten helper, and its retry waits`, async () => {
      await using run = await start(work);
      assert.match((await run.end()).error!.message, /step ship: the task returned before/);
      assert.equal((await run.retry()).status, "done");
      assert.match(run.seen.done.at(-1)!, /^ship/);
    });
  }

  it("fails if a forgotten helper throws after a step that has succeeded", async () => {
    await using run = await start(({ good, bug }) => void good("find").then(bug));
    assert.match((await run.end()).error!.message, /step find: the code after it threw/);
    assert.deepEqual([(await run.retry()).status, run.seen.done], ["done", ["find"]]);
  });

  it("fails if a forgotten helper calls task.fail", async () => {
    await using run = await start(({ task }) => {
      void new Promise(() => task.fail("not_found", "no address"));
    });
    const { error } = await run.end();
    assert.deepEqual([error?.code, error?.message], ["not_found", "no address"]);
  });

  it("needs force if its forgotten helper may have undone something", async () => {
    await using run = await start(({ good, bad }) => {
      void bad("ship").catch(async (error: unknown) => {
        await good("refund");
        throw error;
      });
    });
    await run.end();
    assert.match((await run.key.failed())[0]!.warning!, /the step refund may have undone/);
  });

  it("does not repeat a handled failure when it is retried", async () => {
    await using run = await start(async ({ good, bad }) => {
      void bad("ship").then(noop);
      await bad("card", 50).catch(() => good("invoice"));
    });
    await run.end();
    assert.deepEqual([(await run.retry()).status, run.seen.done], ["done", ["invoice", "ship"]]);
  });

  it("that throws repeats its forgotten step too when it is retried", async () => {
    await using run = await start(async ({ good, bad }) => {
      void bad("ship");
      await good("find", 50);
      await bad("bill");
    });
    assert.match((await run.end()).error!.message, /step bill/);
    assert.equal((await run.retry()).status, "done");
    assert.deepEqual(run.seen.done.sort(), ["bill", "find", "ship"]);
  });
});
