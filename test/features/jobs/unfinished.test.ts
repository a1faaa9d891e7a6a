/** A job that repeats an unfinished one is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { jobsFeature } from "../../../src/features/jobs/feature.ts";
import type { AdmittedJob } from "../../../src/features/jobs/job-turn.ts";
import { jobRememberedMs } from "../../../src/model/job.ts";
import { openBank } from "../bucket/bank.ts";

test("the same work waits for the unfinished job, whoever asks, until that ends or is given up", async () => {
  const bank = await openBank({ hasDisks: true });
  const { time, node } = bank;
  await bank.start(["a"]);
  const jobs = () => node().parts.feature(jobsFeature)!;
  const jobOf = (principal: string, amount = 5): AdmittedJob => ({
    action: "call",
    functionName: "account",
    prefix: "",
    handler: "deposit",
    input: Uint8Array.of(amount),
    isOneKey: false,
    isDryRun: false,
    principal,
    id: `${Math.floor(node().parts.clusterNow())}-${principal}`,
  });
  const begin = (job: AdmittedJob, isForced = false) =>
    time.settled(jobs().beginJob(job, isForced));
  const first = jobOf("ann");
  for (let attempt = 0; attempt < 2; attempt++) await begin(first);
  await begin(jobOf("bob", 6));
  bank.kill(["a"]);
  await bank.start(["a"]);
  await assert.rejects(begin(jobOf("bob")), new RegExp(`--resume ${first.id};`));
  await time.sleep(jobRememberedMs);
  await assert.rejects(begin(jobOf("bob")), /too old to be resumed/);
  const second = jobOf("bob");
  await begin(second, true);
  await assert.rejects(begin(jobOf("cy")), new RegExp(`--resume ${second.id};`));
  await time.settled(jobs().finishJob(second));
  await begin(jobOf("cy"));
});
