import type { EntityName, PartitionId } from "../../model/ids.ts";

/**
 * A set of entity names grouped by partition, so that a partition's names can be dropped when this
 * node stops leading it.
 */
export class LedEntities {
  /**
   * The names in each partition. Empty sets are kept, because they are usually needed again soon.
   */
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

  /** Removes and returns all names of a partition. */
  take(partition: PartitionId): Iterable<EntityName> {
    const names = this.#byPartition[partition] ?? new Set();
    this.#byPartition[partition] = undefined;
    this.#count -= names.size;
    return names;
  }
}
