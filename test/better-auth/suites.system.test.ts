import assert from "node:assert/strict";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { runNode } from "../support/run-command.ts";

test("Better Auth's suites for adapters pass on three nodes", async (t) => {
  const vitest = ["node_modules/vitest/vitest.mjs", "run", "test/better-auth/suites.spec.ts"];
  const flags = ["--silent", "--reporter=json", `--testTimeout=${patienceMs}`];
  const printed = await runNode([...vitest, ...flags], { cwd: repositoryRoot });
  const report = JSON.parse(printed.slice(printed.indexOf('{"num'))) as Record<string, number>;
  t.diagnostic(`${report["numPassedTests"]} tests have passed`);
  assert.ok(report["numPassedTests"]! > 300);
  assert.deepEqual([report["numFailedTests"], report["numPendingTests"]], [0, 0]);
});
