import assert from "node:assert/strict";
import { mkdtempSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { runNode } from "../support/run-command.ts";

test("Better Auth's suites for adapters pass on three nodes", async (t) => {
  const vitest = ["node_modules/vitest/vitest.mjs", "run", "test/better-auth/suites.spec.ts"];
  const flags = ["--silent", "--reporter=json", `--testTimeout=${patienceMs}`];
  const file = path.join(mkdtempSync(path.join(tmpdir(), "latticework-suites-")), "report.json");
  await runNode([...vitest, ...flags, `--outputFile=${file}`], { cwd: repositoryRoot });
  const report = JSON.parse(readFileSync(file, "utf8")) as Record<string, number>;
  t.diagnostic(`${report["numPassedTests"]} tests have passed`);
  assert.ok(report["numPassedTests"]! > 300);
  assert.deepEqual([report["numFailedTests"], report["numPendingTests"]], [0, 0]);
});
