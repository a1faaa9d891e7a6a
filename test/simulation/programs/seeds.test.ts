/** Generated handlers keep every promise. `npm run simulate -- --programs` runs as many seeds as you like. */
import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { isThorough } from "../../support/is-thorough.ts";
import { runPrograms } from "./run-programs.ts";

const seedCount = isThorough ? 500 : 12;

test(`generated handlers have the effects that they report: seeds 1 to ${seedCount}`, async () => {
  const failures: string[] = [];
  let endedCount = 0;
  await runPrograms({
    from: 1,
    seedCount,
    workerCount: isThorough ? availableParallelism() : 1,
    ended: ({ seed, violations: [first] }) => {
      endedCount += 1;
      if (first) failures.push(`${first.detail} (npm run simulate -- --programs --seed ${seed})`);
    },
  });
  assert.deepEqual(failures, []);
  assert.equal(endedCount, seedCount);
});

test("a handler that gives way does not pass the sleeper that has wounded it, again and again", async () => {
  for (const from of [243, 557]) {
    const found: unknown[] = [];
    await runPrograms({
      from,
      seedCount: 1,
      workerCount: 1,
      ended: (end) => found.push(end.violations),
    });
    assert.deepEqual(found, [[]]);
  }
});
