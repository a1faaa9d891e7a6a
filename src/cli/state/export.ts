/**
 * `latticework state export carts.ndjson`: writes all keys as JSON lines, as they were at one instant,
 * while the cluster keeps serving. An interrupted export to a file can be resumed.
 */
import type { FunctionSummary, KeyPlace } from "latticework/node";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import { exitCodes, type ExitCode } from "../exit-codes.ts";
import { reportFailure } from "../failure.ts";
import { givenNode } from "../given-node.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { Cluster } from "./cluster.ts";
import { keysOf, writeToStandardOutput } from "./copy-out.ts";
import { againIfLost, CutLost } from "./cut.ts";
import { EarlierRuns, type Runs } from "./earlier-runs.ts";
import { Instant } from "./instant.ts";
import { Omissions, tellOmitted } from "./omissions.ts";
import { PartFile } from "./part-file.ts";
import { nameIn, type Wanted } from "./read-cluster.ts";
import { tellLeftOut, UnfinishedKeys } from "./unfinished-keys.ts";
import { markExport } from "./whole-export.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { options, words } = invocation;
  const [path = "-"] = words;
  const cluster = await Cluster.reach(invocation);
  const functions = functionsOf(invocation);
  await warnOfUnknown(functions, cluster, terminal);
  if (path !== "-")
    return againIfLost(terminal, (isLast) =>
      exportToFile(path, { cluster, invocation, terminal }, !isLast),
    );
  if (options["resume"] === true)
    throw new UsageError("--resume needs a file name: it cannot resume on standard output");
  const wanted = wantedOf(functions);
  const write = (lines: Buffer): Promise<void> => writeToStandardOutput(lines);
  const instant = new Instant({});
  const keys = await instant.copyOut({ cluster, terminal, wanted, write });
  terminal.comment(`${terminal.paint("green", "●")} ${keysOf(keys)}${asOf(instant)}`);
  return tellLacking(wanted, instant, terminal);
};

const notWhole =
  "An earlier run of this export had --functions, missed partitions, or left no record of its options. So keys may be missing, and --prune refuses the file. For a whole export, run it again without --resume.";

interface Exporting extends Wanted {
  readonly unfinished: UnfinishedKeys;
  readonly omissions: Omissions;
}

function wantedOf(functions: readonly string[], earlier?: Runs): Exporting {
  const [unfinished, omissions] = [new UnfinishedKeys(earlier), new Omissions(earlier)];
  return { form: "values", functions, partition: 0, after: "", unfinished, omissions };
}

/** Says what the export lacks, and returns the exit code. */
function tellLacking(wanted: Exporting, instant: Instant, terminal: Terminal): ExitCode {
  tellOmitted(wanted.omissions.found, terminal);
  const code = tellLeftOut(wanted.unfinished.leftOut, terminal);
  return instant.tell(terminal) === exitCodes.ok ? code : exitCodes.failed;
}

function asOf({ shown }: Instant): string {
  return "at" in shown ? `, as of ${shown.at}` : "";
}

interface Command {
  readonly cluster: Cluster;
  readonly invocation: Invocation;
  readonly terminal: Terminal;
}

/** @throws CutLost if the export `mayBeginAgain` */
async function exportToFile(
  path: string,
  { cluster, invocation, terminal }: Command,
  mayBeginAgain: boolean,
): Promise<ExitCode> {
  const isResumed = invocation.options["resume"] === true;
  const { file, lastLine } = isResumed
    ? await PartFile.resume(path)
    : { file: await PartFile.create(path), lastLine: "" };
  const from = lastLine === "" ? {} : await placeBehind(lastLine, cluster);
  const instant = new Instant({ mayBeginAgain, isResumed: lastLine !== "" });
  const record = new EarlierRuns(path);
  const earlier = lastLine === "" ? { hasAllFunctions: true } : await record.read();
  const wanted = wantedOf(functionsOf(invocation), earlier);
  const asksForAll = wanted.functions.length === 0;
  const hasAllFunctions = asksForAll && earlier.hasAllFunctions;
  let isStopped = false;
  process.once("SIGINT", () => {
    isStopped = true;
  });
  const write = async (lines: Buffer): Promise<void> => {
    if (isStopped) throw new UsageError("stopped");
    // A later run would not know of the partitions that this one has missed.
    const mayBeWhole = hasAllFunctions && !instant.hasMissed;
    await record.save({
      hasAllFunctions: mayBeWhole,
      ...wanted.unfinished.leftOut,
      ...wanted.omissions.found,
    });
    await file.append(lines);
  };
  try {
    const keys = await instant.copyOut({
      cluster,
      terminal,
      wanted: { ...wanted, ...from },
      write,
    });
    await file.finish();
    await record.remove();
    const { size } = file;
    const { leftOut } = wanted.unfinished;
    const isWhole = hasAllFunctions && leftOut.unfinished === undefined && !instant.hasMissed;
    await markExport(path, isWhole, terminal);
    const done = isResumed ? "added to" : "in";
    terminal.result(
      { file: path, keys, bytes: size, ...instant.shown, ...leftOut, ...wanted.omissions.found },
      () => `${keysOf(keys)} ${done} ${path}${asOf(instant)}`,
    );
    if (asksForAll && !hasAllFunctions) terminal.caveat({ warning: notWhole }, notWhole);
    const code = tellLacking(wanted, instant, terminal);
    terminal.next(["state", "import", path, "--dry-run", ...givenNode(invocation)]);
    return code;
  } catch (error) {
    await file.close();
    if (error instanceof CutLost) throw error;
    const code = reportFailure(error, terminal);
    const words = [
      "state",
      "export",
      path,
      ...wanted.functions.flatMap((name) => ["--functions", name]),
    ];
    terminal.comment(`The partial export is in ${path}.part.`);
    terminal.next([...words, "--resume", ...givenNode(invocation)]);
    return code;
  }
}

/** The partition and key of an exported line, after which a resumed export continues. */
async function placeBehind(line: string, cluster: Cluster): Promise<Partial<Wanted>> {
  const after = nameIn(line);
  const [functionName = "", ...key] = after.split("/");
  const page = `where/${functionName}/${encodeURIComponent(key.join("/"))}`;
  const { partition } = await cluster.next().get<KeyPlace>(page);
  return { partition, after };
}

function functionsOf({ options }: Invocation): readonly string[] {
  return (options["functions"] ?? []) as readonly string[];
}

/** Warns about unknown function names, because a typo would otherwise silently export nothing. */
async function warnOfUnknown(
  functions: readonly string[],
  cluster: Cluster,
  terminal: Terminal,
): Promise<void> {
  if (functions.length === 0) return;
  const known = (await cluster.next().get<readonly FunctionSummary[]>("functions")).map(
    ({ name }) => name,
  );
  for (const name of functions) {
    if (known.includes(name)) continue;
    const advice = didYouMean(name, known);
    terminal.comment(
      `${terminal.paint("yellow", "●")} the nodes have no function ${quote(name)}${advice}`,
    );
  }
}
