/** Keeps the index of one function in one partition in step with the committed state there. */
import { computeValues, indexNamesOf, type Computed } from "./indexed-values.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import { FailedKeys } from "./query/failed-keys.ts";
import { IndexTable } from "./query/index-table.ts";
import type { Row } from "./query/query.ts";
import type { Entity } from "../../state/entity.ts";

/** Decoding this many bytes of a packed key takes about as long as indexing a key. */
const bytesPerKey = 512;

export interface IndexEvents {
  changed(rows: readonly Row[]): void;
  /** Reports a key that is left out of the index because computing its values failed. */
  failed(name: EntityName, error: unknown): void;
}

export class PartitionIndex {
  readonly table: IndexTable;
  readonly failed = new FailedKeys();
  readonly #function: RegisteredFunction;
  readonly #replica: Replica<Entity>;
  readonly #events: IndexEvents;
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

  constructor(registered: RegisteredFunction, replica: Replica<Entity>, events: IndexEvents) {
    this.table = new IndexTable(indexNamesOf(registered));
    this.#function = registered;
    this.#replica = replica;
    this.#events = events;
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

  /** Makes the next update retry the keys that could not be indexed. */
  retryFailed(): void {
    for (const key of this.failed.all) this.#stale.add(this.#start + key);
  }

  /**
   * Indexes up to `most` new or changed keys, and returns how many it visited. A packed key counts
   * as several, by its size, and stays packed or cold.
   * @param now the cluster's time
   */
  update(now: number, most = Infinity): number {
    if (now >= this.#nextExpiryAt) this.#noteExpired(now);
    if (this.isCurrent) return 0;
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
    const { values, unindexed, reason, error } = entity ? this.#valuesOf(entity, now) : {};
    this.#events.changed(this.table.set(key, values, unindexed));
    if (this.failed.set(key, reason)) {
      // None of the key's values is known, so it concerns every watched search of its prefix.
      this.#events.changed([{ key, values: {}, unindexed: indexNamesOf(this.#function) }]);
      if (error !== undefined) this.#events.failed(name, error);
    }
    return hasExpired ? 0 : Math.floor(replica.storedBytes(name) / bytesPerKey);
  }

  #valuesOf(entity: Entity, now: number): Computed {
    if (entity.hasExpired(now)) return {};
    const { name, expireAt = Infinity } = entity;
    if (expireAt < Infinity) this.#expiring.set(name, expireAt);
    this.#nextExpiryAt = Math.min(this.#nextExpiryAt, expireAt);
    return computeValues(entity, this.#function);
  }

  #noteExpired(now: number): void {
    this.#nextExpiryAt = Infinity;
    for (const [name, at] of this.#expiring) {
      if (at <= now) this.#stale.add(name);
      else this.#nextExpiryAt = Math.min(this.#nextExpiryAt, at);
    }
  }
}

/** The cluster time at which a key's state expires, or 0 if it has none. It reads no cold key. */
export function visibleUntil(replica: Replica<Entity>, name: EntityName): number {
  const key = replica.awakeEntity(name) ?? replica.summary(name);
  return key === undefined || key.stateBytes === 0 ? 0 : (key.expireAt ?? Infinity);
}
