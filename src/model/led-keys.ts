import type { EntityName, PartitionId } from "./ids.ts";

/**
 * What a feature knows of the keys that this node leads. It is grouped by partition, so that all of
 * it can be dropped when the node stops leading one.
 */
export class LedKeys<T> {
  /** Empty maps are kept, because they are usually needed again soon. */
  readonly #byPartition: (Map<EntityName, T> | undefined)[] = [];
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get(partition: PartitionId, name: EntityName): T | undefined {
    return this.#byPartition[partition]?.get(name);
  }

  set(partition: PartitionId, name: EntityName, value: T): void {
    const keys = (this.#byPartition[partition] ??= new Map<EntityName, T>());
    this.#size -= keys.size;
    this.#size += keys.set(name, value).size;
  }

  /** Returns whether the key was there. */
  delete(partition: PartitionId, name: EntityName): boolean {
    const wasThere = this.#byPartition[partition]?.delete(name) === true;
    if (wasThere) this.#size -= 1;
    return wasThere;
  }

  /** Removes and returns the values of a partition. */
  take(partition: PartitionId): Iterable<T> {
    const keys = this.#byPartition[partition];
    this.#byPartition[partition] = undefined;
    this.#size -= keys?.size ?? 0;
    return keys?.values() ?? [];
  }

  *values(): Generator<T, void> {
    for (const keys of this.#byPartition) if (keys !== undefined) yield* keys.values();
  }
}
