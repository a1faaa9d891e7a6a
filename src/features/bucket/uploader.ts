/** Uploads what has changed in the partitions that this node holds of a cut. Calls go on meanwhile. */
import { bytesOf } from "../../model/cold-image.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { StreamPosition } from "../../wire/replication-messages.ts";
import type { FrozenPartition, HeldCuts } from "../backup/held-cuts.ts";
import type { Archive } from "./archive.ts";
import { ObjectWriter, type SavedRecord } from "./format/data-object.ts";
import { dataKey, encodePartitions, type ObjectKind, type SavedObject } from "./format/instant.ts";
import type { Uploaded, UploadedPartition } from "./next-instant.ts";
import type { UploadOrder } from "./requests.ts";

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

type History = NonNullable<NonNullable<ReturnType<Runtime["partitions"]["replica"]>>["history"]>;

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
    return { partitions, objects: await Promise.all(this.#puts) };
  }

  async #save(partition: PartitionId): Promise<UploadedPartition> {
    const { partitions, platform } = this.#runtime;
    const { cut, isCheckpoint } = this.#order;
    const frozen = this.#cuts.partOf(cut, partition);
    const { at: mark, watermark, newIncarnation } = frozen;
    const replica = partitions.replica(partition)!;
    const changes = changesOf(replica.history, mark, this.#order.since[partition]);
    const names = frozen.forked === undefined ? changes?.names : frozen.forked.changed;
    const isWhole = names === undefined;
    const kind = isWhole ? "base" : isCheckpoint ? "checkpoint" : "changes";
    let bytes = 0;
    for (const name of names ?? frozen.copy.names()) {
      const commits = changes && commitsOf(frozen, changes, name);
      const writer = this.#writerOf(kind);
      const before = writer.rawBytes;
      if (commits === undefined) {
        for (const { image, summary } of frozen.copy.takeImages([name]))
          writer.add({ partition, name, image: bytesOf(image), summary });
      } else for (const commit of commits) writer.add({ partition, name, commit });
      bytes += writer.rawBytes - before;
      if (writer.blockBytes < blockBytes) continue;
      await (writer.rawBytes < objectBytes ? this.#endBlock(writer) : this.#put(kind));
      // A cut that was dropped meanwhile would show the current state.
      this.#cuts.partOf(cut, partition);
    }
    this.#cuts.release(cut, partition);
    this.#scanCount += replica.entityCount;
    if (this.#scanCount > scanCountMax) {
      this.#scanCount = 0;
      await letOthersRun(platform);
    }
    return { partition, mark, watermark, newIncarnation, isWhole, bytes };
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

interface Changes {
  readonly history: History;
  readonly since: StreamPosition;
  readonly names: Iterable<EntityName>;
}

/** What a live copy knows to have changed, unless it has been replaced by one without the cut's `mark`. */
function changesOf(
  history: History | undefined,
  mark: StreamPosition,
  since: StreamPosition | null | undefined,
): Changes | undefined {
  if (!since || history?.includes(mark) !== true) return undefined;
  const names = history.changedSince(since);
  return names && { history, since, names };
}

/** The commits that bring a key with large tables from `since` to the cut, if they are all kept. */
function commitsOf(
  { copy }: FrozenPartition,
  { history, since }: Changes,
  name: EntityName,
): readonly Extract<SavedRecord, { commit: unknown }>["commit"][] | undefined {
  const recent = history.commitsSince(name, since);
  const entity = recent && copy.glance(name);
  return entity && recent.filter(({ writer, sequence }) => entity.includes(writer, sequence));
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
