/** Takes a backup of a simulated cluster and restores it, as the commands would. */
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import { collect } from "../../support/collect.ts";
import type { Bank } from "../bucket/bank.ts";

type Cluster = Pick<Bank, "cluster" | "node" | "time">;

export interface Backup {
  readonly id: string;
  readonly entries: readonly ImageEntry[];
}

export async function takeBackup({ cluster, node, time }: Cluster): Promise<Backup> {
  const { id } = await time.settled(node().backups.takeCut());
  const options = { functions: undefined, after: "", form: "images", cut: id } as const;
  const entries: ImageEntry[] = [];
  for (let at = 0; at < cluster.partitionCount; at++) {
    const primary = node(node().parts.routes.primaryOf(at));
    const slices = await time.settled(collect(primary.readPartition(at, options)));
    entries.push(...(slices.flat() as ImageEntry[]));
  }
  return { id, entries };
}

export async function restoreCut({ node, time }: Cluster, { id, entries }: Backup): Promise<void> {
  for (const step of ["reserve", "fill"] as const)
    await time.settled(
      Promise.all(entries.map((entry) => node().restoreKey(entry, { step, backup: id }))),
    );
}
