/**
 * An index of the failed sends of the entities that this node leads. It is updated on each commit,
 * so counting is free and listing visits only entities that have such calls.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { LedKeys } from "../../model/led-keys.ts";
import { fillingShare, type FillingRoom } from "../../runtime/outbox/failed-room.ts";
import type { Entity } from "../../state/entity.ts";
import { parkedBytesMax } from "../../state/envelope/parked-sends.ts";

/** A snapshot of the failed sends of an entity that keeps some. */
interface Entry extends Pick<Entity["outbox"], "oldRefusals" | "parked"> {
  readonly name: EntityName;
  readonly count: number;
}

export class FailedSendIndex {
  readonly #entries = new LedKeys<Entry>();
  #count = 0;

  /** The total number of failed sends. */
  get count(): number {
    return this.#count;
  }

  senders(): Iterable<Entry> {
    return this.#entries.values();
  }

  *fillingRooms(): Generator<FillingRoom> {
    for (const { name: key, parked } of this.senders()) {
      for (const [targetFunction, bytes] of parked.bytesByFunction) {
        const share = bytes / parkedBytesMax;
        if (share >= fillingShare) yield { type: "calls", key, targetFunction, share };
      }
    }
  }

  /** Updates the index after a commit to an entity that this node leads. */
  entityChanged(partition: PartitionId, { name, outbox }: Entity): void {
    const { oldRefusals, parked } = outbox;
    // Fast path: most clusters have none.
    if (this.#count + oldRefusals.kept.length + parked.sends.count === 0) return;
    const known = this.#entries.get(partition, name);
    if (known?.oldRefusals === oldRefusals && known.parked === parked) return;
    const count = outbox.failedCount;
    this.#count += count - (known?.count ?? 0);
    if (count === 0) this.#entries.delete(partition, name);
    else this.#entries.set(partition, name, { name, count, oldRefusals, parked });
  }

  /** Forgets the failed sends of a partition that this node no longer leads. */
  partitionEnded(partition: PartitionId): void {
    for (const { count } of this.#entries.take(partition)) this.#count -= count;
  }
}
