import type { EntityName, PartitionId } from "../../model/ids.ts";

/** Entities of which something waits here while this node leads their partitions. */
export class LedEntities {
  /** Sets stay when they become empty: the next entity of a partition mostly comes soon. */
  readonly #byPartition: (Set<EntityName> | undefined)[] = [];
  #count = 0;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  has(partition: PartitionId, name: EntityName): boolean {
    return this.#byPartition[partition]?.has(name) === true;
  }

  add(partition: PartitionId, name: EntityName): void {
    const names = (this.#byPartition[partition] ??= new Set());
    if (names.has(name)) return;
    names.add(name);
    this.#count += 1;
  }

  delete(partition: PartitionId, name: EntityName): void {
    if (this.#byPartition[partition]?.delete(name) === true) this.#count -= 1;
  }

  /** Removes those of a partition that is led here no longer. */
  take(partition: PartitionId): Iterable<EntityName> {
    const names = this.#byPartition[partition] ?? new Set();
    this.#byPartition[partition] = undefined;
    this.#count -= names.size;
    return names;
  }
}
