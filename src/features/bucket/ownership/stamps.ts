/**
 * Tells whether a data folder is the one that the bucket was last saved from. Before each write of
 * the head, every node syncs a new *stamp* to its folder, and the head lists these. A crash cannot
 * lose a synced stamp, so a folder that lacks its own is a snapshot or a clone.
 */
import { LatticeError } from "../../../model/error.ts";
import type { BootId } from "../../../model/ids.ts";
import type { Stamp } from "../../../runtime/keeper.ts";
import type { Head } from "../format/head.ts";

/** What earlier processes have left in a data folder. */
export interface FolderPast {
  /** The last stamp of each of the latest processes that made any, oldest first. */
  readonly stamps: readonly Stamp[];
  /** The start of the node that last wrote the data folder; `undefined` if the folder is new or was damaged. */
  readonly previousBoot: BootId | undefined;
}

export type FolderAge = "current" | "older" | "unknown";

/** Compares a data folder with the stamp that the head lists for its node. */
export function ageOf({ stamps, previousBoot }: FolderPast, listed: Stamp): FolderAge {
  // Boot ids rise, so such a stamp is from before all that the folder remembers.
  if (previousBoot === undefined || listed.boot < (stamps[0]?.boot ?? previousBoot))
    return "unknown";
  const hasIt = stamps.some(({ boot, count }) => boot === listed.boot && count >= listed.count);
  return hasIt ? "current" : "older";
}

/**
 * Whether the data folders of a head's cluster hold nothing that the bucket lacks, because their disks
 * had failed. A working disk may have later calls, unless the cluster has stopped in order.
 */
export function hasOutlivedFolders(head: Head): boolean {
  const stamps = head.owner?.stamps ?? [];
  const failedCount = stamps.filter(({ isUnwritten }) => isUnwritten).length;
  return 2 * failedCount > stamps.length && (head.isClosed || failedCount === stamps.length);
}

/** The bucket has gone on without this cluster's data folders. */
export class Superseded extends LatticeError {
  constructor(url: string) {
    super("failed_precondition", supersededText(url));
  }
}

export function supersededText(url: string): string {
  return (
    `${url} is newer than this cluster's data folders, which may be snapshots or clones. For a ` +
    "trial, use another --bucket. To go on from the bucket, start with empty folders and " +
    `--from ${url}. To replace its state with that of the folders, start all nodes once with ` +
    "--bucket-force"
  );
}
