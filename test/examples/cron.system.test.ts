/** The example of jobs that run by the calendar, and what its command prints. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { createTestCluster } from "latticework/testing";
import { functions } from "../../examples/cron/functions.ts";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { bundle } from "../../scripts/programs/bundle.ts";
import { runProgram } from "../support/run-program.ts";

test("a job runs each time once, until it is stopped", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 2, partitions: 8 });
  const job = cluster.client.get("job", "a");
  assert.equal(await job.plan("*/2 * * * *"), "2026-01-01T00:02:00.000Z");
  await cluster.advance(125_000);
  assert.deepEqual([await job.runs(), await job.next()], [1, "2026-01-01T00:04:00.000Z"]);
  await cluster.advance(120_000);
  assert.equal(await job.stop(), true);
  await cluster.advance(240_000);
  assert.deepEqual([await job.runs(), await job.next()], [2, "never"]);
  await assert.rejects(job.plan("every day"), { code: "invalid_argument" });
  const lines = await cluster.client.get("journal", "all").lines();
  assert.deepEqual(
    lines.map((line) => line.job),
    ["a", "a"],
  );
});

test("the command shows that every job ran when it was due, though a node was killed", async () => {
  const [script = ""] = await bundle(["examples/cron/main.ts"]);
  const { code, output } = await runProgram(process.execPath, [script], { cwd: repositoryRoot });
  assert.equal(code, 0, output);
  const ran = [...output.matchAll(/^2026-01-01T(\d\d:\d\d):00\.000Z (\w+)$/gm)];
  assert.deepEqual(
    ran.map(([, at = "", name = ""]) => `${at} ${name}`),
    [
      "00:10 report",
      "00:15 tidy",
      "00:20 report",
      "00:30 report",
      "00:40 report",
      "00:45 tidy",
      "00:50 report",
      "01:00 report",
    ],
    output,
  );
  assert.match(output, /node-\d, which ran the reports, is killed/);
  assert.match(output, /backup +ran 0 times, next 2026-01-01T03:05/);
});
