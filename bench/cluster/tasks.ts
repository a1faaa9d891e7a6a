/** Tasks as subjects. They have functions of their own, because earlier versions cannot load these. */
import { until } from "../../scripts/cluster/until.ts";
import { connect, type Client } from "../../src/entry/client.ts";
import { crdt, defineFunction, internal, type TaskEnd } from "../../src/entry/main.ts";
import type { TasksView } from "../../src/views/task-views.ts";
import { keyOf, stepCount } from "../lib/load.ts";
import { ownFolder } from "../lib/own-folder.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const dayMs = 86_400_000;
const failedCount = 20;

const worker = defineFunction({
  state: { done: crdt.counter(), failed: crdt.counter() },
  tasks: {
    async steps(task) {
      for (let step = 0; step < stepCount; step++) await task.step(`step ${step}`, () => step);
    },
    nap: (task) => task.sleep("nap", dayMs),
    fail: (task) => task.fail("failed_precondition", "it fails on purpose"),
  },
  handlers: {
    /** Returns what `done` will be afterwards. */
    work(ctx): number {
      ctx.start("steps", null, { onEnd: "ended" });
      return ctx.state.done.value + 1;
    },
    ended: internal((ctx, { status }: TaskEnd) => {
      ctx.state[status === "done" ? "done" : "failed"].add(1);
    }),
    nap: (ctx) => void ctx.start("nap"),
    fail: (ctx) => void ctx.start("fail"),
  },
});
export const functions = { worker };
type Functions = typeof functions;

/** A call is a whole task, on a key that has no other. */
export function stepping(nodeCount: 1 | 3): Subject {
  return {
    serve: (earlier) => serve(earlier, nodeCount),
    connect: async (nodes) => steppingCaller(await connect<Functions>({ nodes })),
  };
}

export const steppingOnDisk: Subject = {
  serve: (earlier) => serve(earlier, 1, { dataDir: ownFolder(), acks: "durable" }),
  connect: async (nodes) => steppingCaller(await connect<Functions>({ nodes })),
};

/** A call leaves a task that sleeps for a day. */
export const sleeping: Subject = {
  serve: (earlier) => serve(earlier, 1),
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    return { call: (key) => client.get("worker", key).nap(), close: () => client.close() };
  },
};

/** Like `sleeping`, with a few failed tasks. An operation lists a page of the tasks with that status. */
export const listing: Subject = {
  ...sleeping,
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    const call = (key: string) => client.get("worker", key).nap();
    const isPageFull = async (status: string): Promise<boolean> => {
      const origin = nodes[0]!.replace("ws:", "http:");
      const answer = await fetch(`${origin}/admin/tasks?status=${status}&limit=${failedCount}`);
      if (!answer.ok) throw new Error(await answer.text());
      return ((await answer.json()) as TasksView).tasks.length === failedCount;
    };
    for (let index = 0; index < failedCount; index++) {
      await call(`early-${index}`);
      await client.get("worker", keyOf(index)).fail();
    }
    await until("the tasks have failed", 30_000, () => isPageFull("failed"));
    const of = (status: string): Caller => ({
      async call() {
        if (!(await isPageFull(status))) throw new Error(`${status} tasks are missing`);
      },
    });
    // The node is still starting tasks when the last call has been answered.
    const prepare = () =>
      until("the tasks sleep", 240_000, async () => !(await isPageFull("running")));
    return { call, of, prepare, close: () => client.close() };
  },
};

async function serve(
  join: readonly string[],
  nodeCount: number,
  storage?: { dataDir: string; acks: "durable" },
): Promise<string> {
  const node = await startNode({
    functions,
    listen: { port: 0 },
    join,
    logger: "silent",
    ...storage,
  });
  if (nodeCount > 1 && join.length === nodeCount - 1) await settled(node, nodeCount);
  return node.address;
}

function steppingCaller(client: Client<Functions>): Caller {
  const idle: (() => Promise<void>)[] = [];
  let keyCount = 0;
  return {
    weight: stepCount,
    async call() {
      const runTask = idle.pop() ?? taskRunner(client, keyOf(keyCount++));
      await runTask();
      idle.push(runTask);
    },
    close: () => client.close(),
  };
}

/** What it returns starts a task on this key, and resolves when that has ended. */
function taskRunner(client: Client<Functions>, key: string): () => Promise<void> {
  const handle = client.get("worker", key);
  const states = handle.watch()[Symbol.asyncIterator]();
  return async () => {
    const awaited = await handle.work();
    for (;;) {
      const next = await states.next();
      if (next.done === true || next.value.failed > 0) throw new Error(`a task of ${key} failed`);
      if (next.value.done >= awaited) return;
    }
  };
}
