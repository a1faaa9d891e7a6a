import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { runSeeds } from "./run-seeds.ts";
import { Totals } from "./totals.ts";
import { isThorough } from "../support/is-thorough.ts";
import { runProgram } from "../support/run-program.ts";

/** `npm run simulate` runs as many as you like. */
const seedCount = isThorough ? 320 : 1;
/** Of one test, so that a long run is seen to go on. Each starts a process, which is slow at first. */
const batchSize = Math.min(seedCount, 80);
/** Of the runs in which enough happens for them to count. */
const countingShareMin = 0.95;
const totals = new Totals();
/** Hash of the transcript of each seed, as the process of the seeds told it. */
const hashes = new Map<number, string>();

for (let first = 1; first <= seedCount; first += batchSize) {
  const last = first + batchSize - 1;
  test(`simulated clusters keep every invariant: seeds ${first} to ${last}`, async () => {
    let next = first;
    await runSeeds({
      workerCount: isThorough ? availableParallelism() : 1,
      seedCount: batchSize,
      next: () => (next <= last ? next++ : undefined),
      ended: (outcome) => {
        totals.add(outcome);
        hashes.set(outcome.seed, outcome.report.hash);
        return false;
      },
    });
    const failures = totals.failed.splice(0).map(({ seed, violations, problem }) => {
      const [violation] = violations;
      const what =
        violation === undefined ? (problem ?? "") : `${violation.invariant} ${violation.detail}`;
      return `seed ${seed}: ${what} (npm run simulate -- --seed ${seed} --transcript)`;
    });
    assert.deepEqual(failures, []);
  });
}

test("nearly all seeds count, and many of them leave nothing unexercised", () => {
  assert.equal(totals.seedCount, seedCount);
  assert.ok(totals.countingCount >= seedCount * countingShareMin, String(totals.countingCount));
  assert.deepEqual(totals.notExercised(), []);
});

test("a seed is replayed message by message in another process", async () => {
  const [script = ""] = await bundle(["test/simulation/run.ts"]);
  const options = { cwd: repositoryRoot };
  const { code, output } = await runProgram(process.execPath, [script, "--seed", "1"], options);
  assert.equal(code, 0, output);
  assert.equal(/transcript ([0-9a-f]{16})/.exec(output)?.[1], hashes.get(1));
  assert.equal(new Set(hashes.values()).size, seedCount);
});
