/**
 * Restores a node's identity and its copies of partitions at startup. The log may be much larger
 * than memory, so it is read twice: first to verify it and find each partition's last image, and
 * then to apply the records from there on (`restored-copies.ts`). The second pass skips what the
 * first could collect (`first-batch.ts`).
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import type { BootId, NodeId, PartitionId } from "../../model/ids.ts";
import { currentIdentity } from "../../old-formats/folder.ts";
import type { Replay } from "../../replication/copy/replay.ts";
import type { Entity } from "../../state/entity.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import { ofNode, type ReadOutcome } from "../../storage/records.ts";
import type { MemberIdentity } from "../../wire/membership-messages.ts";
import type { Generation } from "../../wire/messages.ts";
import type { Stamp } from "../keeper.ts";
import { FirstBatch } from "./first-batch.ts";
import { RestoredCopies, type RestoreOptions } from "./restored-copies.ts";

/** How often a starting node logs its progress in reading the disk. */
const progressMs = 2_000;

/** The record of which node owns a data folder, and of the cluster that it belongs to. */
export interface DiskIdentity {
  readonly node: NodeId;
  readonly cluster: string;
  readonly partitionCount: number;
  /** The boot ids of the processes that have used this disk, oldest first. */
  readonly lives: readonly BootId[];
  /** The other members of the cluster, as last known. */
  readonly members: readonly MemberIdentity[];
  readonly generation?: Generation;
  readonly stamps?: readonly Stamp[];
  /** Set while the log holds only a part of the state with which a new cluster begins. */
  readonly isLoading?: boolean;
  /** Whether the last process ran without cold keys. */
  readonly hasAllInMemory?: boolean;
  /** The id of the node's cluster, for a folder that remembers partitions but holds no copy. */
  readonly genesis?: string;
  /** The highest epoch that was announced for lost partitions. */
  readonly epoch?: number;
  /** The wall-clock time at which the log was last cleaned of deleted data. */
  readonly cleanedAt?: number;
}

export interface ReadOptions extends RestoreOptions {
  /** Whether the node is configured to expect other nodes. */
  readonly hasPeers?: boolean | undefined;
  /** The number of copies that the cluster keeps of each key. */
  readonly replicas?: number | undefined;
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
 *   version; or if it holds cold keys that do not fit in memory, or whose only copy is damaged
 */
export async function readDisk(log: DiskLog, options: ReadOptions): Promise<DiskContents> {
  const first = new FirstBatch(options.cold, options.platform.heapBytesMax);
  const { outcome, owner, images } = await survey(log, first, options);
  judge(outcome, options);
  // A damaged log may lack acknowledged writes, so this process must not answer for earlier
  // boots. It keeps the node id, or other nodes would keep waiting for that node.
  if (outcome.type === "damaged")
    return { owner: owner && { ...owner, lives: [] }, hasEarlierLife: false, replays: new Map() };
  if (owner?.isLoading === true) return { owner, hasEarlierLife: false, replays: new Map() };
  const copies = new RestoredCopies(images, first, {
    ...options,
    mayHaveColdKeys: owner?.hasAllInMemory !== true,
  });
  await log.reread({
    from: first.end,
    visit(partition, bytes, _kind, address) {
      if (partition !== ofNode) copies.add(partition, bytes, address);
    },
    endGroup: () => copies.applyFullBatch(),
    progress: progressOf("restoring its keys", options),
  });
  const replays = await copies.finish(owner?.node, progressOf("preparing its partitions", options));
  return { owner, hasEarlierLife: owner !== undefined, replays };
}

interface Survey {
  readonly outcome: ReadOutcome;
  readonly owner: DiskIdentity | undefined;
  /** The address at which each partition's last complete, full image begins. */
  readonly images: ReadonlyMap<PartitionId, number>;
}

async function survey(log: DiskLog, first: FirstBatch, options: ReadOptions): Promise<Survey> {
  const images = new Map<PartitionId, number>();
  const begun = new Map<PartitionId, number>();
  let owner: DiskIdentity | undefined;
  const outcome = await log.read(
    (partition, bytes, kind, address) => {
      if (partition === ofNode)
        owner = currentIdentity(decodeValue(bytes) as unknown as DiskIdentity);
      else first.add(partition, bytes, kind, address);
      if (kind === "plain") return;
      if (kind !== "image-end") begun.set(partition, address);
      if (kind !== "image-begin") images.set(partition, begun.get(partition) ?? 0);
    },
    progressOf("reading the data folder", options),
    (problem) => {
      refuseIfOnlyCopy(problem, owner, options);
    },
  );
  return { outcome, owner, images };
}

/**
 * Keeps a node with cold keys from starting empty if no other node has its keys. A failed read stops
 * such a node, and the restart that follows must not make all its keys look empty.
 */
function refuseIfOnlyCopy(
  problem: string,
  owner: DiskIdentity | undefined,
  { folder, cold, hasPeers, replicas }: ReadOptions,
): void {
  // The log's own list comes first, because a join address may be this node's.
  const knowsPeers = owner === undefined ? hasPeers === true : owner.members.length > 0;
  if (cold === undefined || (knowsPeers && replicas !== 1)) return;
  throw new LatticeError(
    "failed_precondition",
    `the data folder ${folder.path} is damaged (${problem}), and this node knows of no other ` +
      "that has its keys. Nothing was changed. Start with an empty folder, and restore a backup" +
      (replicas === 1 ? "" : " unless other nodes of the cluster have copies"),
  );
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
