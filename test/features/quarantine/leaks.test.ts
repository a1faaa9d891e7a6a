/** A task that allocates while memory runs low is held back only if its node then dies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { Stage } from "./stage.ts";

/** The memory of node a grows from 70 % to 90 %, while a task allocates the given share of it. */
async function fill(taskShare: number) {
  let proceed = (): void => undefined;
  const signal = () => new Promise<void>((resolve) => (proceed = resolve));
  const ledger = defineFunction({
    state: { total: crdt.counter() },
    tasks: {
      async load(task) {
        await task.step("pages", async () => {
          await signal();
          stage.allocate("a", taskShare);
          await signal();
        });
      },
    },
    handlers: { add: (ctx): void => void ctx.start("load") },
  });
  const stage: Stage = await Stage.form(["a", "b", "c"], { functions: { ledger } });
  const { cluster } = stage;
  await cluster.settled(stage.get("b", cluster.keyLedBy("a")).add());
  await stage.useMemory("a", 0.6);
  assert.equal(stage.isMeasuring("a"), false);
  await stage.useMemory("a", 0.7);
  proceed();
  await stage.useMemory("a", 0.9);
  return { stage, cluster, ledger, finishTask: proceed };
}

async function countAfterCrash(stage: Stage): Promise<number> {
  await stage.cluster.sleep(1_000);
  stage.cluster.crash("a");
  await stage.cluster.sleep(10_000);
  return stage.countOn("b");
}

test("a suspect is quarantined only when its node dies, and stays so after the restart", async () => {
  const { stage, cluster, ledger } = await fill(0.2);
  assert.equal(stage.countOn("b"), 0);
  assert.equal(await countAfterCrash(stage), 1);
  await cluster.start("a", { functions: { ledger } });
  await cluster.sleep(10_000);
  assert.equal(stage.countOn("b"), 1);
  await cluster.end();
});

test("a task is not blamed for memory that something else fills", async () => {
  const { stage, cluster } = await fill(0.05);
  assert.equal(await countAfterCrash(stage), 0);
  await cluster.end();
});

for (const relief of ["the task ends", "memory recovers", "memory stops growing"]) {
  test(`the suspicion is dropped when ${relief}`, async () => {
    const { stage, cluster, finishTask } = await fill(0.2);
    if (relief === "the task ends") finishTask();
    else {
      await (relief === "memory recovers" ? stage.useMemory("a", 0.5) : cluster.sleep(301_000));
      assert.equal(stage.isMeasuring("a"), false);
    }
    assert.equal(await countAfterCrash(stage), 0);
    await cluster.end();
  });
}
