/** Restores a backup of format 2, in the two passes of `features/backup/README.md`. */
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { Backup } from "./backup-file.ts";
import { Patience, type Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { needsUpgrade } from "./cut.ts";
import type { Refusals } from "./refusals.ts";
import { isActive, isCode, RestorePlan } from "./restore-plan.ts";
import { linesOf } from "./text-lines.ts";
import { LineWriter, type Line, type LineWriterOptions } from "./write-lines.ts";

export interface Restoring {
  readonly backup: Backup;
  readonly cluster: Cluster;
  readonly terminal: Terminal;
  readonly refusals: Refusals;
  readonly withCode: boolean;
  /** The command that imports the backup's keys instead. */
  readonly importing: readonly string[];
}

export interface Restored {
  readonly written: number;
  readonly leftOut: number;
}

/**
 * After a line has failed, it begins no further pass.
 * @returns how many keys it wrote, and how many it left out
 * @throws UsageError if the cluster's upgrade is not finished
 */
export async function restoreCut(restoring: Restoring): Promise<Restored> {
  await checkCluster(restoring);
  const plan = await planOf(restoring.backup);
  const written = await writePasses(restoring, plan);
  return { written, leftOut: restoring.withCode ? 0 : plan.codeCount };
}

async function writePasses(restoring: Restoring, plan: RestorePlan): Promise<number> {
  const { backup, terminal, refusals, withCode } = restoring;
  const pass = async (step: string, isWanted: (text: string) => boolean): Promise<number> => {
    const { written } = await copyIn({
      ...{ ...writing(restoring, step), terminal, path: backup.file, bytes: backup.manifest.bytes },
      edit: (text) => (isWanted(text) && (withCode || !isCode(text)) ? plan.trimmed(text) : ""),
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
