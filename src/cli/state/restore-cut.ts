/** Restores a backup of format 2, in the two passes of `features/backup/README.md`. */
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Backup } from "./backup-file.ts";
import { Patience, type Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { needsUpgrade } from "./cut.ts";
import type { Refusals } from "./refusals.ts";
import { isActive, RestorePlan } from "./restore-plan.ts";
import { linesOf } from "./text-lines.ts";
import { LineWriter, type Line, type LineWriterOptions } from "./write-lines.ts";

export interface Restoring {
  readonly backup: Backup;
  readonly cluster: Cluster;
  readonly terminal: Terminal;
  readonly refusals: Refusals;
  /** The command that imports the backup's keys instead. */
  readonly importing: readonly string[];
}

/**
 * After a line has failed, it begins no further pass.
 * @returns how many keys it wrote
 * @throws UsageError if the cluster's upgrade is not finished
 */
export async function restoreCut(restoring: Restoring): Promise<number> {
  const { backup, terminal, refusals } = restoring;
  await checkCluster(restoring);
  const plan = await planOf(backup);
  const pass = async (step: string, isWanted: (text: string) => boolean): Promise<number> => {
    const { written } = await copyIn({
      ...{ ...writing(restoring, step), terminal, path: backup.file, bytes: backup.manifest.bytes },
      edit: (text) => (isWanted(text) ? plan.trimmed(text) : ""),
    });
    return written;
  };
  if (plan.first === undefined) return pass("reserve", () => true);
  const first = { ...plan.first, text: plan.trimmed(plan.first.text) };
  // Once keys have begun to call each other, one that is missing may have been deleted since.
  const hasBegun = (await writeOne(restoring, "ask", first)).same > 0;
  const steps = [
    ...(hasBegun ? [] : [() => pass("reserve", () => true)]),
    async () => (await writeOne(restoring, "begin", first)).written,
    () => pass("fill", isActive),
  ];
  let written = 0;
  for (const step of steps) if (refusals.failedCount === 0) written += await step();
  return written;
}

async function checkCluster(restoring: Restoring): Promise<void> {
  const { cluster, importing } = restoring;
  const { page } = writing(restoring, "ask");
  const patience = new Patience(cluster);
  for (;;) {
    try {
      await cluster.next().send(page, "");
      return;
    } catch (error) {
      if (needsUpgrade(error)) break;
      await patience.after(error);
    }
  }
  throw new UsageError(
    "this cluster cannot restore the sends and events of this backup: upgrade every node and run " +
      `latticework upgrade finish, or write only its keys: ${pasteable(importing)}`,
  );
}

async function planOf({ file, manifest }: Backup): Promise<RestorePlan> {
  const plan = new RestorePlan();
  for await (const { first, texts } of linesOf(file, manifest.bytes)) {
    for (const [at, text = ""] of texts.entries()) plan.note(first + at, text);
  }
  return plan;
}

async function writeOne(restoring: Restoring, step: string, line: Line): Promise<LineWriter> {
  const writer = new LineWriter(writing(restoring, step));
  await writer.write([line]);
  await writer.end();
  return writer;
}

function writing({ cluster, backup, refusals }: Restoring, step: string): LineWriterOptions {
  const query = new URLSearchParams({ step, backup: backup.manifest.sha256 });
  return {
    ...{ cluster, page: `restore?${query.toString()}` },
    refused: (line, problem) => {
      refusals.add(line, problem);
    },
  };
}
