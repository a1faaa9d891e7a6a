/** Feeds the index of a function with the committed state of its keys in one partition. */
import { computeValues, type Computed } from "./indexed-values.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import type { SortedList } from "./query/sorted-list.ts";
import type { Entity } from "../../state/entity.ts";

/** Decoding this many bytes of a packed key takes about as long as indexing a key. */
const bytesPerKey = 512;

interface IndexTarget {
  readonly partition: PartitionId;
  /** The list in which the partition keeps itself under the time at which its next key expires. */
  readonly expiring: SortedList<PartitionIndex>;
  store(key: string, computed: Computed): void;
}

export class PartitionIndex {
  /** Tells partitions apart in `IndexTarget.expiring`. */
  readonly key: string;
  readonly #function: RegisteredFunction;
  readonly #replica: Replica<Entity>;
  readonly #target: IndexTarget;
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  /**
   * The partition's entity names that the initial build has yet to visit, or `undefined` once it is
   * complete.
   */
  #unseen: Iterator<EntityName> | undefined;
  readonly #stale = new Set<EntityName>();
  readonly #expiring = new Map<EntityName, number>();
  #nextExpiryAt = Infinity;

  constructor(registered: RegisteredFunction, replica: Replica<Entity>, target: IndexTarget) {
    this.key = String(target.partition);
    this.#function = registered;
    this.#replica = replica;
    this.#target = target;
    this.#start = `${registered.name}/`;
    this.#unseen = replica.entityNames()[Symbol.iterator]();
  }

  get isBuilt(): boolean {
    return this.#unseen === undefined;
  }

  get isCurrent(): boolean {
    return this.isBuilt && this.#stale.size === 0;
  }

  changed(name: EntityName): void {
    this.#stale.add(name);
  }

  /** Gives up all remaining work. */
  close(): void {
    this.#unseen = undefined;
    this.#stale.clear();
    this.#expireAt(Infinity);
  }

  /** Indexes the keys that have changed so far, and yields after each. */
  *catchUp(now: number): Generator<void> {
    for (const name of [...this.#stale]) {
      if (this.#stale.has(name)) this.#compute(name, now);
      yield;
    }
  }

  /**
   * Indexes up to `most` new or changed keys, and returns how many it visited. A packed key counts
   * as several, by its size, and stays packed or cold.
   * @param now the cluster's time
   */
  update(now: number, most: number): number {
    let count = 0;
    for (; this.#unseen !== undefined && count < most; count++) {
      const next = this.#unseen.next();
      if (next.done === true) this.#unseen = undefined;
      else if (next.value.startsWith(this.#start)) count += this.#compute(next.value, now);
    }
    for (const name of this.#stale) {
      if (count >= most) break;
      count += 1 + this.#compute(name, now);
    }
    return count;
  }

  /** Indexes one key, and returns the extra work of decoding it, in keys. */
  #compute(name: EntityName, now: number): number {
    const replica = this.#replica;
    const hasExpired = this.#expiring.delete(name) && visibleUntil(replica, name) <= now;
    // A failed read must not pass for a failure of the user's index, so it is not caught.
    const entity = hasExpired ? undefined : replica.glance(name);
    this.#stale.delete(name);
    const key = name.slice(this.#start.length);
    this.#target.store(key, entity ? this.#valuesOf(entity, now) : {});
    return hasExpired ? 0 : Math.floor(replica.storedBytes(name) / bytesPerKey);
  }

  #valuesOf(entity: Entity, now: number): Computed {
    if (entity.hasExpired(now)) return {};
    const { name, expireAt = Infinity } = entity;
    if (expireAt < Infinity) this.#expiring.set(name, expireAt);
    if (expireAt < this.#nextExpiryAt) this.#expireAt(expireAt);
    return computeValues(entity, this.#function);
  }

  /** Marks the expired keys for reindexing, because no commit announces them. */
  noteExpired(now: number): void {
    let next = Infinity;
    for (const [name, at] of this.#expiring) {
      if (at <= now) this.#stale.add(name);
      else next = Math.min(next, at);
    }
    this.#expireAt(next);
  }

  #expireAt(time: number): void {
    const { expiring } = this.#target;
    if (this.#nextExpiryAt < Infinity) expiring.delete(this.#nextExpiryAt, this);
    if (time < Infinity) expiring.add(time, this);
    this.#nextExpiryAt = time;
  }
}

/** The cluster time at which a key's state expires, or 0 if it has none. It reads no cold key. */
export function visibleUntil(replica: Replica<Entity>, name: EntityName): number {
  const key = replica.awakeEntity(name) ?? replica.summary(name);
  return key === undefined || key.stateBytes === 0 ? 0 : (key.expireAt ?? Infinity);
}
