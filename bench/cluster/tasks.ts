/** Tasks as subjects. They have functions of their own, because earlier versions cannot load these. */
import { connect, type Client } from "../../src/entry/client.ts";
import { crdt, defineFunction, internal, type TaskEnd } from "../../src/entry/main.ts";
import { startNode } from "../../src/entry/node.ts";
import { keyOf, stepCount } from "../lib/load.ts";
import { ownFolder } from "../lib/own-folder.ts";
import type { Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const dayMs = 86_400_000;

const worker = defineFunction({
  state: { done: crdt.counter(), failed: crdt.counter() },
  tasks: {
    async steps(task) {
      for (let step = 0; step < stepCount; step++) await task.step(`step ${step}`, () => step);
    },
    nap: (task) => task.sleep("nap", dayMs),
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
  },
});
const functions = { worker };
type Functions = typeof functions;

/** A call is a whole task, on a key that has no other. */
export const stepping: Subject = {
  serve: (earlier) => serve(earlier, 3),
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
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
  },
};

export const steppingOnDisk: Subject = {
  ...stepping,
  serve: (earlier) => serve(earlier, 1, { dataDir: ownFolder(), acks: "durable" }),
};

/** A call leaves a task that sleeps for a day. */
export const sleeping: Subject = {
  serve: (earlier) => serve(earlier, 1),
  async connect(nodes) {
    const client = await connect<Functions>({ nodes });
    return { call: (key) => client.get("worker", key).nap(), close: () => client.close() };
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
