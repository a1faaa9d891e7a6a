/**
 * The watermark of a partition: a time that is part of its stream and only rises. No protected call
 * runs that ends before it, whoever leads, so that once it is committed nobody has to remember such
 * a call. It stays some seconds behind the clock of the primary that sets it; safety does not
 * depend on any clock.
 *
 * Whoever leads an entity retries the calls in its outbox for as long as it takes. So that targets
 * can forget them one day, each attempt has an end, and none ends after the partition's *delivery
 * deadline*, as far as that is known to be committed: a later primary can tell from its copy when
 * all attempts of its predecessors are over.
 *
 * This file also tracks what a copy remembers for retries: which entities remember more than their
 * last call, and how many bytes that takes.
 */
import type { EntityName } from "../../model/ids.ts";
import type { WatermarkEntry } from "../../wire/replication-messages.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import type { Slot } from "../copy/slot.ts";

export class CallMemory<E extends ReplicatedEntity<E>> {
  #watermark: WatermarkEntry = { time: 0, deliveryDeadline: 0, position: 0 };
  #committed = 0;
  #committedDeliveryDeadline = 0;
  #retryBytes = 0;
  /** Something waits for the watermark to move: a remembered call, or a deleted entity. */
  isDue = false;
  /** Entities that remember more than the last call. */
  readonly #remembering = new Map<EntityName, Slot<E>>();

  /** The newest one with its place in the stream, committed or not. */
  get watermark(): WatermarkEntry {
    return this.#watermark;
  }

  /** Before it no call runs: in milliseconds of the cluster's time. */
  get time(): number {
    return this.#watermark.time;
  }

  /** The newest one that is known to be committed: calls that ended before it are forgotten. */
  get committed(): number {
    return this.#committed;
  }

  /** Calls that an entity here sends may end up to here. */
  get committedDeliveryDeadline(): number {
    return this.#committedDeliveryDeadline;
  }

  /** Estimated bytes that the known-committed part remembers of calls that may come again. */
  get retryBytes(): number {
    return this.#retryBytes;
  }

  set(watermark: WatermarkEntry): void {
    this.#watermark = watermark;
    this.isDue = false;
  }

  /** The known-committed form of an entity has changed. */
  note(name: EntityName, slot: Slot<E>): void {
    const bytes = slot.committed?.retryBytes ?? 0;
    if (bytes === slot.retryBytes) return;
    this.#retryBytes += bytes - slot.retryBytes;
    slot.retryBytes = bytes;
    if (bytes > 0) {
      this.#remembering.set(name, slot);
      this.isDue = true;
    } else this.#remembering.delete(name);
  }

  /** An entity was packed while the watermark moved: it forgets what it would have. */
  catchUp(name: EntityName, slot: Slot<E>): void {
    if (slot.committed!.retryBytes === 0) return;
    slot.committed!.expireCalls(this.#committed);
    this.note(name, slot);
  }

  /** The entities that `advance` may change. */
  aboutToForget(count: number): Iterable<EntityName> {
    const { time, position } = this.#watermark;
    return position < count && time > this.#committed ? this.#remembering.keys() : [];
  }

  /** Positions below `count` are committed: forgets calls that can no longer run. */
  advance(count: number): void {
    const { time, deliveryDeadline, position } = this.#watermark;
    if (position >= count) return;
    this.#committedDeliveryDeadline = deliveryDeadline;
    if (time <= this.#committed) return;
    this.#committed = time;
    for (const [name, slot] of this.#remembering) {
      slot.committed?.expireCalls(time);
      slot.tip?.expireCalls(time);
      this.note(name, slot);
    }
    if (this.#retryBytes > 0) this.isDue = true;
  }

  /** All entities are replaced by others. */
  clear(): void {
    this.#remembering.clear();
    this.#retryBytes = 0;
    this.#committed = 0;
    this.#committedDeliveryDeadline = 0;
  }
}
