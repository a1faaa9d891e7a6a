/**
 * An index of the permanently refused `ctx.send` calls of the entities that this node leads. It is
 * updated on each commit, so counting is free and listing visits only entities that have such
 * calls.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import type { FailedSend, FailedSends } from "../../state/envelope/failed-sends.ts";

/** An entity that has permanently refused `ctx.send` calls on record. */
export interface RefusedSender {
  readonly name: EntityName;
  /** The entity's refused sends, oldest first. Never empty. */
  readonly sends: readonly FailedSend[];
}

interface Entry extends RefusedSender {
  /**
   * The stored failures that `sends` was computed from, kept to avoid recomputing it on every
   * commit.
   */
  readonly failures: FailedSends;
}

export class FailedSendIndex {
  readonly #partitions = new Map<PartitionId, Map<EntityName, Entry>>();
  #count = 0;

  /** The total number of refused sends. */
  get count(): number {
    return this.#count;
  }

  *senders(): Iterable<RefusedSender> {
    for (const entries of this.#partitions.values()) yield* entries.values();
  }

  /** Updates the index after a commit to an entity that this node leads. */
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

  /** Forgets the refused sends of a partition that this node no longer leads. */
  partitionEnded(partition: PartitionId): void {
    const entries = this.#partitions.get(partition);
    for (const { sends } of entries?.values() ?? []) this.#count -= sends.length;
    this.#partitions.delete(partition);
  }
}
