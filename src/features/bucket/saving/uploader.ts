/** Uploads what has changed in the partitions that this node holds of a cut. Calls go on meanwhile. */
import { assert } from "../../../model/assert.ts";
import { LatticeError } from "../../../model/error.ts";
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import { letOthersRun, withPauses } from "../../../platform/pause.ts";
import { sliceKeys } from "../../../runtime/scheduler/walk-keys.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { HeldCuts } from "../../backup/held-cuts.ts";
import type { Archive } from "../archive.ts";
import { changesOf, recordsOf, type Changes } from "./changed-records.ts";
import { ObjectWriter } from "../format/data-object.ts";
import { dataKey, encodePartitions, type ObjectKind, type SavedObject } from "../format/instant.ts";
import { chainLimits, type Uploaded, type UploadedPartition } from "./next-instant.ts";
import type { UploadOrder } from "../requests.ts";
import { RowLog } from "./row-log.ts";

/** A block ends once it has this many uncompressed bytes. */
const blockBytes = 256 * 1024;
/**
 * Between two turns of the event loop, the uploader fills one block for every so many milliseconds
 * that a turn takes. With a fixed number, it would fall ever further behind on a busy node.
 */
const turnMsPerBlock = 2;
const blocksPerTurnMax = 32;
/** The number of objects that may be on their way while the next is being filled. */
const putsMax = 2;
/** An object ends once it has this many uncompressed bytes. A key is never split. */
const objectBytes = 16 * 1024 * 1024;
/** The event loop also gets a turn after this many keys have been checked for changes. */
const scanCountMax = 16_384;

export class Uploader {
  readonly #runtime: Runtime;
  readonly #cuts: Pick<HeldCuts, "partOf" | "release">;
  readonly #archive: Archive;
  readonly #order: UploadOrder;
  /** The unfinished objects. */
  readonly #writers = new Map<ObjectKind, ObjectWriter>();
  readonly #puts: Promise<SavedObject>[] = [];
  #blocksLeft = 1;
  #scanCount = 0;

  constructor(runtime: Runtime, cuts: HeldCuts, archive: Archive, order: UploadOrder) {
    this.#runtime = runtime;
    this.#cuts = cuts;
    this.#archive = archive;
    this.#order = order;
  }

  /** @throws LatticeError if the store fails, or the cut is no longer held */
  async run(): Promise<Uploaded> {
    const partitions: UploadedPartition[] = [];
    for (const partition of this.#order.partitions) partitions.push(await this.#save(partition));
    for (const kind of this.#writers.keys()) await this.#put(kind);
    if (this.#order.followsCheckpoint === true) await this.#shortenRowLogs();
    return { partitions, objects: await Promise.all(this.#puts) };
  }

  async #save(partition: PartitionId): Promise<UploadedPartition> {
    const { partitions, platform } = this.#runtime;
    const { cut, isCheckpoint } = this.#order;
    const frozen = this.#cuts.partOf(cut, partition);
    const { at: mark, watermark, newIncarnation } = frozen;
    const replica = partitions.replica(partition)!;
    const history = frozen.uncommitted ? undefined : replica.history;
    const between = (): Promise<void> => letOthersRun(platform);
    const changes = await withPauses(
      changesOf(history, mark, this.#order.since[partition]),
      between,
    );
    const names = changes ? changes.names : frozen.uncommitted?.changed;
    const isWhole = names === undefined;
    assert(isWhole || this.#order.since[partition] !== null, "changes need a base to build on");
    const kind = isWhole ? "base" : isCheckpoint ? "checkpoint" : "changes";
    const written = await this.#write(kind, partition, names ?? frozen.copy.names(), changes);
    // Reaping a deleted key writes no record, but outdates the one that still holds its name.
    const bytes = Math.max(
      written,
      Number(changes?.history.hasChangedSince(changes.since) === true),
    );
    const reachedBytes = await withPauses(reachedBytesOf(replica, changes, written), between);
    this.#cuts.release(cut, partition);
    this.#scanCount += replica.entityCount;
    if (this.#scanCount > scanCountMax) {
      this.#scanCount = 0;
      await letOthersRun(platform);
    }
    return { partition, mark, watermark, newIncarnation, isWhole, bytes, reachedBytes };
  }

  /** Writes keys of a partition, and returns the size of the records. */
  async #write(
    kind: ObjectKind,
    partition: PartitionId,
    names: Iterable<EntityName>,
    changes: Changes | undefined,
  ): Promise<number> {
    const { cut } = this.#order;
    let bytes = 0;
    for (const name of names) {
      // This throws if the cut was dropped meanwhile, and would show the current state.
      const frozen = this.#cuts.partOf(cut, partition);
      const writer = this.#writerOf(kind);
      const before = writer.rawBytes;
      for (const record of recordsOf(frozen, name, changes)) {
        writer.add({ partition, name, ...record });
        if (writer.blockBytes >= blockBytes) await this.#endBlock(writer);
      }
      bytes += writer.rawBytes - before;
      if (writer.rawBytes >= objectBytes) await this.#put(kind);
    }
    // If each object shared a partition with the next, rewriting one would outdate them all in turn.
    if (kind === "base" && Math.max(bytes, this.#writerOf(kind).rawBytes) >= objectBytes / 2)
      await this.#put(kind);
    return bytes;
  }

  /** No upload asks for the changes before a committed checkpoint. */
  async #shortenRowLogs(): Promise<void> {
    const { partitions, platform } = this.#runtime;
    for (const [partition, { history }] of partitions.held()) {
      const since = this.#order.since[partition];
      if (since && history && RowLog.of(history).keepAfter(since)) await letOthersRun(platform);
    }
  }

  #writerOf(kind: ObjectKind): ObjectWriter {
    let writer = this.#writers.get(kind);
    if (writer === undefined)
      this.#writers.set(kind, (writer = new ObjectWriter(this.#archive.gzip)));
    return writer;
  }

  async #endBlock(writer: ObjectWriter): Promise<void> {
    const { platform } = this.#runtime;
    const compressed = writer.endBlock();
    if (--this.#blocksLeft > 0) return;
    const before = platform.clock.now();
    await letOthersRun(platform);
    const turnMs = platform.clock.now() - before;
    this.#blocksLeft = Math.min(blocksPerTurnMax, turnMs / turnMsPerBlock);
    // More blocks would hold up the disk, which shares the threads.
    await compressed;
  }

  /** Begins to store the unfinished object of a kind, and waits until there is room for another. */
  async #put(kind: ObjectKind): Promise<void> {
    const writer = this.#writerOf(kind);
    this.#writers.delete(kind);
    if (writer.rawBytes === 0) return;
    const put = this.#store(kind, writer);
    // The failure is thrown when the upload is awaited.
    put.catch(() => undefined);
    this.#puts.push(put);
    await this.#puts.at(-1 - putsMax);
  }

  async #store(kind: ObjectKind, writer: ObjectWriter): Promise<SavedObject> {
    const { number, generation } = this.#order;
    const key = dataKey(number, generation, this.#runtime.platform.ids.unique());
    const partitions = encodePartitions(writer.partitions);
    const bytes = await writer.finish();
    await this.#archive.put(key, bytes);
    return { key, kind, number, bytes: bytes.length, partitions };
  }
}

/** The size of the keys of a large upload, which shows how much of it was growth. */
function* reachedBytesOf(
  replica: { stateBytes(name: EntityName): number },
  changes: Changes | undefined,
  written: number,
): Generator<void, number> {
  if (changes === undefined || written <= chainLimits.changeBytesMin) return 0;
  let bytes = 0;
  for (const [at, name] of changes.names.entries()) {
    bytes += replica.stateBytes(name);
    if ((at + 1) % sliceKeys === 0) yield;
  }
  return bytes;
}

/** @throws LatticeError `failed_precondition` unless this node sees the coordinator's bucket */
export async function checkShared(archive: Archive, { self, fence }: Runtime): Promise<void> {
  if ((await archive.readHead())?.head.genesis === fence.generation?.genesis) return;
  throw new LatticeError(
    "failed_precondition",
    `${self} does not find this cluster's head in ${archive.url}: all nodes need the same bucket, ` +
      "and a folder must be shared by their machines",
  );
}
