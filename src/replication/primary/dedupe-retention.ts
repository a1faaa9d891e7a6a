/**
 * Tracks when a partition may forget the records that deduplicate calls. Its *watermark* is a
 * replicated time that only increases. No primary runs a deduplicated call that expires before it,
 * so once it is committed, such calls can be forgotten. It stays some seconds behind the primary's
 * clock; safety does not depend on any clock.
 *
 * A primary retries the calls in an entity's outbox for as long as it takes. So that targets can
 * eventually forget them, each attempt expires: a minute after the sending commit or at the
 * partition's committed *delivery deadline*, whichever is later. A later primary can thus tell from
 * its copy when all attempts of its predecessors are over.
 *
 * This file also tracks which entities keep records of more than their last call, and how many
 * bytes those take.
 */
import type { EntityName } from "../../model/ids.ts";
import type { WatermarkEntry } from "../../wire/replication-messages.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import type { Slot } from "../keys/slot.ts";

export class DedupeRetention<E extends ReplicatedEntity<E>> {
  #watermark: WatermarkEntry = { time: 0, deliveryDeadline: 0, position: 0 };
  #committed = 0;
  #committedDeliveryDeadline = 0;
  #retryBytes = 0;
  /** The watermark at which the call records of all packed entities have expired. */
  #packedUntil = -Infinity;
  /** Whether a deleted entity waits for a later watermark before it can be removed. */
  isAwaited = false;
  /** The entities that keep retry records for more than their last call. */
  readonly #remembering = new Map<EntityName, Slot<E>>();
  /** Those of them that have yet to drop what expired before the committed watermark. */
  #unexpired: EntityName[] | undefined = undefined;

  /**
   * The newest watermark (the expiry cutoff for deduplicated calls) with its log position, whether
   * committed or not.
   */
  get watermark(): WatermarkEntry {
    return this.#watermark;
  }

  /**
   * The newest watermark, in milliseconds of cluster time. Deduplicated calls that expire before it
   * do not run.
   */
  get time(): number {
    return this.#watermark.time;
  }

  /** The time of the newest committed watermark. Calls that expired before it may be forgotten. */
  get committed(): number {
    return this.#committed;
  }

  /**
   * The newest committed delivery deadline, in cluster time. Attempts to deliver outbox calls may
   * be given an expiry as late as this.
   */
  get committedDeliveryDeadline(): number {
    return this.#committedDeliveryDeadline;
  }

  /** The estimated size of the call records that committed entities keep for answering retries, without day records. */
  get retryBytes(): number {
    return this.#retryBytes;
  }

  get packedUntil(): number {
    return this.#packedUntil;
  }

  /** Whether advancing the watermark could free a call record or a deleted entity. */
  get isDue(): boolean {
    return this.isAwaited || this.#remembering.size > 0 || this.time < this.#packedUntil;
  }

  set(watermark: WatermarkEntry): void {
    this.#watermark = watermark;
    this.isAwaited = false;
  }

  /** Recounts the size of an entity's call records after its committed state has changed. */
  note(name: EntityName, slot: Slot<E>): void {
    const all = slot.committed?.retryBytes ?? 0;
    const dayBytes = all === 0 ? 0 : (slot.committed!.dayBytes ?? 0);
    const bytes = all - dayBytes;
    if (bytes === slot.retryBytes && dayBytes === slot.dayBytes) return;
    this.#retryBytes += bytes - slot.retryBytes;
    slot.retryBytes = bytes;
    slot.dayBytes = dayBytes;
    if (all > 0) this.#remembering.set(name, slot);
    else this.#remembering.delete(name);
  }

  /** Drops the deduplication records that expired while the entity was idle and stored as bytes. */
  catchUp(name: EntityName, slot: Slot<E>): void {
    if (slot.committed!.retryBytes === 0) return;
    slot.committed!.expireCalls(this.#committed);
    this.note(name, slot);
  }

  /** Notes that the positions below `count` are committed. Returns whether they raise the watermark. */
  advance(count: number): boolean {
    const { time, deliveryDeadline, position } = this.#watermark;
    if (position >= count) return false;
    this.#committedDeliveryDeadline = deliveryDeadline;
    if (time <= this.#committed) return false;
    this.#committed = time;
    this.#unexpired = [...this.#remembering.keys()].reverse();
    return true;
  }

  /** Whether `expire` has work left. */
  get isExpiring(): boolean {
    return this.#unexpired !== undefined;
  }

  /**
   * Drops the expired call records of so many entities, the oldest first. It does no harm to keep
   * them for longer.
   * @param views is told of each entity before it changes
   */
  expire(count: number, views: { preserve(name: EntityName): void }): void {
    for (const name of this.#unexpired?.splice(-count) ?? []) {
      const slot = this.#remembering.get(name);
      if (slot === undefined) continue;
      views.preserve(name);
      slot.committed?.expireCalls(this.#committed);
      slot.tip?.expireCalls(this.#committed);
      this.note(name, slot);
    }
    if (this.#unexpired?.length === 0) this.#unexpired = undefined;
  }

  /** Keeps the watermark moving up to `until`, so that a packed entity's call records expire. */
  notePacked(until: number): void {
    this.#packedUntil = Math.max(this.#packedUntil, until);
  }

  /** Resets the accounting of call records, because a full image replaces all entities. */
  clear(): void {
    this.#remembering.clear();
    this.#unexpired = undefined;
    this.#retryBytes = 0;
    this.#committed = 0;
    this.#committedDeliveryDeadline = 0;
  }
}
