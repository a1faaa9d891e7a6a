/**
 * An index of the permanently refused `ctx.send` calls of the entities that this node leads. It is
 * updated on each commit, so counting is free and listing visits only entities that have such
 * calls.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import type { Entity } from "../../state/entity.ts";

/** A snapshot of the failed sends of an entity that keeps some, or has dropped some. */
interface Entry extends Pick<Entity["outbox"], "failures" | "parked"> {
  readonly name: EntityName;
  /** The number of sends that are kept. */
  readonly count: number;
}

export class FailedSendIndex {
  readonly #entries = new LedKeys<Entry>();
  #count = 0;
  #lostCount = 0;
  #evictedCount = 0;

  /** The total number of refused sends. */
  get count(): number {
    return this.#count;
  }

  /** The number of sends that were dropped for lack of room, and are not acknowledged. */
  get lostCount(): number {
    return this.#lostCount;
  }

  /** The number of older sends, which need no operator, that the keys with refusals have dropped so far. */
  get evictedCount(): number {
    return this.#evictedCount;
  }

  senders(): Iterable<Entry> {
    return this.#entries.values();
  }

  /** Updates the index after a commit to an entity that this node leads. */
  entityChanged(partition: PartitionId, { name, outbox: { failures, parked } }: Entity): void {
    // Fast path: most clusters have none.
    if (this.#count + this.#lostCount + failures.kept.length === 0 && !parked.needsOperator) return;
    const known = this.#entries.get(partition, name);
    if (known !== undefined) {
      if (known.failures === failures && known.parked === parked) return;
      this.#tally(known, -1);
    }
    const count = failures.shown.length + parked.sends.count;
    if (count + parked.lostCount === 0) this.#entries.delete(partition, name);
    else {
      const entry = { name, count, failures, parked };
      this.#tally(entry, 1);
      this.#entries.set(partition, name, entry);
    }
  }

  /** Forgets the refused sends of a partition that this node no longer leads. */
  partitionEnded(partition: PartitionId): void {
    for (const entry of this.#entries.take(partition)) this.#tally(entry, -1);
  }

  #tally({ count, parked }: Entry, sign: 1 | -1): void {
    this.#count += sign * count;
    this.#lostCount += sign * parked.lostCount;
    if (count > parked.sends.count) this.#evictedCount += sign * parked.losses.acknowledged;
  }
}
