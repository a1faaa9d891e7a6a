/**
 * `state import --prune`: deletes the keys that a whole export lacks. This comes before the import,
 * whose keys may need the unique values of the deleted ones.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { printable } from "../../views/wording.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Cluster } from "./cluster.ts";
import { copyOut, keysOf } from "./copy-out.ts";
import type { ImportFlags } from "./import-flags.ts";
import { nameIn } from "./read-cluster.ts";
import { linesOf } from "./text-lines.ts";
import { UnfinishedKeys } from "./unfinished-keys.ts";
import { checkWhole } from "./whole-export.ts";
import { LineWriter, type Answer, type LineWriterOptions } from "./write-lines.ts";

export interface Pruned {
  /** The number of keys that were deleted, or in a dry run would be. */
  readonly deleted: number;
  /** The number of keys that should have been deleted, but were not. */
  readonly notDeleted: number;
}

const batchKeys = 1_000;
const examplesMax = 3;

/** @throws UsageError if the export is not whole, or the operator does not confirm */
export async function prune(
  { path, dryRun, yes, encoding }: ImportFlags,
  cluster: Cluster,
  terminal: Terminal,
): Promise<Pruned> {
  if (encoding !== undefined)
    throw new UsageError("--prune needs an unchanged export, which is UTF-8: leave out --encoding");
  await checkWhole(path);
  const { time } = await cluster.next().send<Answer>("import?dry-run", "");
  const names = await keysLacking(path, cluster, terminal);
  if (dryRun === true || names.length === 0) return { deleted: names.length, notDeleted: 0 };
  const examples = printable(names.slice(0, examplesMax).join(", "));
  const question = `This deletes ${keysOf(names.length)} for good, such as ${examples}: all that ${path} lacks, even if they were created after it.`;
  if (yes !== true && !(await terminal.confirm(question)))
    throw new UsageError(`${question} To confirm, add --yes`);
  let notDeleted = 0;
  const refused: LineWriterOptions["refused"] = ({ number }, problem) => {
    if (++notDeleted > examplesMax) return;
    const why = problem?.message ?? "it has changed since this command began";
    terminal.comment(printable(`${names[number]!} was not deleted: ${why}`));
  };
  const writer = new LineWriter({ cluster, refused, page: `import?delete&replace-before=${time}` });
  for (let from = 0; from < names.length; from += batchKeys) {
    const batch = names.slice(from, from + batchKeys);
    await writer.write(batch.map((name, at) => ({ number: from + at, text: lineOf(name) })));
  }
  await writer.end();
  return { deleted: names.length - notDeleted, notDeleted };
}

async function keysLacking(
  path: string,
  cluster: Cluster,
  terminal: Terminal,
): Promise<EntityName[]> {
  // A set holds at most 2^24 items, so the names are spread over several.
  const sets = Array.from({ length: 64 }, () => new Set<EntityName>());
  const setOf = (name: EntityName) => sets[name.charCodeAt(name.length - 1) % sets.length]!;
  for await (const { texts } of linesOf(path))
    for (const name of texts.map(nameIn)) setOf(name).add(name);
  const lacking: EntityName[] = [];
  const write = (lines: Buffer): Promise<void> => {
    for (const name of lines.toString().split("\n").slice(0, -1).map(nameIn))
      if (!setOf(name).has(name)) lacking.push(name);
    return Promise.resolve();
  };
  const unfinished = new UnfinishedKeys();
  const wanted = { form: "values", functions: [], partition: 0, after: "", unfinished } as const;
  await copyOut({ cluster, terminal, wanted, write });
  return lacking;
}

function lineOf(name: EntityName): string {
  const { functionName, key } = splitEntityName(name);
  return JSON.stringify({ function: functionName, key });
}
