/** The number of awake keys is bounded, however much memory there is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { noMemory } from "../../../src/replication/keys/copy-memory.ts";
import { KeyBudget } from "../../../src/runtime/partitions/key-budget.ts";

/** Makes the budget of a node with one partition of tiny keys. `isStuck` keeps all of them awake. */
function nodeWith(awakeKeys: number, isStuck: boolean) {
  const keys = {
    memory: { ...noMemory, awakeKeys },
    searches: 0,
    pack(): number {
      keys.searches += 1;
      if (isStuck) return 0;
      keys.memory = { ...noMemory, awakeKeys: keys.memory.awakeKeys - 100 };
      return 100;
    },
  };
  const budget = new KeyBudget({
    clock: { now: () => 0 },
    heapBytesMax: 2 ** 32,
    replicas: [keys],
    watch: () => ({ isScarce: false, share: 0 }),
  } as never);
  budget.totals.touch(0);
  const second = (): void => {
    budget.retry();
    while (budget.step());
  };
  return { keys, second };
}

test("keys beyond 65,536 are packed", () => {
  const { keys, second } = nodeWith(100_000, false);
  second();
  assert.equal(keys.memory.awakeKeys, 65_500);
});

test("so many keys that have to stay awake are not searched again every second", () => {
  const { keys, second } = nodeWith(100_000, true);
  for (let count = 0; count < 5; count += 1) second();
  assert.equal(keys.searches, 1);
});
