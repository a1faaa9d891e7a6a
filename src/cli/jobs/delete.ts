/** `latticework state delete`: deletes one key, or the keys with a prefix. */
import { LatticeError } from "latticework";
import { quote } from "../../definition/checks/known-names.ts";
import type { Job } from "../../model/job.ts";
import { exitCodes } from "../exit-codes.ts";
import { Cluster } from "../state/cluster.ts";
import { targetOf } from "../target.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { run as deleteRemovedFunction } from "./delete-function.ts";
import { jobFlagsOf } from "./job-flags.ts";
import { isDefined, JobRun, planOf, type JobReport } from "./job-run.ts";
import { changedText, examplesText, isComplete, troubleLines } from "./report-text.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [target = ""] = invocation.words;
  const { rate, prefix, isDryRun } = jobFlagsOf(invocation);
  const job = deletionOf(target, prefix);
  if (job === undefined) return deleteRemovedFunction(invocation, terminal);
  const { functionName } = job;
  const cluster = await Cluster.reach(invocation);
  const plan = await planOf(cluster, job);
  const perform = async (dryRun: boolean): Promise<JobReport> => {
    const options = { cluster, terminal, plan, rate, job: { ...job, isDryRun: dryRun } };
    const report = await new JobRun(options).finish();
    if (isDefined(plan) || report.keys > 0 || !isComplete(report)) return report;
    throw new LatticeError("not_found", `no function ${quote(functionName)}, and no such keys`);
  };
  const named = (report: JobReport): string =>
    changedText(report, functionName) + examplesText(report);
  if (!isDryRun && invocation.options["yes"] !== true) {
    const found = await perform(true);
    if (!isComplete(found))
      throw new LatticeError("unavailable", `nothing was deleted; ${troubleLines(found).join()}`);
    const question = `This deletes ${named(found)} for good.`;
    if (!(await terminal.confirm(question)))
      throw new UsageError(`${question} To confirm, add --yes`);
  }
  const report = await perform(isDryRun);
  terminal.result(
    { function: functionName, deleted: isDryRun ? 0 : report.changed, ...report },
    () =>
      [`${named(report)} ${isDryRun ? "would be " : ""}deleted`, ...troubleLines(report)].join(
        "\n",
      ),
  );
  return isComplete(report) ? exitCodes.ok : exitCodes.failed;
};

/** The job for a key or a prefix, or `undefined` if the target is a whole function. */
function deletionOf(target: string, prefix: string): Job | undefined {
  const job = { action: "delete", functionName: target, prefix, isDryRun: true } as const;
  if (!target.includes("/")) return prefix === "" ? undefined : job;
  if (prefix !== "") throw new UsageError("give either function/key, or a function and --prefix");
  const { functionName, key } = targetOf(target);
  return { ...job, functionName, prefix: key, isOneKey: true };
}
