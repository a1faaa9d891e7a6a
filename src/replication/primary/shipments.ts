/**
 * Decides which commits the followers may keep as bytes, and when the primary ships the images of their
 * entities instead (rule 38). An image is worth shipping if it costs less than applying its commits
 * on every follower.
 */
import { byteCountOf } from "../../model/cold-image.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Commit, ImageEntity, Shipment } from "../../wire/replication-messages.ts";
import type { Copy } from "../copy/copy.ts";
import type { Slot } from "../keys/slot.ts";
import type { ReplicatedEntity } from "../replicated-entity.ts";
import { limits } from "../timing.ts";

/** An image up to this size is worth shipping even for one commit. A larger one has to be earned. */
const freeImageBytes = 2 * 1024;
/** A packed image keeps its call records after they have expired, so only a few of those are free. */
const freeRetryBytes = 512;
const imageBytesMax = 64 * 1024;
/** A shipment is due once the records since the last one have this many times its size. */
const recordsPerImage = 8;
/** Applying so many records would wake more entities than a follower should keep as objects. */
const longTailCount = 64;
const unborn = { shippedBytes: 0, retryBytes: 0 };

export class Shipments<E extends ReplicatedEntity<E>> {
  readonly #copy: Copy<E>;
  readonly #tailBytesMin: number;
  /** Every record up to this position was shipped, or had to be applied. */
  #base = 0;
  /** The entities with records in the followers' tails, each with the position of its first. */
  #waiting = new Map<EntityName, number>();
  /** Marks the slots of those entities, which saves looking them up. */
  #mark = {};
  #recordBytes = 0;
  #recordCount = 0;
  /** The estimated size of the next shipment. */
  #imageBytes = 0;
  #dueBytes: number;

  constructor(copy: Copy<E>, tailBytesMin: number = limits.tailBytesMin) {
    this.#copy = copy;
    this.#tailBytesMin = this.#dueBytes = tailBytesMin;
  }

  get isDue(): boolean {
    return this.#recordBytes >= this.#dueBytes || this.#imageBytes >= limits.tailBytesMax;
  }

  /**
   * Lets the record at the newest position wait in the tails, if its entities are worth their images.
   * The commit must have been applied to their tips, unless it is plain.
   * @param slot that of the commit's entity, unless it is a transaction
   */
  mayWait(commit: Commit, slot: Slot<E> | undefined, recordBytes: number): boolean {
    if (commit.parts === undefined) {
      if (!isWorthAnImage(commit, slot!, recordBytes)) return false;
      this.#add(commit.entity, slot!);
    } else {
      const { store } = this.#copy;
      const isWorth = (part: Commit): boolean =>
        isWorthAnImage(part, store.peek(part.entity)!, part.delta.length);
      if (!commit.parts.every(isWorth)) return false;
      for (const { entity } of commit.parts) this.#add(entity, store.peek(entity)!);
    }
    this.#recordBytes += recordBytes;
    this.#recordCount += 1;
    return true;
  }

  #add(name: EntityName, slot: Slot<E>): void {
    if (slot.shipment === this.#mark) return;
    slot.shipment = this.#mark;
    this.#waiting.getOrInsert(name, this.#copy.position);
    this.#imageBytes += (slot.tip ?? slot.committed ?? unborn).shippedBytes;
  }

  /**
   * Notes that the commit at the newest position is applied at once. Returns the position up to which
   * a follower must first have applied its tail.
   */
  passes({ entity, parts, kind }: Commit): number {
    const waiting = this.#waiting;
    if (waiting.size === 0) return this.#base;
    const meets = parts?.some((part) => waiting.has(part.entity)) ?? waiting.has(entity);
    // A reaping changes how later entities begin.
    if (meets || kind === "reap") this.#skip();
    return this.#base;
  }

  /** Like `take`, but leaves the tails to be applied if they are short, with hardly more than a record for each entity. */
  takeEarly(): Shipment | undefined {
    if (this.#recordCount >= Math.min(longTailCount, 2 * this.#waiting.size)) return this.take();
    this.#skip();
    return undefined;
  }

  /** Leaves all records so far to be applied. */
  #skip(): void {
    this.#restart(this.#copy.position, new Map());
  }

  /** Returns the images of the entities with committed records in the tails, if there are any. */
  take(): Shipment | undefined {
    const copy = this.#copy;
    const [base, position, waiting] = [this.#base, copy.committed - 1, this.#waiting];
    const entities: ImageEntity[] = [];
    let bytes = 0;
    for (const [name, first] of waiting) {
      if (first > position) break;
      const entity = copy.store.ship(name);
      if (entity === undefined) continue;
      const imageBytes = byteCountOf(entity.image);
      const slot = imageBytes > freeRetryBytes ? copy.store.peek(name) : undefined;
      if (slot !== undefined) slot.earnedBytes = Math.max(0, slot.earnedBytes - imageBytes);
      entities.push(entity);
      bytes += imageBytes;
      if (bytes <= 2 * limits.tailBytesMax) continue;
      // So many records were committed at once that the message would hold up all others.
      this.#skip();
      return undefined;
    }
    if (entities.length === 0) return undefined;
    const left = new Map<EntityName, number>();
    for (const { commit, position: at } of copy.log())
      if (at >= (waiting.get(commit.entity) ?? Infinity)) left.getOrInsert(commit.entity, at);
    this.#restart(position, left);
    const dueBytes = Math.min(recordsPerImage * bytes, limits.tailBytesMax);
    this.#dueBytes = Math.max(this.#tailBytesMin, dueBytes);
    return { base, position, entities };
  }

  #restart(base: number, waiting: Map<EntityName, number>): void {
    this.#base = base;
    this.#waiting = waiting;
    this.#mark = {};
    this.#recordBytes = this.#recordCount = this.#imageBytes = 0;
  }
}

function isWorthAnImage<E extends ReplicatedEntity<E>>(
  { kind }: Commit,
  slot: Slot<E>,
  recordBytes: number,
): boolean {
  // Followers apply large values without decoding them, and an image would send them again.
  if (kind !== undefined || recordBytes > freeImageBytes) return false;
  const { shippedBytes, retryBytes } = slot.tip ?? slot.committed ?? unborn;
  if (shippedBytes <= freeImageBytes && retryBytes <= freeRetryBytes) return true;
  if (shippedBytes > imageBytesMax) return false;
  slot.earnedBytes = Math.min(slot.earnedBytes + recordBytes, 2 * shippedBytes);
  return slot.earnedBytes >= shippedBytes;
}
