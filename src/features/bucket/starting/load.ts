/** Fills partitions from an instant: all of a new cluster, or those that a running one has lost. */
import type { Chunked } from "../../../model/chunked.ts";
import { LatticeError } from "../../../model/error.ts";
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import { hybridTimeToMs } from "../../../model/time.ts";
import { sharesAtStart } from "../../../model/memory-shares.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import { namesInSlices } from "../../../runtime/scheduler/names-in-slices.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Filling, Founding } from "../../../runtime/keeper.ts";
import { outboxCaller, outboxSender } from "../../../runtime/outbox/outbox-caller.ts";
import { isUnended } from "../../../runtime/turns/call-records.ts";
import { endsAheadMsMax, lastingMs } from "../../../runtime/turns/retention.ts";
import type { EndedCall } from "../../../state/envelope/call-record.ts";
import type { Commit, ImageEntity } from "../../../wire/replication-messages.ts";
import { DamagedObject, type Archive } from "../archive.ts";
import type { SavedRecord } from "../format/data-object.ts";
import { clusterTimeOf, dateOf } from "../format/dating.ts";
import {
  livePartitions,
  storedBytesOf,
  type Instant,
  type SavedObject,
} from "../format/instant.ts";
import { patiently, stoppedEarly } from "./patiently.ts";
import { PendingPatches } from "./pending-patches.ts";

/** Objects are downloaded ahead of their turn, within both of these limits. */
const aheadCountMax = 16;
const aheadBytesMax = 32 * 1024 * 1024;
const rangesAtOnce = 8;
const progressMs = 2_000;
/** No record of a pending send ends in a break of this length, although those of 0.7.0 last only a day. */
const shortBreakMs = 12 * 3_600_000;
/** The receivers of sends that are pending in a loaded instant remember them for this long. */
const receiptMs = 365 * 86_400_000;

export interface Load {
  readonly platform: Runtime["platform"];
  readonly archive: Archive;
  readonly instant: Instant;
  readonly founding: Founding;
  readonly signal: AbortSignal;
}

/**
 * Loads an instant, and waits for the store as long as it takes.
 * @throws LatticeError `failed_precondition` if an object is damaged or the node is too small;
 *   `cancelled` if the signal is aborted
 */
export async function loadInstant(load: Load): Promise<void> {
  const { platform, archive, instant, founding, signal } = load;
  const { logger, clock } = platform;
  const startedAt = clock.now();
  const allBytes = storedBytesOf(instant);
  const fields = { from: archive.url, at: isoTime(dateOf(instant)), bytes: allBytes };
  logger.info("loading the cluster's state", fields);
  for (const [partition, { watermark, newIncarnation }] of instant.partitions.entries())
    founding.load(partition, { watermark, newIncarnation });
  const patches = new PendingPatches();
  const pause = async (): Promise<void> => {
    if (signal.aborted) throw stoppedEarly();
    await founding.room();
  };
  let doneBytes = 0;
  let saidAt = startedAt;
  for await (const [object, blocks] of downloads(load)) {
    for await (const records of blocks) {
      const live = records.filter(
        (one) => instant.partitions[one.partition]!.base <= object.number,
      );
      install(founding, live, patches);
      await pause();
    }
    if (patches.bytes > sharesAtStart.patches * platform.heapBytesMax)
      await patches.install(founding, pause);
    doneBytes += object.bytes;
    if (clock.now() - saidAt < progressMs) continue;
    saidAt = clock.now();
    const leftS = Math.ceil(((saidAt - startedAt) * (allBytes - doneBytes)) / doneBytes / 1_000);
    const percent = Math.floor((100 * doneBytes) / allBytes);
    logger.info(`loading the cluster's state: ${percent} %, about ${leftS} s left`);
  }
  await patches.install(founding, pause);
  const savedAt = clusterTimeOf(instant);
  const now = Math.ceil(Math.max(clock.wallNow(), savedAt));
  await extendReceipts(founding, now + receiptMs);
  // Failed work may be retried at any time, so its records must outlast the break.
  if (now - savedAt > lastingMs / 2)
    await extendRecords(founding, (record) => isUnended(record, savedAt), savedAt, now + receiptMs);
  const keys = founding.replicas.reduce((sum, { entityCount }) => sum + entityCount, 0);
  logger.info("loaded the cluster's state", { keys, ms: Math.round(clock.now() - startedAt) });
}

/**
 * Loads some partitions of an instant, and reads little else.
 * @param partitions in ascending order
 * @throws DamagedObject, or LatticeError `unavailable` if the store fails
 */
export async function loadPartitions(
  platform: Runtime["platform"],
  { archive, instant }: Pick<Load, "archive" | "instant">,
  partitions: readonly PartitionId[],
  filling: Filling,
): Promise<void> {
  for (const partition of partitions) {
    const { watermark, newIncarnation } = instant.partitions[partition]!;
    filling.load(partition, { watermark, newIncarnation });
  }
  const wanted = new Set(partitions);
  const objects = instant.objects.flatMap((object) => {
    const live = [...livePartitions(object, instant.partitions)].filter((one) => wanted.has(one));
    return live.length === 0 ? [] : [{ object, live }];
  });
  const patches = new PendingPatches();
  while (objects.length > 0) {
    const some = objects.splice(0, rangesAtOnce);
    const opened = await Promise.all(
      some.map(({ object, live }) => archive.openPartition(object, live[0]!, live.at(-1))),
    );
    for (const [index, blocks] of opened.entries()) {
      const live = new Set(some[index]!.live);
      const isLive = ({ partition }: SavedRecord): boolean => live.has(partition);
      for await (const records of blocks) {
        install(filling, records.filter(isLive), patches);
        await filling.room();
      }
    }
  }
  await patches.install(filling, () => filling.room());
  const savedAt = clusterTimeOf(instant);
  const now = Math.ceil(platform.clock.wallNow());
  if (now - savedAt < shortBreakMs) return;
  // Sends and handlers that were under way come again, so their records must outlast the break.
  const isOpen = (record: EndedCall): boolean =>
    isUnended(record, savedAt) ||
    (outboxSender(record.caller) !== undefined && record.until > savedAt + endsAheadMsMax);
  await extendRecords(filling, isOpen, savedAt, now + receiptMs);
}

type Blocks = Awaited<ReturnType<Archive["openObject"]>>;

/** Yields the instant's objects in their order, each with a reader of its blocks. */
async function* downloads({
  platform,
  archive,
  instant: { objects },
  signal,
}: Load): AsyncGenerator<readonly [SavedObject, Blocks]> {
  const ahead: Promise<Blocks>[] = [];
  let aheadBytes = 0;
  for (const [index, object] of objects.entries()) {
    while (ahead.length === 0 || (ahead.length < aheadCountMax && aheadBytes < aheadBytesMax)) {
      const next = objects[index + ahead.length];
      if (next === undefined) break;
      const download = patiently(platform, signal, () => archive.openObject(next));
      // The failure is thrown in the object's turn.
      download.catch(() => undefined);
      ahead.push(download);
      aheadBytes += next.bytes;
    }
    yield [object, await ahead.shift()!];
    aheadBytes -= object.bytes;
  }
}

function install(filling: Filling, records: readonly SavedRecord[], patches: PendingPatches): void {
  const parts = new Map<PartitionId, { entities: ImageEntity[]; commits: Commit[] }>();
  for (const record of records) {
    if (patches.takes(record)) continue;
    let part = parts.get(record.partition);
    if (part === undefined) parts.set(record.partition, (part = { entities: [], commits: [] }));
    if ("commit" in record) part.commits.push(record.commit);
    else if ("image" in record) part.entities.push({ ...record, image: trusted(record.image) });
  }
  for (const [partition, part] of parts) filling.load(partition, part);
}

/** Images up to this size stay flat, because only those are packed without an array of their own. */
const flatBytesMax = 64 * 1024;

/** An image in chunks is decoded without a pass over the rows of its tables. */
export function trusted(image: Chunked): Chunked {
  return image instanceof Uint8Array && image.length > flatBytesMax ? [image] : image;
}

/**
 * A pending send is delivered again however late the cluster starts, and may have arrived before.
 * Its receivers may have forgotten that by then, and so would run it twice.
 */
async function extendReceipts(filling: Filling, until: number): Promise<void> {
  const callers = new Set<string>();
  let sentAt = Infinity;
  await visitKeys(filling, (replica, name) => {
    const isSender = replica.knownSummary(name)?.hasPendingSends === true;
    const entity = isSender ? replica.glance(name) : replica.awakeEntity(name);
    for (const { writer, hybridTime } of entity?.outbox.entries ?? []) {
      callers.add(outboxCaller(name, writer));
      sentAt = Math.min(sentAt, hybridTimeToMs(hybridTime));
    }
  });
  if (callers.size > 0)
    await extendRecords(filling, ({ caller }) => callers.has(caller), sentAt, until);
}

/** Extends the needed deduplication records to `until`. Skips keys whose records all ended before `since`. */
async function extendRecords(
  filling: Filling,
  isNeeded: (record: EndedCall) => boolean,
  since: number,
  until: number,
): Promise<void> {
  await visitKeys(filling, (replica, name, partition) => {
    if ((replica.summary(name)?.hashFrom ?? Infinity) < since) return;
    const entity = replica.glance(name)!.clone();
    if (entity.extendCalls(isNeeded, until))
      filling.load(partition, { entities: [{ name, image: entity.encodeChunked() }] });
  });
}

/** Visits all keys in slices, and lets the disk catch up in between. */
async function visitKeys(
  filling: Filling,
  visit: (replica: Filling["replicas"][number], name: EntityName, partition: PartitionId) => void,
): Promise<void> {
  for (const partition of Object.keys(filling.replicas).map(Number)) {
    const replica = filling.replicas[partition]!;
    for (const names of namesInSlices(replica)) {
      for (const name of names) visit(replica, name, partition);
      await filling.room();
    }
  }
}

/** Adds to the error of a damaged object from which earlier instant a copy can be started. */
export async function withWayOut(error: unknown, archive: Archive): Promise<unknown> {
  if (!(error instanceof DamagedObject)) return error;
  let advice =
    "no earlier instant is kept that does without it; if this one has just expired, choose a later time";
  try {
    for await (const names of archive.instantsUpTo(Infinity)) {
      const earlier = names.find(({ number }) => number < error.number);
      if (earlier === undefined) continue;
      advice =
        "the newest instant that does without it can be started as a copy, with another --bucket " +
        `and --from ${archive.url} --at ${isoTime(dateOf(earlier))}`;
      break;
    }
  } catch {
    return error;
  }
  return new LatticeError("failed_precondition", `${error.message}: ${advice}`, { cause: error });
}
