/**
 * `latticework state import carts.ndjson`: writes the keys of a file into a running cluster. Newer
 * changes are not overwritten, so the command is safe to repeat.
 */
import { openSync, writeSync } from "node:fs";
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { beginGeneration } from "./begin-generation.ts";
import { Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { keysOf } from "./copy-out.ts";
import { Causes, Refusals } from "./refusals.ts";
import type { Answer } from "./write-lines.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { options, words } = invocation;
  const [path = "-"] = words;
  const isDryRun = options["dryRun"] === true;
  const cluster = await Cluster.reach(invocation);
  const query = new URLSearchParams(isDryRun ? { "dry-run": "" } : {});
  if (options["timers"] === false) query.set("no-timers", "");
  if (options["replace"] !== undefined)
    query.set("replace-before", await replaceBefore(invocation, cluster, terminal));
  const versions = (options["fromVersion"] ?? []) as readonly string[];
  if (versions.length > 0) cluster.require(11, "--from-version");
  for (const version of versions) query.append("from-version", version);
  const refusals = new Refusals();
  const warnings = new Causes();
  const reject = rejectsTo(options["rejects"]);
  if (!isDryRun && (await cluster.isEmpty())) await beginGeneration(cluster);
  const { written, same } = await copyIn({
    path,
    terminal,
    cluster,
    page: `import?${query.toString()}`,
    warned: ({ number }, message) => warnings.add(number, { message }),
    refused: (line, problem) => {
      refusals.add(line, problem);
      reject(line.text);
      if (problem === undefined || options["strict"] !== true) return;
      throw new UsageError(`line ${line.number}: ${problem.message}`);
    },
  });
  const { laterCount, failedCount, causes } = refusals;
  terminal.result(
    {
      written,
      same,
      later: laterCount,
      failed: failedCount,
      problems: causes,
      dryRun: isDryRun,
      ...(warnings.count > 0 && { warnings: warnings.all }),
    },
    () =>
      `${keysOf(written)} ${isDryRun ? "would be " : ""}written, ${same.toLocaleString("en-US")} already up to date`,
  );
  warnings.tell(terminal, terminal.paint("yellow", "●"));
  refusals.tell(terminal, "--replace");
  const nodes = givenNode(invocation);
  if (isDryRun && failedCount === 0) terminal.next(["state", "import", path, ...nodes]);
  else terminal.next(["status", ...nodes]);
  return failedCount === 0 ? exitCodes.ok : exitCodes.failed;
};

/**
 * Returns the cutoff time for `--replace`: the import overwrites only changes made before it. A
 * resumed import can pass the same time, so that later changes are still kept.
 */
async function replaceBefore(
  { options }: Invocation,
  cluster: Cluster,
  terminal: Terminal,
): Promise<string> {
  if (typeof options["replace"] === "string") return options["replace"];
  const { time } = await cluster.next().send<Answer>("import?dry-run", "");
  terminal.comment(
    `If this is interrupted, resume with --replace ${time} to keep changes made from now on.`,
  );
  return time;
}

/** Returns a function that saves a rejected line to the `--rejects` file, if one was given. */
function rejectsTo(path: unknown): (text: string) => void {
  if (typeof path !== "string") return () => undefined;
  try {
    const file = openSync(path, "w");
    return (text) => void writeSync(file, `${text}\n`);
  } catch (error) {
    throw new UsageError(`${path} cannot be written: ${(error as Error).message}`);
  }
}
