/**
 * `latticework state restore /backups/monday`: fills a new cluster with what another one held. The backup is
 * checked whole before anything is written.
 */
import { exitCodes } from "../exit-codes.ts";
import { givenNode } from "../given-node.ts";
import { pasteable } from "../pasteable.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { openBackup } from "./backup-file.ts";
import { Cluster } from "./cluster.ts";
import { copyIn } from "./copy-in.ts";
import { keysOf } from "./copy-out.ts";
import { Refusals } from "./refusals.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [from = "-"] = invocation.words;
  const cluster = await Cluster.reach(invocation);
  if (invocation.options["resume"] !== true && !(await cluster.isEmpty())) {
    const way = "start an empty cluster, or add --resume to continue an interrupted restore";
    throw new UsageError(
      `a backup can only be restored into a new cluster, and this one already has keys: ${way}`,
    );
  }
  const backup = await openBackup(from, (share) => {
    terminal.progress(`checking ${String(Math.floor(share * 100))} %`);
  });
  try {
    const { file, manifest } = backup;
    const refusals = new Refusals();
    const { written, same } = await copyIn({
      ...{ cluster, terminal, path: file, bytes: manifest.bytes },
      query: new URLSearchParams(),
      refused: (line, problem) => {
        refusals.add(line, problem);
      },
    });
    const { laterCount, failedCount, causes } = refusals;
    terminal.result(
      { written, same, later: laterCount, failed: failedCount, problems: causes },
      () => {
        const rest = same === 0 ? "" : `; ${keysOf(same)} already present`;
        return `${keysOf(written)} restored as of ${manifest.endedAt}${rest}`;
      },
    );
    refusals.tell(
      terminal,
      pasteable(["state", "import", file, "--replace", ...givenNode(invocation)]),
    );
    terminal.next(["status", ...givenNode(invocation)]);
    return laterCount + failedCount === 0 ? exitCodes.ok : exitCodes.failed;
  } finally {
    await backup.close();
  }
};
