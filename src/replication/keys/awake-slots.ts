/** The entities that a copy holds as objects: how much memory they take, and which are idle. */
import type { EntityName } from "../../model/ids.ts";
import type { AnyEntity, ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";
import type { Slot } from "./slot.ts";

/** The estimated memory of a slot with an empty entity. */
const emptyBytes = 400;
/** Objects take about this many times the size of their encoding. Tables are always bytes. */
const objectFactor = 4;
/** The summaries of a table's pages take about this share of the rows that are only on disk. */
const unreadShare = 0.02;
/**
 * An entity with call records stays awake for this many idle rounds. By then most records have
 * expired, whereas packed ones remain until the entity is next used.
 */
const roundsWithCalls = 4;
/** An entity stays awake one more round for so many bytes of day records, since waking decodes them all. */
const dayBytesPerRound = 4 * 1024;

/** Which entities grow older in a round: all, or only the deleted and expired ones. */
export type Aging = "all" | "ended";

export class AwakeSlots<E extends ReplicatedEntity<E>> {
  readonly #slots = new Map<EntityName, Slot<E>>();
  #bytes = 0;
  /** The entities that were deleted or expired at some time since `ended` last looked. */
  #ended: Set<EntityName> | undefined = undefined;
  /** The entities that have yet to grow older in the current round. */
  #unaged: Iterator<readonly [EntityName, Slot<E>], undefined> | undefined = undefined;
  #unagedCount = 0;

  get size(): number {
    return this.#slots.size;
  }
  /** The estimated memory that the entities take. */
  get bytes(): number {
    return this.#bytes;
  }

  get isAging(): boolean {
    return this.#unaged !== undefined;
  }

  names(): IterableIterator<EntityName> {
    return this.#slots.keys();
  }

  [Symbol.iterator](): IterableIterator<readonly [EntityName, Slot<E>]> {
    return this.#slots.entries();
  }

  add(name: EntityName, slot: Slot<E>): void {
    this.#slots.set(name, slot);
    this.changed(name, slot);
  }

  delete(name: EntityName, slot: Slot<E>): void {
    this.#slots.delete(name);
    this.#ended?.delete(name);
    this.#bytes -= slot.heapBytes;
    slot.heapBytes = 0;
  }

  /** Notes that the slot's committed state has changed. */
  changed(name: EntityName, slot: Slot<E>): void {
    if (slot.committed?.hasEnded === true) (this.#ended ??= new Set()).add(name);
    this.weigh(slot);
  }

  /** Updates the estimate of the slot's memory. */
  weigh(slot: Slot<E>): void {
    const bytes = slot.committed === undefined ? 0 : memoryOf(slot.committed);
    if (bytes === slot.heapBytes) return;
    this.#bytes += bytes - slot.heapBytes;
    slot.heapBytes = bytes;
  }

  /** The deleted and expired entities; of very many, those that ended or woke first. */
  *ended(): Generator<readonly [EntityName, Slot<E>]> {
    let left = limits.sliceKeys;
    for (const name of this.#ended ?? []) {
      if (left-- === 0) return;
      const slot = this.#slots.get(name);
      if (slot?.committed?.hasEnded === true) yield [name, slot];
      else this.#ended!.delete(name);
    }
  }

  /**
   * Ends a round, and returns the aging entities that were neither read nor changed in it. Many
   * entities age in slices, one for each call while `isAging`.
   */
  endRound(aging: Aging): (readonly [EntityName, Slot<E>])[] {
    const idle = [];
    for (const entry of aging === "all" ? this.#nextUnaged() : this.ended()) {
      const slot = entry[1];
      if (slot.idleRounds >= roundsAwake(slot)) idle.push(entry);
      slot.idleRounds += 1;
    }
    return idle;
  }

  *#nextUnaged(): Generator<readonly [EntityName, Slot<E>]> {
    if (!this.isAging) this.#unagedCount = this.size;
    const unaged = (this.#unaged ??= this.#slots.entries());
    for (let count = 0; count < limits.sliceKeys && this.#unagedCount > 0; count++) {
      this.#unagedCount -= 1;
      const entry = unaged.next().value;
      if (entry !== undefined) yield entry;
    }
    if (this.#unagedCount === 0) this.#unaged = undefined;
  }

  /**
   * Yields the entities, roughly the least recently used first. This is the second-chance
   * algorithm: an entity that was used since its last turn goes to the back of the queue.
   */
  *leastUsed(): Generator<readonly [EntityName, Slot<E>]> {
    let chancesLeft = Math.min(this.#slots.size, limits.sliceKeys);
    for (const [name, slot] of this.#slots) {
      if (chancesLeft-- > 0 && slot.idleRounds === 0) {
        slot.idleRounds = 1;
        this.#slots.delete(name);
        this.#slots.set(name, slot);
      } else yield [name, slot];
    }
  }
}

function memoryOf(entity: AnyEntity): number {
  const { byteSize, tableBytes } = entity;
  const unreadBytes = tableBytes === 0 ? 0 : (entity.unreadBytes ?? 0);
  const rowBytes = tableBytes - unreadBytes + Math.ceil(unreadShare * unreadBytes);
  return emptyBytes + objectFactor * (byteSize - tableBytes) + rowBytes;
}

function roundsAwake({ retryBytes, dayBytes }: { retryBytes: number; dayBytes: number }): number {
  return retryBytes + dayBytes === 0 ? 1 : roundsWithCalls + dayBytes / dayBytesPerRound;
}
