/**
 * The refused sends of the entities that this node leads. It follows their commits, so counting
 * costs nothing and listing looks only at the entities that keep some.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import type { FailedSend, FailedSends } from "../../state/envelope/failed-sends.ts";

/** An entity with refused sends. */
export interface RefusedSender {
  readonly name: EntityName;
  /** Oldest first; never empty. */
  readonly sends: readonly FailedSend[];
}

interface Entry extends RefusedSender {
  /** What `sends` was computed from, which takes too long to repeat with every commit. */
  readonly failures: FailedSends;
}

export class FailedSendIndex {
  readonly #partitions = new Map<PartitionId, Map<EntityName, Entry>>();
  #count = 0;

  /** Of sends, not of senders. */
  get count(): number {
    return this.#count;
  }

  *senders(): Iterable<RefusedSender> {
    for (const entries of this.#partitions.values()) yield* entries.values();
  }

  /** The committed state of an entity that this node leads moved on. */
  entityChanged(partition: PartitionId, { name, outbox: { failures } }: Entity): void {
    // Fast path: most clusters have none.
    if (this.#count === 0 && failures.kept.length === 0) return;
    const entries = this.#partitions.get(partition);
    const known = entries?.get(name);
    if (known?.failures === failures) return;
    const sends = failures.shown;
    this.#count += sends.length - (known?.sends.length ?? 0);
    if (sends.length === 0) entries?.delete(name);
    else {
      const entry = { name, sends, failures };
      this.#partitions.set(partition, (entries ?? new Map<EntityName, Entry>()).set(name, entry));
    }
  }

  /** This node no longer leads the partition. */
  partitionEnded(partition: PartitionId): void {
    const entries = this.#partitions.get(partition);
    for (const { sends } of entries?.values() ?? []) this.#count -= sends.length;
    this.#partitions.delete(partition);
  }
}
