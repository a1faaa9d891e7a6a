/** Tells which partitions' marks may have changed since an earlier moment, without visiting their replicas. */
import type { PartitionId } from "../../model/ids.ts";

export class MarkedPartitions {
  /** How many changes there have been. It names the present moment. */
  count = 0;
  /** The `count` after each partition's latest change. */
  readonly #changedAt: Float64Array;

  constructor(partitionCount: number) {
    this.#changedAt = new Float64Array(partitionCount);
  }

  note(partition: PartitionId): void {
    this.#changedAt[partition] = ++this.count;
  }

  since(count: number): PartitionId[] {
    const changed: PartitionId[] = [];
    if (count === this.count) return changed;
    const changedAt = this.#changedAt;
    for (let partition = 0; partition < changedAt.length; partition++)
      if (changedAt[partition]! > count) changed.push(partition);
    return changed;
  }
}
