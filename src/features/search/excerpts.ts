/**
 * Keeps the small fields of indexed keys on disk, so that an index can be built without reading
 * cold keys. An excerpt counts only while its key has not expired, and has the same digest, and so
 * the same commits.
 *
 *     record = layout u8 · name · digest · state bytes · excerpt
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { writeExcerpt } from "../../state/encoding/excerpt.ts";
import type { Entity } from "../../state/entity.ts";

/** Records of any other layout count as outdated. Raise it if the bytes of an excerpt change. */
const layout = 1;
/** A crash loses the excerpts of this long, so that the next start reads their keys. */
const lingerMs = 30_000;
const writer = new ByteWriter(16 * 1024);

export interface StoredExcerpt {
  readonly name: EntityName;
  readonly bytes: Uint8Array;
}

export class Excerpts {
  readonly #runtime: Runtime;
  readonly #files;
  /** How many current excerpts builds have found. */
  foundCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#files = runtime.disk?.openCache({
      name: "excerpts",
      lingerMs: runtime.buggify.excerptLingerMs ?? lingerMs,
      currentKey: (partition, record) => this.#ifCurrent(partition, record, "")?.name,
    });
  }

  save(partition: PartitionId, entity: Entity): void {
    const { disk } = this.#runtime;
    if (this.#files === undefined) return;
    if (disk?.failure !== undefined || entity.stateBytes === 0 || entity.isReserved) return;
    writer.truncate(0);
    writer.u8(layout);
    writer.string(entity.name);
    writer.f64(entity.digest);
    writer.varint(entity.stateBytes);
    writeExcerpt(writer, entity);
    this.#files.add(partition, writer.take());
  }

  /**
   * Yields the excerpts whose names begin with `prefix`. Each is current at that moment. For any
   * other record it yields `undefined`, so that the caller can pause.
   */
  *of(partition: PartitionId, prefix: string): Generator<StoredExcerpt | undefined, void> {
    for (const record of this.#files?.records(partition) ?? []) {
      const excerpt = this.#ifCurrent(partition, record, prefix);
      if (excerpt !== undefined) this.foundCount += 1;
      yield excerpt;
    }
  }

  /** Frees the disk space of a partition if this node has none of its keys. */
  dropIfEmpty(partition: PartitionId): void {
    const count = this.#runtime.partitions.replica(partition)?.entityCount ?? 0;
    if (count === 0) this.#files?.tidy(partition);
  }

  #ifCurrent(
    partition: PartitionId,
    record: Uint8Array,
    prefix: string,
  ): StoredExcerpt | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    const reader = new ByteReader(record);
    if (replica === undefined || reader.u8() !== layout) return undefined;
    const name = reader.string(record.length);
    if (!name.startsWith(prefix)) return undefined;
    const key = replica.awakeEntity(name) ?? replica.summary(name);
    if ((key?.expireAt ?? Infinity) <= this.#runtime.expiryNow()) return undefined;
    // Joining another cluster's copy can drop the code version without a commit, so sizes count too.
    const isCurrent = key?.digest === reader.f64() && key.stateBytes === reader.varint();
    return isCurrent ? { name, bytes: reader.raw(reader.remaining) } : undefined;
  }
}
