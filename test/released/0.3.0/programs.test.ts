/** Uses what version 0.3.0 added and the tests of its pages leave out. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { format } from "node:util";
import { crdt, defineFunction, type TaskEnd } from "latticework";
import { startNode } from "latticework/node";
import { values } from "./exports.ts";
import { room } from "./pages/tables/room.ts";

const local = { partitions: 16, listen: { port: 0 }, logger: "silent" } as const;
const patiently = { timeoutMs: 120_000 };

test("every exported value is there", () => {
  assert.equal(values.indexOf(undefined), -1);
});

test("example leaderboard", async (t) => {
  const lines: string[] = [];
  t.mock.method(console, "log", (...words: unknown[]) => lines.push(format(...words)));
  await import("./examples/leaderboard/main.ts");
  assert.match(lines.join("\n"), /^at the end, all of them:\n {2}1\. zoe +1000$/m);
});

test("a table comes back from a bucket, also in a copy with cold keys", async (t) => {
  const folder = await mkdtemp(path.join(tmpdir(), "released-"));
  t.after(() => rm(folder, { recursive: true }));
  const url = pathToFileURL(path.join(folder, "bucket")).href;
  const starts = [
    { bucket: url },
    { bucket: { url, everyMs: 1_000 } },
    { from: url, coldKeys: true, dataDir: path.join(folder, "data") },
  ];
  for (const [count, options] of starts.entries()) {
    await using node = await startNode({ ...local, ...options, functions: { room } });
    const lobby = node.get("room", "lobby").with(patiently);
    assert.equal(await lobby.countSince(0), count);
    await lobby.say({ from: "ann", text: "hello" });
  }
});

test("a failed task is kept, and its retry repeats only the failed step", { timeout: 300_000 }, async (t) => {
  const steps: string[] = [];
  const order = defineFunction({
    state: { end: crdt.register("") },
    tasks: {
      async pay(task) {
        await task.step("reserve", () => steps.push("reserve"));
        const charge = () => {
          if (steps.push("charge") === 2) throw new Error("declined");
          return "paid";
        };
        return task.step("charge", charge, { retry: () => false });
      },
    },
    handlers: {
      pay: (ctx) => ctx.start("pay", undefined, { id: "payment", onEnd: "ended" }),
      ended: (ctx, { result }: TaskEnd<string>) => ctx.state.end.set(result ?? "failed"),
      retry: (ctx) => ctx.retryTask("payment"),
    },
    queries: { end: (ctx) => ctx.state.end.value, failed: (ctx) => ctx.failedTasks().map(({ id }) => id) },
  });
  await using node = await startNode({ ...local, functions: { order } });
  const one = node.get("order", "one").with(patiently);
  const ends = async (how: string) => {
    while ((await one.end()) !== how) await pause(20, undefined, { signal: t.signal });
  };
  await one.pay();
  await ends("failed");
  assert.deepEqual(await one.failed(), ["payment"]);
  await one.retry();
  await ends("paid");
  assert.deepEqual(steps, ["reserve", "charge", "charge"]);
});
