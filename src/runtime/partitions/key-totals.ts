/**
 * Running totals of the memory that a node's keys take. Reading them asks only the partitions that
 * were touched since the last time, instead of all thousand. The end of an eviction touches nothing,
 * as it does not change what is left to evict; other figures show it within a round.
 */
import type { PartitionId } from "../../model/ids.ts";
import { noMemory, type CopyMemory } from "../../replication/keys/copy-memory.ts";

type Replicas = readonly ({ readonly memory: CopyMemory } | undefined)[];

const figures = Object.keys(noMemory) as (keyof CopyMemory)[];

export class KeyTotals {
  readonly #replicas: Replicas;
  readonly #sum: Record<keyof CopyMemory, number> = { ...noMemory };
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

  get sum(): CopyMemory {
    for (const partition of this.#touched.splice(0)) {
      const before = this.#counted[partition]!;
      const now = this.#replicas[partition]?.memory ?? noMemory;
      for (const figure of figures) this.#sum[figure] += now[figure] - before[figure];
      this.#counted[partition] = now;
      this.#isTouched[partition] = 0;
    }
    return this.#sum;
  }
}
