/** Restores a node's identity and its copies of partitions from the log, at startup. */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import { nodeOf, type BootId, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { Folder } from "../../platform/folder.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Replay } from "../../replication/copy/replay.ts";
import type { Entity } from "../../state/entity.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import { ofNode, type ReadOutcome } from "../../storage/records.ts";
import type { MemberIdentity } from "../../wire/membership-messages.ts";
import type { FormatStages, Generation } from "../../wire/messages.ts";
import { PartitionRecords } from "./partition-records.ts";

/** How often a starting node logs its progress in reading the disk. */
const progressMs = 2_000;

/** The record of which node owns a data folder, and of the cluster that it belongs to. */
export interface DiskIdentity extends Partial<FormatStages> {
  readonly node: NodeId;
  readonly cluster: string;
  readonly partitionCount: number;
  /** The boot ids of the processes that have used this disk, oldest first. */
  readonly lives: readonly BootId[];
  /** The other members of the cluster, as last known. */
  readonly members: readonly MemberIdentity[];
  readonly generation?: Generation;
}

interface ReadOptions {
  readonly folder: Folder;
  readonly platform: Platform;
}

interface DiskContents {
  readonly owner: DiskIdentity | undefined;
  /** Whether an earlier process has left an intact log. */
  readonly hasEarlierLife: boolean;
  readonly replays: Map<PartitionId, Replay<Entity>>;
}

/**
 * Opens the log and restores what it holds.
 * @throws LatticeError `failed_precondition` if the folder is in use, unreadable, or from a later
 *   version
 */
export async function readDisk(log: DiskLog, options: ReadOptions): Promise<DiskContents> {
  const found = new Map<PartitionId, PartitionRecords>();
  const replays = new Map<PartitionId, Replay<Entity>>();
  let owner = undefined as DiskIdentity | undefined;
  const outcome = await log.read(
    (partition, bytes, kind) => {
      if (partition === ofNode) {
        owner = decodeValue(bytes) as unknown as DiskIdentity;
        return;
      }
      let records = found.get(partition);
      if (records === undefined) found.set(partition, (records = new PartitionRecords()));
      records.add(bytes, kind);
    },
    progressOf("reading the data folder", options),
  );
  judge(outcome, options);
  // A damaged log may lack acknowledged writes, so this process must not answer for earlier
  // boots. It keeps the node id, or other nodes would keep waiting for that node.
  if (outcome.type === "damaged")
    return { owner: owner && { ...owner, lives: [] }, hasEarlierLife: false, replays };
  const { size } = found;
  const progress = progressOf("restoring its keys", options);
  const pause = (): Promise<void> =>
    new Promise((resolve) => {
      options.platform.timers.afterPoll(resolve);
    });
  for (const [partition, records] of found) {
    found.delete(partition);
    try {
      const replay = await records.replay(pause);
      // A former primary is likely to lead again, and reading its entities then would delay calls
      // and heartbeats.
      const { copy } = replay;
      if (copy !== undefined && nodeOf(copy.synced.process) === owner?.node) copy.readPacked();
      replays.set(partition, replay);
    } catch (cause) {
      throw new LatticeError(
        "failed_precondition",
        `the data folder ${options.folder.path} holds state that this version cannot read ` +
          `(partition ${partition}): start the version that wrote it, or use another folder`,
        { cause },
      );
    }
    progress(replays.size, size);
    await pause();
  }
  return { owner, hasEarlierLife: owner !== undefined, replays };
}

function progressOf(
  what: string,
  { folder, platform }: ReadOptions,
): (done: number, all: number) => void {
  const { logger, clock } = platform;
  const startedAt = clock.now();
  let saidAt = startedAt;
  return (done, all) => {
    if (clock.now() - saidAt < progressMs) return;
    saidAt = clock.now();
    const percent = String(Math.floor((100 * done) / all));
    const leftS = String(Math.ceil(((saidAt - startedAt) * (all - done)) / done / 1_000));
    logger.info(`${what}: ${percent} %, about ${leftS} s left`, { folder: folder.path });
  };
}

function judge(outcome: ReadOutcome, { folder, platform }: ReadOptions): void {
  if (outcome.type === "newer") {
    throw new LatticeError(
      "failed_precondition",
      `the data folder ${folder.path} was written by a later version of latticework ` +
        `(format ${outcome.version}, this one knows ${outcome.known}): upgrade this node`,
    );
  }
  if (outcome.type !== "damaged") return;
  const { problem, aside } = outcome;
  platform.logger.error(
    `the data folder ${folder.path} is damaged: this node starts as one without data, and gets ` +
      `its copies from others; the old files are kept in ${aside}`,
    { problem },
  );
}
