/** Checks that a starting node fits its bucket, before the node takes part in anything. */
import { LatticeError } from "../../../model/error.ts";
import { partitionsText } from "../../../model/partitions-text.ts";
import type { Platform } from "../../../platform/platform.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import { isTransient } from "../archive.ts";
import type { Head } from "../format/head.ts";
import type { Instant } from "../format/instant.ts";
import type { Buckets, OwnBucket } from "../open-buckets.ts";
import { patiently } from "./patiently.ts";
import { ageOf, hasOutlivedFolders, Superseded } from "../ownership/stamps.ts";
import { Timeline } from "../past/timeline.ts";

/** How long a node that can start without its bucket waits for an answer. */
const glanceMs = 5_000;

export interface NodeStart {
  /** The number of partitions that the options or the data folder demand, if they do. */
  readonly partitionCount: number | undefined;
  /** The id of the cluster whose data the node's folder holds, if any. */
  readonly genesis: string | undefined;
  readonly hasPeers: boolean;
  /** What the data folder records about its node, if it has been used. */
  readonly folder: NonNullable<Runtime["disk"]>["owner"];
  readonly signal: AbortSignal | undefined;
}

/**
 * Returns the number of partitions of the saved cluster, if there is one. A node that has data or
 * other nodes to join goes on if the bucket is unreachable, and any other waits for it.
 * @throws LatticeError if the bucket refuses the node, or belongs to another cluster
 */
export async function checkBuckets(
  buckets: Buckets,
  start: NodeStart,
  platform: Platform,
): Promise<number | undefined> {
  const check = (): Promise<number | undefined> => countOf(buckets, start, platform);
  const { signal = new AbortController().signal } = start;
  const mustWait = start.genesis === undefined && !start.hasPeers;
  const abort = (): void => buckets.abort();
  const timer = mustWait ? undefined : platform.timers.after(glanceMs, abort);
  signal.addEventListener("abort", abort);
  try {
    return await (mustWait ? patiently(platform, signal, check) : check());
  } catch (error) {
    if (!isTransient(error)) throw error;
    platform.logger.warn(`the bucket cannot be reached: ${error.message}`);
    return undefined;
  } finally {
    timer?.cancel();
    signal.removeEventListener("abort", abort);
  }
}

async function countOf(
  buckets: Buckets,
  start: NodeStart,
  platform: Platform,
): Promise<number | undefined> {
  const { own, source } = buckets;
  const head = (await own?.archive.readHead())?.head;
  buckets.firstHead = head;
  await checkIsCopy(buckets, start, platform);
  if (own !== undefined && head !== undefined) {
    checkHead(buckets, head, start.partitionCount);
    if (own.force !== true && isOutlived(head, start)) throw new Outlived(own.archive.url);
    if (start.genesis !== undefined && start.genesis !== head.genesis) {
      throw new LatticeError(
        "failed_precondition",
        `${own.archive.url} belongs to another cluster than this node's data folder, such as one ` +
          "that was started from the bucket since: start this node with an empty folder to join " +
          "that cluster, or give it another prefix (--bucket)",
      );
    }
    checkFolder(own, head, start);
    return head.partitionCount;
  }
  await checkNamesake(buckets, platform);
  if (source === undefined || start.genesis !== undefined) return undefined;
  const { length } = (await instantToCopy(source, platform)).partitions;
  checkCount(source.archive.url, length, start.partitionCount);
  return length;
}

/** The node's data folder has failed while the bucket went on, so the node must start without its log. */
export class Outlived extends LatticeError {
  constructor(url: string) {
    super("failed_precondition", `${url} has the changes that the data folders could not take`);
  }
}

function isOutlived(head: Head, { genesis, folder }: NodeStart): boolean {
  if (genesis === undefined || folder === undefined) return false;
  if (genesis !== head.genesis) return genesis === head.outlived;
  const listed = head.owner?.stamps.find(({ node }) => node === folder.node);
  if (listed === undefined || !hasOutlivedFolders(head)) return false;
  // A folder that has been written or used since may be ahead of the bucket again.
  const past = { stamps: folder.stamps ?? [], previousBoot: folder.lives.at(-1) };
  return head.isClosed ? past.previousBoot! <= listed.boot : ageOf(past, listed) === "older";
}

/** Refuses the older folder of a lone node. Several nodes compare theirs later (`ownership.ts`). */
function checkFolder({ archive, force }: OwnBucket, head: Head, { folder }: NodeStart): void {
  const listed = head.owner?.stamps ?? [];
  if (force === true || folder?.members.length !== 0 || listed.length !== 1) return;
  const past = { stamps: folder.stamps ?? [], previousBoot: folder.lives.at(-1) };
  if (listed[0]!.node === folder.node && ageOf(past, listed[0]!) === "older")
    throw new Superseded(archive.url);
}

/** Keeps a node from starting empty if `from` only seems to name its own bucket, which has no head. */
async function checkNamesake({ own, namesake }: Buckets, { logger }: Platform): Promise<void> {
  if (namesake === undefined) return;
  if ((await namesake.readHead()) === undefined)
    logger.warn(`--from names this node's own bucket, ${namesake.url}, which holds nothing yet`);
  // Another node may have created the head just now.
  else if ((await own!.archive.readHead()) === undefined) {
    throw new LatticeError(
      "failed_precondition",
      `from and bucket are both ${namesake.url} at one endpoint, but hold different objects: give ` +
        "the copy another prefix",
    );
  }
}

/**
 * A copy keeps `from` when it restarts, and then goes on with its own state. Anything else that the
 * node's bucket or folder holds would be mistaken for the copy.
 */
async function checkIsCopy(
  buckets: Buckets,
  { genesis }: NodeStart,
  { logger }: Platform,
): Promise<void> {
  const { own, source, firstHead: head } = buckets;
  if (source === undefined || (head?.instant === undefined && genesis === undefined)) return;
  const { url } = source.archive;
  const obstacle =
    head === undefined
      ? await obstacleInFolder(buckets, genesis)
      : obstacleInPrefix(own!.archive.url, head, source);
  if (obstacle !== undefined)
    throw new LatticeError(
      "failed_precondition",
      `${url} cannot be copied: ${obstacle}, or remove --from`,
    );
  logger.info(`a cluster is already stored here, so ${url} is not copied again`);
}

async function obstacleInFolder(
  { own, source }: Buckets,
  genesis: string | undefined,
): Promise<string | undefined> {
  // A copy with a bucket writes its head before it loads anything.
  if (own === undefined) {
    const original = await source!.archive.readHead().catch(() => undefined);
    if (original?.head.genesis !== genesis) return undefined;
  }
  return "this node's data folder holds a cluster; give the copy an empty folder";
}

function obstacleInPrefix(
  url: string,
  { copyOf, copyAt }: Head,
  { archive, at = copyAt }: NonNullable<Buckets["source"]>,
): string | undefined {
  if (copyOf === archive.url && at === copyAt) return undefined;
  const held = copyOf === archive.url ? "a copy of another time" : "another cluster";
  const orKeep = copyOf === archive.url ? ", or leave out --at to continue that copy" : "";
  return `${url} holds ${held}; give the copy an empty prefix (--bucket)${orKeep}`;
}

/** @throws LatticeError unless the head is that of a cluster like this node's */
export function checkHead(buckets: Buckets, head: Head, count: number | undefined): void {
  const { own, cluster } = buckets;
  const { url } = own!.archive;
  if (head.cluster !== cluster) {
    throw new LatticeError(
      "failed_precondition",
      `${url} belongs to the cluster ${head.cluster}, and this node is to join ${cluster}: name ` +
        "that cluster (--cluster), or use another prefix",
    );
  }
  checkSecret(buckets, head);
  checkCount(url, head.partitionCount, count);
}

/** @throws LatticeError `unauthenticated` if the head's cluster has secrets, and this node none of them */
export function checkSecret({ own, fingerprints }: Buckets, head: Head): void {
  const wanted = head.owner?.fingerprints ?? [];
  if (wanted.length === 0 || own!.force === true) return;
  if (fingerprints.for(head).fingerprints.some((one) => wanted.includes(one))) return;
  const { url } = own!.archive;
  throw new LatticeError(
    "unauthenticated",
    `${url} belongs to a cluster with a secret that this node lacks (LATTICEWORK_SECRET). To work ` +
      `on a copy, use --from ${url} instead of --bucket. To change the secret, start once with the ` +
      "new and the old one. If it is lost, start once with --bucket-force",
  );
}

export function checkCount(url: string, savedCount: number, count: number | undefined): void {
  if (count === undefined || count === savedCount) return;
  throw new LatticeError(
    "failed_precondition",
    `${url} holds a cluster with ${partitionsText(savedCount)}, not ${count}: start this node with ` +
      `partitions (--partitions) ${savedCount}. To change the number, restore a backup into a new ` +
      "cluster",
  );
}

/** @throws LatticeError `not_found` if there is no such instant */
export async function instantToCopy(
  { archive, at }: NonNullable<Buckets["source"]>,
  { clock }: Platform,
): Promise<Instant> {
  const key =
    at === undefined
      ? (await archive.readHead())?.head.instant
      : (await (await Timeline.open(archive, clock.wallNow())).find(at)).key;
  if (key !== undefined) return archive.readInstant(key);
  throw new LatticeError("not_found", `${archive.url} holds no saved cluster: check from (--from)`);
}
