/** The errors, results, retries and concurrency of steps. */
import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { defineFunction, type LatticeError, type Task } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { withBuffers } from "../../../src/features/tasks/step-buffers.ts";
import { stepError } from "../../../src/features/tasks/step-errors.ts";

function clusterWith(work: (task: Task) => unknown, nodes = 1) {
  const job = defineFunction({
    state: {},
    tasks: { work: (task) => work(task as Task) },
    handlers: {
      start: (ctx) => ctx.start("work", null, { id: "one" }),
      cancel: (ctx) => ctx.cancelTask("one"),
    },
  });
  return createTestCluster({ functions: { job }, nodes });
}

/** Returns the result or error of a step, after checking that a replay elsewhere gets the same. */
async function outcomeOf<T = LatticeError>(step: (task: Task) => Promise<unknown>): Promise<T> {
  const seen: unknown[] = [];
  await using cluster = await clusterWith(async (task) => {
    seen.push(await step(task).catch((error: unknown) => error));
    await task.sleep("rest", 20_000);
  }, 3);
  await cluster.client.get("job", "a").start();
  await cluster.advance(5_000);
  cluster.crash(cluster.primaryOf("job", "a"));
  await cluster.advance(30_000);
  assert.ok(seen.length > 1);
  assert.deepEqual(seen.at(-1), seen[0]);
  return seen.at(-1) as T;
}

function raise(thrown: unknown): never {
  throw thrown;
}

describe("a step", () => {
  it("keeps what it threw as the cause, even a plain object that is its own cause", async () => {
    const fields = { name: "CardError", code: "declined", status: 402 };
    const thrown = { ...fields, message: "no \ud800", apiKey: "secret", cause: {} };
    thrown.cause = thrown;
    const error = await outcomeOf((task) => task.step("s", () => raise(thrown), { attempts: 1 }));
    assert.equal(error.message, "task work, step s: no \uFFFD");
    assert.deepEqual({ ...(error.cause as object) }, fields);
    assert.equal(((error.cause as Error).cause as Error).message, "no \uFFFD");
  });

  it("returns Buffers and plain byte arrays as they were", async () => {
    const nested = { z: Buffer.of(1), a: [Uint8Array.of(2), { empty: Buffer.of() }] };
    for (const result of [Buffer.from("hi"), nested])
      assert.deepEqual(await outcomeOf((task) => task.step("s", () => result)), result);
  });

  it("reads the buffers and causes of format 10", () => {
    const result = withBuffers({ b: Uint8Array.of(1), a: [Uint8Array.of(2)] }, [1]);
    assert.deepEqual(result, { b: Buffer.of(1), a: [Uint8Array.of(2)] });
    const stored = { message: "a", status: 402, cause: { message: "b" } };
    const { cause } = stepError({ code: "handler_error", message: "" }, stored);
    assert.deepEqual(
      cause,
      Object.assign(new Error("a", { cause: new Error("b") }), { status: 402 }),
    );
  });

  const hopeless: [RegExp, (task: Task, emit: (type: string) => void) => unknown][] = [
    [/Date is not a value/, () => ({ at: new Date() })],
    [/store it elsewhere/, () => new Uint8Array(2 ** 21)],
    [/no money.*card_declined/, (task) => task.fail("card_declined" as never, "no money")],
    [/BigInt/, (task) => task.fail("not_found", "no", 1n as never)],
    [/declare it/, (_, emit) => emit("unknown")],
  ];
  for (const [message, body] of hopeless) {
    it(`throws "${message.source}" after a single attempt`, async () => {
      let count = 0;
      const error = await outcomeOf((task) =>
        task.step("s", ({ emit }) => {
          count += 1;
          return body(task, emit) as null;
        }),
      );
      assert.match(error.message, message);
      assert.equal(count, 1);
    });
  }

  it("is retried when its retry option says so", async () => {
    const answers = [5_000, NaN, true, false];
    let count = 0;
    const options = { attempts: 9, backoffMs: 10, retry: (error: unknown) => error as number };
    await using cluster = await clusterWith((task) =>
      task.step("s", () => raise(answers[count++]), options),
    );
    await cluster.client.get("job", "a").start();
    await cluster.advance(4_500);
    assert.equal(count, 1);
    await cluster.advance(3_000);
    assert.equal(count, 4);
  });

  it("fails with its own error if its retry option throws", async () => {
    const error = await outcomeOf((task) =>
      task.step("s", ({ attempt }) => raise(`attempt ${attempt}`), { retry: () => raise("bug") }),
    );
    assert.match(error.message, /attempt 1/);
  });

  it("waits for a place in its group, which an end or a cancellation frees", async () => {
    const begun = new Map<string, (result: null) => void>();
    const options = { concurrency: { group: "mail", limit: 2 } };
    await using cluster = await clusterWith((task) =>
      task.step(task.key, () => new Promise<null>((end) => begun.set(task.key, end)), options),
    );
    for (const key of "abcdef") await cluster.client.get("job", key).start();
    await cluster.advance(10_000);
    assert.deepEqual([...begun.keys()], ["a", "b"]);
    for (const key of "ca") await cluster.client.get("job", key).cancel();
    begun.get("b")!(null);
    await cluster.advance(10_000);
    assert.deepEqual([...begun.keys()].sort(), ["a", "b", "d", "e"]);
  });
});
