/**
 * `latticework state import carts.ndjson`: writes the keys of a file into a running cluster. Newer
 * changes are not overwritten, so the command is safe to repeat.
 */
import type { FieldTypes } from "../../views/field-types.ts";
import { heldWork } from "../../views/bucket-views.ts";
import { printable } from "../../views/wording.ts";
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { beginGeneration, pauseCluster } from "./begin-generation.ts";
import { Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { importFlagsOf, wordsOf, type ImportFlags } from "./import-flags.ts";
import { ImportReport } from "./import-report.ts";
import { prune } from "./prune.ts";
import { openRows, type RowsFile } from "./tabular/rows-file.ts";
import type { Answer } from "./write-lines.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const given = importFlagsOf(invocation);
  const { path, dryRun = false } = given;
  const nodes = givenNode(invocation);
  const cluster = await Cluster.reach(invocation);
  const versions = await versionsOf(given, cluster);
  const rows = await rowsOf(given, cluster, terminal);
  const flags = await withReplaceTime(given, cluster, terminal);
  const page = pageOf(flags, versions);
  const report = new ImportReport(flags, rows?.header?.text);
  await pauseIfAsked(flags, cluster, terminal);
  if (flags.prune === true) report.pruned = await prune(flags, cluster, terminal);
  if (!dryRun && (await cluster.isEmpty())) await beginGeneration(cluster);
  const { admits, refused, warned } = report;
  const copying = {
    path,
    flags,
    terminal,
    cluster,
    page,
    batches: rows?.batches,
    admits,
    refused,
    warned,
  };
  const retriesTaken = flags.strict !== true;
  const counts = await unlessInterrupted(copyIn({ ...copying, retriesTaken }), () => {
    if (dryRun || report.sentCount === 0) return;
    report.tellLines(terminal);
    terminal.comment(
      "The import was interrupted: some keys may be missing, and one with large tables may refuse " +
        `calls. To finish it: ${pasteable([...wordsOf(flags), ...nodes])}`,
    );
  });
  report.tell(counts, terminal);
  if (rows !== undefined) explainRows(rows, report.laterCount, terminal);
  const real = wordsOf(confirmed(given, rows));
  terminal.next([...(dryRun && !report.hasFailures ? real : ["status"]), ...nodes]);
  return report.hasFailures ? exitCodes.failed : exitCodes.ok;
};

/** Pauses the cluster for `--no-timers`. @throws UsageError if it is in use */
async function pauseIfAsked(
  { timers, dryRun = false }: ImportFlags,
  cluster: Cluster,
  terminal: Terminal,
): Promise<void> {
  if (timers !== false) return;
  if (!(await pauseCluster(cluster, dryRun ? { "dry-run": "" } : {})))
    throw new UsageError(
      "--no-timers pauses the whole cluster, so it needs one that is empty or paused, and this one has keys: " +
        "import without the flag, and the keys get the timers and expiry times of their lines",
    );
  if (!dryRun)
    terminal.comment(`The cluster is paused: its ${heldWork} wait for latticework resume.`);
}

/** Adds `--yes` if the import would ask for it, since its dry run has shown the warning. */
function confirmed(flags: ImportFlags, rows: RowsFile | undefined): ImportFlags {
  const asks = flags.replace !== undefined && rows !== undefined && rows.missingFields.length > 0;
  return asks ? { ...flags, yes: true } : flags;
}

/** Says what follows from the things that rows cannot express. */
function explainRows({ defaultedColumns }: RowsFile, laterCount: number, terminal: Terminal): void {
  if (laterCount > 0)
    terminal.comment("Rows have no time, so every key that exists counts as newer.");
  if (defaultedColumns.size === 0) return;
  const names = printable([...defaultedColumns].join(", "));
  terminal.comment(
    `In these columns, a missing value stands for the initial value, not for null: ${names}. To import null, add --nullable NAME.`,
  );
}

/** Has a node check the stated versions, and fix them, so that a deploy cannot change their meaning. */
async function versionsOf(flags: ImportFlags, cluster: Cluster): Promise<readonly string[]> {
  // Rows are converted for the running code.
  const stated = [
    ...(flags.function === undefined ? [] : ["current"]),
    ...(flags.fromVersion ?? []),
  ];
  if (stated.length === 0) return stated;
  const answer = await cluster.next().send<Pinned>(pageOf({ path: flags.path }, stated), "");
  return answer.fromVersion;
}

interface Pinned {
  readonly fromVersion: readonly string[];
}

/** Opens the file as the rows of a table, if `--function` asks for that. */
async function rowsOf(
  flags: ImportFlags,
  cluster: Cluster,
  terminal: Terminal,
): Promise<RowsFile | undefined> {
  const { function: name, path, fromVersion } = flags;
  if (name === undefined) return undefined;
  const page = `fields/${encodeURIComponent(name)}`;
  const types = await cluster.next().get<FieldTypes>(page);
  const rows = await openRows(path, types, { ...flags, function: name });
  if (rows.header !== undefined && rows.header.line > 1)
    terminal.comment(`The header is line ${rows.header.line}; what is above it is skipped.`);
  if (types.migrates && fromVersion === undefined)
    terminal.comment(
      "The rows count as the running version. If they have an older layout, import them with --from-version, and --replace for keys that exist.",
    );
  if (flags.replace !== undefined) await confirmEmptying(rows.missingFields, flags, terminal);
  return rows;
}

async function confirmEmptying(
  fields: readonly string[],
  { dryRun, yes }: ImportFlags,
  terminal: Terminal,
): Promise<void> {
  if (fields.length === 0) return;
  const warning = `In keys that exist, --replace empties the fields that have no column: ${fields.join(", ")}.`;
  if (dryRun === true || yes === true) terminal.comment(warning);
  else if (!(await terminal.confirm(warning)))
    throw new UsageError(`${warning} To confirm, add --yes`);
}

/**
 * Fixes the cutoff time of `--replace`: the import overwrites only changes made before it. A
 * resumed import can pass the same time, so that later changes are still kept.
 */
async function withReplaceTime(
  flags: ImportFlags,
  cluster: Cluster,
  terminal: Terminal,
): Promise<ImportFlags> {
  const { replace } = flags;
  if (replace === undefined) return flags;
  if (replace !== true && replace !== "now")
    return { ...flags, replace: new Date(timeOfFlag("--replace", replace)).toISOString() };
  const { time } = await cluster.next().send<Answer>("import?dry-run", "");
  if (flags.dryRun !== true)
    terminal.comment(
      `If this is interrupted, resume with --replace ${time} to keep changes made from now on.`,
    );
  return { ...flags, replace: time };
}

function pageOf(flags: ImportFlags, versions: readonly string[]): string {
  const { dryRun, replace } = flags;
  // Rows say nothing of timers.
  const query = new URLSearchParams(flags.function === undefined ? "" : "keep-timers");
  if (dryRun === true) query.set("dry-run", "");
  if (flags.prune === true) query.set("unedited", "");
  if (typeof replace === "string") query.set("replace-before", replace);
  for (const version of versions) query.append("from-version", version);
  return `import?${query.toString()}`;
}

/** Awaits `work`, and calls `tell` if it fails, or before a signal ends the process. */
async function unlessInterrupted<T>(work: Promise<T>, tell: () => void): Promise<T> {
  const stop = (signal: NodeJS.Signals): void => {
    tell();
    process.kill(process.pid, signal);
  };
  process.once("SIGINT", stop).once("SIGTERM", stop);
  try {
    return await work;
  } catch (error) {
    tell();
    throw error;
  } finally {
    process.off("SIGINT", stop).off("SIGTERM", stop);
  }
}
