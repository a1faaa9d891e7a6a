/** A cluster that is filled from another does no background work until it is resumed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { ofNodes } from "../../../src/runtime/clients/access.ts";
import { openBank, prod } from "../bucket/bank.ts";

const ids = ["a", "b", "c"];

for (const [kept, options, bucket] of [
  ["data folders", { hasDisks: true }, undefined],
  ["a bucket", {}, prod],
] as const)
  test(`a pause, and then its end, outlast a restart from ${kept}`, async () => {
    let billCount = 0;
    const plan = defineFunction({
      state: { count: crdt.counter() },
      handlers: { bill: () => void (billCount += 1) },
    });
    const bank = await openBank(options, { plan });
    const { time, node } = bank;
    const restart = async (): Promise<void> => {
      await time.sleep(30_000);
      await bank.stop(ids);
      await bank.start(ids, { bucket });
      await time.sleep(30_000);
    };
    const pausedCount = () => ids.filter((id) => node(id).status().heldAt !== undefined).length;
    await bank.start(ids, { bucket });
    await time.sleep(15_000);
    assert.equal(await time.settled(node("b").backups.pause(Infinity)), true);
    assert.equal(pausedCount(), 3);
    const timers = [{ id: "t", handler: "bill", at: 1 }];
    await time.settled(node("c").writeState({ function: "plan", key: "ann", state: {}, timers }));
    assert.equal(await time.settled(node("a").backups.pause(Infinity)), true);
    await restart();
    const { healthy, troubles } = await time.settled(overviewOf(node("a"), ofNodes));
    assert.deepEqual([billCount, pausedCount(), healthy], [0, 3, false]);
    assert.deepEqual(
      troubles.map(({ command }) => command),
      [["resume"]],
    );
    await time.settled(node("c").bucket.resume());
    assert.equal(pausedCount(), 0);
    await restart();
    assert.deepEqual([billCount, pausedCount()], [1, 0]);
    bank.assertNoDefects();
  });

test("a cluster that is in use is not paused, whichever node has its key", async () => {
  const bank = await openBank({ replicas: 1 });
  const { time, node } = bank;
  await bank.start(ids);
  await time.settled(bank.get("ann").deposit(1));
  for (const id of ids) {
    assert.equal(await time.settled(node(id).backups.pause(Infinity)), false);
    assert.equal(node(id).status().heldAt, undefined);
  }
});
