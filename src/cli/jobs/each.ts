/** `latticework each cart recount`: runs a handler once on every key. */
import { LatticeError } from "latticework";
import type { Job } from "../../model/job.ts";
import { counted } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { Cluster } from "../state/cluster.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { inputOf, jsonOf } from "../values.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { jobFlagsOf } from "./job-flags.ts";
import { JobRun, listKeys, noteStage, planOf } from "./job-run.ts";
import { examplesText, isComplete, troubleLines } from "./report-text.ts";

function jobOf(invocation: Invocation) {
  const [functionName = "", handler = "", input] = invocation.words;
  const { resume } = invocation.options;
  if (resume === "") throw new UsageError("--resume needs the id that the job has printed");
  const { rate, ...flags } = jobFlagsOf(invocation);
  if (resume !== undefined && flags.isDryRun)
    throw new UsageError("--dry-run counts all keys, so it cannot be combined with --resume");
  if (resume !== undefined && invocation.options["force"] === true)
    throw new UsageError("--force begins a new job, so it cannot be combined with --resume");
  const job: Job = {
    action: "call",
    functionName,
    handler,
    ...flags,
    ...(input !== undefined && { input: JSON.stringify(jsonOf(inputOf(input))) }),
    ...(typeof resume === "string" && { id: resume }),
  };
  return { job, rate, handler };
}

export const run: RunVerb = async (invocation, terminal) => {
  const { job, rate, handler } = jobOf(invocation);
  const { functionName } = job;
  const { resume, force } = invocation.options;
  const cluster = await Cluster.reach(invocation);
  const plan = await planOf(cluster, job);
  const way = `repeat the command within 24 hours of its start, with --resume ${plan.id}`;
  if (!job.isDryRun && !(await hasListed(listKeys(cluster, job, plan), terminal)))
    return exitCodes.failed;
  if (resume === undefined)
    await noteStage(cluster, job, plan, force === true ? "begin?force" : "begin");
  // The id comes before any handler runs, because this process may be killed.
  if (!job.isDryRun) terminal.result({ id: plan.id }, () => `If this is interrupted, ${way}`);
  const report = await new JobRun({ cluster, terminal, job, plan, rate }).finish();
  const keys = `${counted(report.keys - report.failed, "key")} of ${functionName}`;
  const outcome = job.isDryRun
    ? `would run on ${keys}${examplesText(report)}`
    : `has run on ${keys}${resume === undefined ? "" : `, ${report.changed} of them now`}`;
  terminal.result({ function: functionName, ...report }, () =>
    [`${handler} ${outcome}`, ...troubleLines(report)].join("\n"),
  );
  if (isComplete(report)) await noteStage(cluster, job, plan, "finish");
  if (isComplete(report)) return exitCodes.ok;
  if (!job.isDryRun) terminal.comment(`To run it on the remaining keys only, ${way}`);
  return exitCodes.failed;
};

/** Awaits the listing of the keys, and says what has gone wrong with it. */
async function hasListed(listing: Promise<unknown>, terminal: Terminal): Promise<boolean> {
  try {
    await listing;
    return true;
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    terminal.comment(`Nothing has run, because not all keys could be listed: ${error.message}`);
    return false;
  }
}
