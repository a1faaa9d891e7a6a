/**
 * `latticework state restore /backups/monday`: restores a backup into a new cluster. The whole
 * backup is verified before anything is written, and the cluster stays paused until it is resumed.
 */
import { LatticeError } from "latticework";
import { isCut } from "../../old-formats/backup.ts";
import { heldWork } from "../../views/bucket-views.ts";
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { openBackup } from "./backup-file.ts";
import { pauseCluster } from "./begin-generation.ts";
import { Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { keysOf } from "./copy-out.ts";
import { Refusals } from "./refusals.ts";
import { restoreCut, type Restored, type Restoring } from "./restore-cut.ts";
import { tellLeftOut } from "./unfinished-keys.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [from = "-"] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  const isResumed = invocation.options["resume"] === true;
  if (!isResumed && !(await cluster.isEmpty())) throw notEmpty();
  const backup = await openBackup(from, (share) => {
    terminal.progress(`checking ${Math.floor(share * 100)} %`);
  });
  try {
    const { file, manifest } = backup;
    const isPaused = await pauseCluster(cluster, { at: manifest.at ?? manifest.begunAt });
    // The operator may have resumed the cluster after the first part of the restore.
    if (!isPaused && !isResumed) throw notEmpty();
    const refusals = new Refusals();
    const importing = ["state", "import", file, ...givenNode(invocation)];
    const withCode = invocation.options["code"] !== false;
    const restoring = { backup, cluster, terminal, refusals, withCode, isPaused };
    const { written, leftOut, isFinished, codeProblem } = await (isCut(manifest)
      ? restoreCut(restoring)
      : restoreKeys(restoring));
    const { laterCount, failedCount, causes } = refusals;
    // After a failure, keys that are only reserved must not count as present.
    const same = isFinished ? manifest.keys - written - leftOut - laterCount - failedCount : 0;
    terminal.result(
      {
        written,
        same,
        later: laterCount,
        failed: failedCount,
        problems: causes,
        unfinished: manifest.unfinished,
      },
      () => {
        const rest = same === 0 ? "" : `; ${keysOf(same)} already present`;
        return `${keysOf(written)} restored as of ${manifest.at ?? manifest.endedAt}${rest}`;
      },
    );
    refusals.tell(terminal, pasteable([...importing, "--replace"]));
    tellLeftOut(manifest, terminal);
    if (codeProblem !== undefined)
      throw new LatticeError("failed_precondition", `the keys are restored, but ${codeProblem}`);
    const next = adviseOnNext({ from, isFinished, isPaused }, terminal);
    terminal.next([...next, ...givenNode(invocation)]);
    return laterCount + failedCount === 0 ? exitCodes.ok : exitCodes.failed;
  } finally {
    await backup.close();
  }
};

/** Says what is left to do, and returns the command for it. */
function adviseOnNext(
  { from, isFinished, isPaused }: { from: string; isFinished: boolean; isPaused: boolean },
  terminal: Terminal,
): string[] {
  if (!isFinished) {
    terminal.comment("The restore is not finished: fix the cause, then resume it.");
    return ["state", "restore", from, "--resume"];
  }
  if (!isPaused) return ["status"];
  terminal.comment(
    `The cluster is paused: its ${heldWork} wait for latticework resume. They may repeat what the original has done since the backup.`,
  );
  return ["resume"];
}

function notEmpty(): UsageError {
  const way = "start an empty cluster, or add --resume to continue an interrupted restore";
  return new UsageError(
    `a backup can only be restored into a new cluster, and this one already has keys: ${way}`,
  );
}

/** Restores a backup of format 1 by importing its keys. */
async function restoreKeys({ backup, cluster, terminal, refusals }: Restoring): Promise<Restored> {
  const { written } = await copyIn({
    cluster,
    terminal,
    path: backup.file,
    bytes: backup.manifest.bytes,
    page: "import",
    refused: (line, problem) => {
      refusals.add(line, problem);
    },
  });
  return { written, leftOut: 0, isFinished: true };
}
