/**
 * Lists the keys that exist when `each` starts, so that its handler never runs on keys that it has
 * made. A key does not know its age, and recording that would cost every key memory.
 *
 * Each primary stores the hashes of its partition's keys in that partition, which reads no cold key.
 * Most partitions of a small job are empty, so they share one list of their numbers. That list is
 * written last, and shows that the listing is over.
 *
 * Backups lack the lists, which fit only their cluster's partitions, so no job is resumed after a restore.
 */
import { hash53 } from "../../codec/hash53.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Job } from "../../model/job.ts";
import { idOf } from "../../runtime/context/id-of.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { keptBetweenSteps, ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import { numbersOf, partsIn, readList, writeList } from "./stored-list.ts";

type ListedJob = Required<Pick<Job, "id" | "functionName" | "prefix">>;
type Listing = ListedJob & { readonly partition: PartitionId };

/** Has a primary list a partition's keys, unless it has. The answer is whether there are any. */
export const listOperation: RequestName<Listing, boolean> = "(job-list)";

/** The function name of the keys that hold the lists. It has no definition. */
export const listFunction = "latticework.job";
const partitionsAtOnce = 32;
const listingMs = 60_000;

/**
 * Lists a job's keys in all partitions, unless that has been done. It is safe to repeat.
 * @throws LatticeError `unavailable`; `failed_precondition` if a resumed job has lost its lists
 */
export async function listKeys(
  runtime: Runtime,
  job: ListedJob,
  isResumed: boolean,
): Promise<void> {
  const name = emptyListOf(job);
  if ((await readList(runtime, name)) !== undefined) return;
  if (isResumed) throw listsLost();
  await writeList(runtime, name, await listPartitions(runtime, job));
}

function listsLost(): LatticeError {
  const why =
    "this cluster does not know which keys existed when the job started: that list lasts 24 hours, " +
    "and is not part of a backup or an export";
  const way = "start a new job with --force, and a handler that skips the keys that are done";
  return new LatticeError("failed_precondition", `${why}; ${way}`);
}

/** Returns the partitions that have no keys. */
async function listPartitions(
  { routes, requests }: Runtime,
  { id, functionName, prefix }: ListedJob,
): Promise<readonly PartitionId[]> {
  const partitions = Array.from({ length: routes.partitionCount }, (_, partition) => partition);
  const empty: PartitionId[] = [];
  const list = async (partition: PartitionId): Promise<void> => {
    const listing = { id, functionName, prefix, partition };
    const how = { timeoutMs: listingMs };
    if (!(await requests.askPrimary(partition, listOperation, listing, how))) empty.push(partition);
  };
  for (let from = 0; from < partitions.length; from += partitionsAtOnce)
    await Promise.all(partitions.slice(from, from + partitionsAtOnce).map(list));
  return empty;
}

/** Answers `listOperation`. */
export async function listPartition(runtime: Runtime, listing: Listing): Promise<boolean> {
  const { functionName, prefix, partition } = listing;
  const [start, now] = [`${functionName}/${prefix}`, runtime.expiryNow()];
  const hashes: number[] = [];
  await runtime.hooks.transactor?.settle(partition, [start]);
  for await (const name of walkNames(runtime, ledReplica(runtime, partition), start)) {
    const replica = ledReplica(runtime, partition);
    // A key whose first change is still being replicated has neither.
    const { stateBytes = 1, expireAt = Infinity } =
      replica.awakeEntity(name) ?? replica.summary(name) ?? {};
    if (stateBytes > 0 && expireAt > now) hashes.push(hash53(name));
  }
  if (hashes.length === 0) return false;
  const name = keyListOf(runtime, listing);
  if (partsIn(ledReplica(runtime, partition).glance(name)) === undefined)
    await writeList(runtime, name, hashes);
  return true;
}

/**
 * Returns a test of whether a key of a partition that this node leads existed when the job started.
 * @throws LatticeError `unavailable`
 */
export async function startingKeys(
  runtime: Runtime,
  listing: Listing,
): Promise<(name: EntityName) => boolean> {
  const { functionName, partition } = listing;
  const id = keyListOf(runtime, listing);
  const parts = partsIn(ledReplica(runtime, partition).glance(id));
  if (parts !== undefined) {
    const work = { functionName, partition, id, isNew: false };
    const hashes = await keptBetweenSteps(runtime, work, () => hashesIn(parts));
    return (name) => hashes.has(hash53(name));
  }
  const empty = await readList(runtime, emptyListOf(listing));
  const wasEmpty = empty?.includes(partition) === true;
  return () => !wasEmpty;
}

function* hashesIn(parts: readonly Uint8Array[]): Generator<void, ReadonlySet<number>> {
  const hashes = new Set<number>();
  for (const part of parts) {
    if (hashes.size > 0) yield;
    for (const hash of numbersOf(part)) hashes.add(hash);
  }
  return hashes;
}

/** Finds a name for a partition's list that lies in that partition. */
function keyListOf({ partitions }: Runtime, { id, partition }: Listing): EntityName {
  const stem = entityName(listFunction, idOf([id]));
  for (let count = 0; ; count++) {
    const name = `${stem} ${count}`;
    if (partitions.partitionOf(name) === partition) return name;
  }
}

/** The name of the list of empty partitions. */
function emptyListOf({ id }: ListedJob): EntityName {
  return entityName(listFunction, idOf([id]));
}
