/**
 * A walk over keys gives way as often as its own work demands, whatever else waits. Work takes time by
 * moving the virtual clock, and waiting is counted in the pieces of work that others do meanwhile.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import type { NodeParts } from "../../src/node/node-parts.ts";
import { reportOf } from "../../src/node/reports/reports.ts";
import { walkKeys, walkNames } from "../../src/runtime/scheduler/walk-keys.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";

const [partitionCount, keyCount, taskCount] = [32, 320, 10];

async function started() {
  const cluster = new VirtualCluster();
  const others = { pieceCount: 0, areDone: false };
  const work = (): void => {
    others.pieceCount += 1;
    cluster.time.jump(5);
  };
  const counter = () =>
    defineFunction({
      state: { n: crdt.counter() },
      handlers: { add: (ctx): void => ctx.state.n.add(1) },
    });
  const item = counter();
  const job = defineFunction({
    state: { n: crdt.counter() },
    tasks: {
      async run(task) {
        for (let at = 0; at < 900 && !others.areDone; at++) await task.step(`step ${at}`, work);
      },
    },
    handlers: { go: (ctx): void => void ctx.start("run") },
  });
  await cluster.start("a", { functions: { item, removed: counter(), job }, partitionCount });
  const node = cluster.node("a");
  for (const name of ["item", "removed"]) {
    const add = (_: unknown, at: number) => node.get<typeof item>(name, String(at)).add();
    await cluster.settled(Promise.all(Array.from({ length: keyCount }, add)));
  }
  await cluster.settled(node.reload({ item, job }));
  const { parts } = node;
  return {
    parts,
    async startTasks(): Promise<void> {
      const go = (_: unknown, at: number) => node.get<typeof job>("job", String(at)).go();
      await cluster.settled(Promise.all(Array.from({ length: taskCount }, go)));
      await cluster.until("the tasks work", () => others.pieceCount > 3 * taskCount);
    },
    async startSlowWalk(): Promise<void> {
      void (async () => {
        for (let partition = 0; partition < partitionCount; partition++)
          for await (const _ of walkNames(parts, parts.partitions.replica(partition), "item/"))
            if (!others.areDone) work();
      })();
      await cluster.until("the walk works", () => others.pieceCount > 3);
    },
    async piecesDuring(walk: () => Promise<unknown>): Promise<number> {
      const before = others.pieceCount;
      return (await cluster.settled(walk().then(() => others.pieceCount))) - before;
    },
    async [Symbol.asyncDispose]() {
      others.areDone = true;
      await cluster.end();
    },
  };
}

const walks: Record<string, (parts: NodeParts) => Promise<void>> = {
  async "the count of a removed function's keys"(parts) {
    const { status } = (await reportOf(parts, "a", "health"))!;
    assert.deepEqual(status.undefinedFunctions, [{ name: "removed", entities: keyCount }]);
  },
  async "the look for changed kinds"(parts) {
    assert.deepEqual(await reportOf(parts, "a", "changedKinds"), []);
  },
  async "a walk through the keys in order"(parts) {
    let count = 0;
    for (let partition = 0; partition < partitionCount; partition++)
      for await (const _ of walkKeys(parts, { functionName: "item", partition })) count += 1;
    assert.equal(count, keyCount);
  },
};

for (const [what, walk] of Object.entries(walks)) {
  test(`${what} does not starve beside busy tasks`, async () => {
    await using stage = await started();
    await stage.startTasks();
    const count = await stage.piecesDuring(() => walk(stage.parts));
    assert.ok(count <= 2 * taskCount, `tasks took ${count} steps meanwhile`);
  });

  test(`${what} does not starve beside a slow walk`, async () => {
    await using stage = await started();
    await stage.startSlowWalk();
    const count = await stage.piecesDuring(() => walk(stage.parts));
    assert.ok(count <= 5, `the slow walk visited ${count} keys meanwhile`);
  });
}
