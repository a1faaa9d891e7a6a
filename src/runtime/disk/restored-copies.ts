/** Rebuilds all copies of a starting node from its log records, within the node's memory. */
import { LatticeError } from "../../model/error.ts";
import { nodeOf, type NodeId, type PartitionId } from "../../model/ids.ts";
import { memoryShares, sharesAtStart } from "../../model/memory-shares.ts";
import type { Folder } from "../../platform/folder.ts";
import { letOthersRun, withPauses } from "../../platform/pause.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import { limits } from "../../replication/timing.ts";
import type { Copy } from "../../replication/copy/copy.ts";
import { pack } from "../../replication/copy/eviction.ts";
import type { Replay } from "../../replication/copy/replay.ts";
import type { Entity } from "../../state/entity.ts";
import { isOverfull, keyBudgetOf } from "../partitions/key-budget.ts";
import type { ColdReader } from "./cold-reader.ts";
import type { FirstBatch } from "./first-batch.ts";
import { PartitionRecords } from "./partition-records.ts";

/** A start packs about this much between two pauses. */
const packedAtOnceBytes = 2 * 1024 * 1024;

export interface RestoreOptions {
  readonly folder: Folder;
  readonly platform: NodePlatform;
  /** Reads cold keys. Without it, they are loaded into memory. */
  readonly cold?: ColdReader | undefined;
}

interface CopiesOptions extends RestoreOptions {
  /** Whether the log may hold more keys than its last process had in memory. */
  readonly mayHaveColdKeys: boolean;
}

export class RestoredCopies {
  readonly #images: ReadonlyMap<PartitionId, number>;
  readonly #options: CopiesOptions;
  readonly #partitions: Map<PartitionId, PartitionRecords>;
  #batchBytes: number;
  #awakeBytes = 0;
  #packedBytes = 0;

  /** @param images the address at which each partition's last complete, full image begins */
  constructor(images: ReadonlyMap<PartitionId, number>, first: FirstBatch, options: CopiesOptions) {
    first.settle(images);
    this.#partitions = first.partitions;
    this.#batchBytes = first.bytes;
    this.#images = images;
    this.#options = options;
  }

  add(partition: PartitionId, bytes: Uint8Array, address: number): void {
    let records = this.#partitions.get(partition);
    if (records === undefined) {
      records = new PartitionRecords(this.#images.get(partition), this.#options.cold);
      this.#partitions.set(partition, records);
    }
    try {
      this.#batchBytes += records.add(bytes, address);
    } catch (cause) {
      throw this.#unreadable(partition, cause);
    }
  }

  /** Applies the records that were added, if they fill a batch. */
  async applyFullBatch(): Promise<void> {
    if (this.#batchBytes < sharesAtStart.logRecords * this.#options.platform.heapBytesMax) return;
    this.#batchBytes = 0;
    let loadedBytes = 0;
    for (const [partition, records] of this.#partitions) {
      await this.#apply(partition, records);
      loadedBytes += records.loadedBytes;
    }
    if (loadedBytes > 0 && this.#options.mayHaveColdKeys) this.#checkRoom();
  }

  /** Applies the remaining records, and returns the partitions of the node `node`. */
  async finish(
    node: NodeId | undefined,
    progress: (done: number, all: number) => void,
  ): Promise<Map<PartitionId, Replay<Entity>>> {
    const replays = new Map<PartitionId, Replay<Entity>>();
    for (const [partition, records] of this.#partitions) {
      await this.#apply(partition, records, async (replay) => {
        const { copy } = replay;
        if (copy === undefined) return;
        await this.#pack(copy, Infinity);
        replay.end();
        // A former primary is likely to lead again, and reading its entities then would delay
        // calls and heartbeats. So would reading those of any large partition.
        if (copy.keys.size > limits.sliceKeys || nodeOf(copy.synced.process) === node)
          await withPauses(copy.store.loadCatalogInSteps(), this.#pause);
      });
      replays.set(partition, records.replay);
      progress(replays.size, this.#partitions.size);
      await this.#pause();
    }
    return replays;
  }

  /** Applies the collected records of a partition, and packs the keys that exceed the budget. */
  async #apply(
    partition: PartitionId,
    records: PartitionRecords,
    complete?: (replay: Replay<Entity>) => Promise<void>,
  ): Promise<void> {
    const { replay } = records;
    const ownBytes = (): number => replay.copy?.keys.memory.awakeBytes ?? 0;
    const otherBytes = this.#awakeBytes - ownBytes();
    const packedBytes = (): number => replay.copy?.keys.memory.packedBytes ?? 0;
    const otherPackedBytes = this.#packedBytes - packedBytes();
    const { platform } = this.#options;
    const { awakeBytes: bytesMax } = keyBudgetOf(platform.heapBytesMax);
    // Commits may stay unapplied in the memory that the keys will have later.
    const mayStack = (): boolean =>
      complete === undefined &&
      otherBytes + otherPackedBytes + packedBytes() <= memoryShares.keys * platform.heapBytesMax;
    try {
      await records.apply(this.#pause);
      // Packing more often than once a batch would decode a busy key again and again.
      while (replay.copy !== undefined) {
        await this.#pack(replay.copy, otherBytes + ownBytes() - bytesMax);
        if (mayStack() || !replay.copy.store.loadTall()) break;
        await this.#pause();
      }
      await complete?.(replay);
    } catch (cause) {
      throw this.#unreadable(partition, cause);
    }
    this.#awakeBytes = otherBytes + ownBytes();
    this.#packedBytes = otherPackedBytes + packedBytes();
  }

  /** Packs about so many bytes of a copy's keys, or all that may be packed. */
  async #pack(copy: Copy<Entity>, bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      const freedBytes = pack(copy, Math.min(left, packedAtOnceBytes));
      if (freedBytes < packedAtOnceBytes) return;
      left -= freedBytes;
      await this.#pause();
    }
  }

  readonly #pause = (): Promise<void> => letOthersRun(this.#options.platform);

  #checkRoom(): void {
    const { folder, platform } = this.#options;
    if (!isOverfull(platform, () => this.#awakeBytes + this.#packedBytes)) return;
    throw new LatticeError(
      "failed_precondition",
      `the data folder ${folder.path} holds more keys than fit in memory: start this node with ` +
        "coldKeys (--cold-keys) again, or give it more memory",
    );
  }

  #unreadable(partition: PartitionId, cause: unknown): LatticeError {
    // A cold key could not be read from disk, and that error names the file.
    if (cause instanceof LatticeError && cause.code === "failed_precondition") return cause;
    return new LatticeError(
      "failed_precondition",
      `the data folder ${this.#options.folder.path} holds state that this version cannot read ` +
        `(partition ${partition}): start the version that wrote it, or use another folder`,
      { cause },
    );
  }
}
