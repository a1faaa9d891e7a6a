/** `latticework migrate cart`: stores the migration of every key, and says if old fields can go. */
import type { NodeCode } from "../../model/job.ts";
import { sum } from "../../views/sum.ts";
import { counted } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { Cluster } from "../state/cluster.ts";
import type { RunVerb } from "../verb.ts";
import { jobFlagsOf } from "./job-flags.ts";
import { JobRun, planOf, type JobReport } from "./job-run.ts";
import { changedText, isComplete, troubleLines } from "./report-text.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = ""] = invocation.words;
  const { rate, ...flags } = jobFlagsOf(invocation);
  const job = { action: "migrate", functionName, ...flags } as const;
  const cluster = await Cluster.reach(invocation);
  const plan = await planOf(cluster, job);
  const report = await new JobRun({ cluster, terminal, job, plan, rate }).finish();
  // Older code may have started meanwhile, and written keys that the job had passed.
  const later = report.missing.length === 0 ? (await planOf(cluster, job)).nodes : [];
  const nodes = [...plan.nodes, ...later];
  const version = Math.max(...nodes.map((each) => each.version ?? 0));
  const ofNodes = nodeObstacles(nodes, version);
  const obstacles = [...ofNodes, ...keyObstacles(report, nodes, version)];
  const isDone =
    job.isDryRun && canMigrate(nodes, version) ? ofNodes.length === 0 : obstacles.length === 0;
  if (job.prefix !== "") obstacles.push("keys without the prefix were not looked at");
  const isFinished = obstacles.length === 0;
  terminal.result({ function: functionName, version, ...report, isFinished, obstacles }, () =>
    [
      `${changedText(report, functionName)} ${job.isDryRun ? "would be " : ""}migrated`,
      ...Object.entries(report.versions).map(
        ([at, count]) => `  version ${at}: ${counted(count, "key")}`,
      ),
      ...(report.expired > 0 ? [`  of these, expired but still kept: ${report.expired}`] : []),
      ...troubleLines(report),
      isFinished
        ? `All keys are up to date. Fields that version ${version} no longer uses can go, unless you may still roll back or restore older data.`
        : "Keep the old fields:",
      ...obstacles.map((obstacle) => `  ${obstacle}`),
    ].join("\n"),
  );
  if (!isComplete(report)) return exitCodes.failed;
  return isDone ? exitCodes.ok : exitCodes.unhealthy;
};

/** Names the nodes that may have written old fields since the job began, or may yet do so. */
function nodeObstacles(nodes: readonly NodeCode[], newest: number): string[] {
  return [...new Set(nodes.map(({ node }) => node))].flatMap((id) => {
    const own = nodes.filter(({ node }) => node === id);
    const oldest = Math.min(...own.flatMap(({ version }) => version ?? []));
    const [before, after] = own.map(({ rollbackCount }) => rollbackCount);
    const wentBack = before !== undefined && after !== undefined && after > before;
    if (oldest === newest) return wentBack ? `${id} was rolled back meanwhile: run this again` : [];
    if (oldest < newest) return `${id} ran older code: update it to version ${newest}`;
    return `${id} does not answer, and may run older code: start it, or use latticework forget`;
  });
}

function keyObstacles(report: JobReport, nodes: readonly NodeCode[], newest: number): string[] {
  if (report.missing.length > 0) return ["the keys of unfinished partitions are not counted"];
  const count = sum(Object.entries(report.versions), ([at, keys]) =>
    Number(at) < newest ? keys : 0,
  );
  if (count === 0) return [];
  return [
    `${counted(count, "key")} below version ${newest}${canMigrate(nodes, newest) ? "" : ", which has no migrate: if they need one, deploy it with their fields"}`,
  ];
}

function canMigrate(nodes: readonly NodeCode[], newest: number): boolean {
  return nodes.some(({ version, migrates }) => version === newest && migrates === true);
}
