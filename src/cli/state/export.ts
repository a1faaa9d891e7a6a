/**
 * `latticework state export carts.ndjson`: writes all keys as JSON lines while the cluster keeps
 * serving. An interrupted export to a file can be resumed.
 */
import type { FunctionSummary, KeyPlace } from "latticework/node";
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { ExitCode } from "../exit-codes.ts";
import { reportFailure } from "../failure.ts";
import { givenNode } from "../given-node.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { Cluster } from "./cluster.ts";
import { copyOut, keysOf, writeToStandardOutput } from "./copy-out.ts";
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
  const unfinished = new UnfinishedKeys();
  const wanted = { form: "values", functions, partition: 0, after: "", unfinished } as const;
  if (path !== "-") return exportToFile(path, cluster, { invocation, terminal, wanted });
  if (options["resume"] === true)
    throw new UsageError("--resume needs a file name: it cannot resume on standard output");
  const write = (lines: Buffer): Promise<void> => writeToStandardOutput(edited(lines, invocation));
  const keys = await copyOut({ cluster, terminal, wanted, write });
  terminal.comment(`${terminal.paint("green", "●")} ${keysOf(keys)}`);
  terminal.comment(lacking);
  return tellLeftOut(unfinished.leftOut, terminal);
};

const lacking =
  "An export has each key at another moment, and no sends, events or tasks; state backup saves one consistent state.";

interface Task {
  readonly invocation: Invocation;
  readonly terminal: Terminal;
  readonly wanted: Wanted & { readonly unfinished: UnfinishedKeys };
}

async function exportToFile(
  path: string,
  cluster: Cluster,
  { invocation, terminal, wanted }: Task,
): Promise<ExitCode> {
  const isResumed = invocation.options["resume"] === true;
  const { file, lastLine } = isResumed
    ? await PartFile.resume(path)
    : { file: await PartFile.create(path), lastLine: "" };
  const from = lastLine === "" ? {} : await placeBehind(lastLine, cluster);
  let isStopped = false;
  process.once("SIGINT", () => {
    isStopped = true;
  });
  const write = async (lines: Buffer): Promise<void> => {
    if (isStopped) throw new UsageError("stopped");
    await file.append(edited(lines, invocation));
  };
  try {
    const keys = await copyOut({ cluster, terminal, wanted: { ...wanted, ...from }, write });
    await file.finish();
    const { size } = file;
    const { leftOut } = wanted.unfinished;
    const isWhole = wanted.functions.length === 0 && leftOut.unfinished === undefined;
    await markExport(path, isWhole, terminal);
    const done = isResumed ? "added to" : "in";
    terminal.result(
      { file: path, keys, bytes: size, ...leftOut },
      () => `${keysOf(keys)} ${done} ${path}`,
    );
    terminal.comment(lacking);
    const code = tellLeftOut(leftOut, terminal);
    terminal.next(["state", "import", path, "--dry-run", ...givenNode(invocation)]);
    return code;
  } catch (error) {
    await file.close();
    const code = reportFailure(error, terminal);
    const words = [
      "state",
      "export",
      path,
      ...wanted.functions.flatMap((name) => ["--functions", name]),
      ...(invocation.options["versions"] === false ? ["--no-versions"] : []),
    ];
    terminal.comment(`The partial export is in ${path}.part.`);
    terminal.next([...words, "--resume", ...givenNode(invocation)]);
    return code;
  }
}

/** Applies `--no-versions`. */
function edited(lines: Buffer, { options }: Invocation): Buffer {
  if (options["versions"] !== false) return lines;
  const versioned = /^(\{"function":"[^"]*","key":"(?:[^"\\]|\\.)*"),"version":\d+/gm;
  return Buffer.from(lines.toString("latin1").replace(versioned, "$1"), "latin1");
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
