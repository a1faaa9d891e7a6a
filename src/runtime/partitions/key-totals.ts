/**
 * Running totals of the memory that a node's keys take. Reading them asks only the partitions that
 * were touched since the last time, instead of all thousand. The end of an eviction touches nothing,
 * as it does not change what is left to evict; other figures show it within a round.
 */
import type { PartitionId } from "../../model/ids.ts";
import { noMemory, type CopyMemory } from "../../replication/keys/copy-memory.ts";

type Replicas = readonly ({ readonly memory: CopyMemory } | undefined)[];

export class KeyTotals {
  readonly #replicas: Replicas;
  #sum = noMemory;
  /** What each partition contributes to the sum. */
  readonly #counted: CopyMemory[];
  readonly #isTouched: Uint8Array;
  readonly #touched: PartitionId[] = [];

  constructor(replicas: Replicas) {
    this.#replicas = replicas;
    this.#counted = replicas.map(() => noMemory);
    this.#isTouched = new Uint8Array(replicas.length);
  }

  /** Notes that the keys of a partition may have changed in size or form. */
  touch(partition: PartitionId): void {
    if (this.#isTouched[partition] === 1) return;
    this.#isTouched[partition] = 1;
    this.#touched.push(partition);
  }

  /** Asks all partitions, for figures that must be exact. */
  recount(): CopyMemory {
    for (let partition = 0; partition < this.#replicas.length; partition++) this.touch(partition);
    return this.sum;
  }

  get sum(): CopyMemory {
    for (const partition of this.#touched.splice(0)) {
      const before = this.#counted[partition]!;
      const now = this.#replicas[partition]?.memory ?? noMemory;
      this.#sum = replaced(this.#sum, before, now);
      this.#counted[partition] = now;
      this.#isTouched[partition] = 0;
    }
    return this.#sum;
  }
}

/** Replaces one term of a sum. This runs for most calls of cold keys, and a loop over names is slow. */
function replaced(sum: CopyMemory, before: CopyMemory, now: CopyMemory): CopyMemory {
  return {
    awakeKeys: sum.awakeKeys + now.awakeKeys - before.awakeKeys,
    awakeBytes: sum.awakeBytes + now.awakeBytes - before.awakeBytes,
    packedKeys: sum.packedKeys + now.packedKeys - before.packedKeys,
    packedBytes: sum.packedBytes + now.packedBytes - before.packedBytes,
    evictingBytes: sum.evictingBytes + now.evictingBytes - before.evictingBytes,
    changeBytes: sum.changeBytes + now.changeBytes - before.changeBytes,
    coldKeys: sum.coldKeys + now.coldKeys - before.coldKeys,
    coldBytes: sum.coldBytes + now.coldBytes - before.coldBytes,
    indexBytes: sum.indexBytes + now.indexBytes - before.indexBytes,
  };
}
