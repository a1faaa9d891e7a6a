/** Keeps the index of one function in one partition in step with the committed state there. */
import { indexedValues, indexNamesOf } from "./indexed-values.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import { IndexTable } from "./query/index-table.ts";
import type { Row } from "./query/query.ts";
import type { Entity } from "../../state/entity.ts";

export interface IndexEvents {
  changed(rows: readonly Row[]): void;
  /** Reports a key that is left out of the index because computing its values failed. */
  failed(name: EntityName, error: unknown): void;
}

export class PartitionIndex {
  readonly table: IndexTable;
  readonly #function: RegisteredFunction;
  readonly #replica: Pick<Replica<Entity>, "entityNames" | "glance">;
  readonly #events: IndexEvents;
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  /**
   * The partition's entity names that the initial build has yet to visit, or `undefined` once it is
   * complete.
   */
  #unseen: Iterator<EntityName> | undefined;
  readonly #stale = new Set<EntityName>();
  readonly #failed = new Set<EntityName>();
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

  /** The number of keys that are missing from the index because computing their values failed. */
  get failedCount(): number {
    return this.#failed.size;
  }

  changed(name: EntityName): void {
    this.#stale.add(name);
  }

  /** Makes the next update retry the keys that could not be indexed. */
  retryFailed(): void {
    for (const name of this.#failed) this.#stale.add(name);
  }

  /**
   * Indexes up to `most` new or changed keys, and returns how many it visited.
   * @param now the cluster's time
   */
  update(now: number, most = Infinity): number {
    if (now >= this.#nextExpiryAt) this.#noteExpired(now);
    if (this.isCurrent) return 0;
    let count = 0;
    for (; this.#unseen !== undefined && count < most; count++) {
      const next = this.#unseen.next();
      if (next.done === true) this.#unseen = undefined;
      else if (next.value.startsWith(this.#start)) this.#compute(next.value, now);
    }
    for (const name of this.#stale) {
      if (count >= most) break;
      this.#compute(name, now);
      count += 1;
    }
    return count;
  }

  #compute(name: EntityName, now: number): void {
    this.#stale.delete(name);
    this.#expiring.delete(name);
    const hadFailed = this.#failed.delete(name);
    let values: Row["values"] | undefined;
    try {
      values = this.#valuesOf(name, now);
    } catch (error) {
      this.#failed.add(name);
      if (!hadFailed) this.#events.failed(name, error);
    }
    this.#events.changed(this.table.set(name.slice(this.#start.length), values));
  }

  #valuesOf(name: EntityName, now: number): Row["values"] | undefined {
    const entity = this.#replica.glance(name);
    if (entity === undefined || entity.stateBytes === 0 || entity.hasExpired(now)) return undefined;
    const { expireAt = Infinity } = entity;
    if (expireAt < Infinity) this.#expiring.set(name, expireAt);
    this.#nextExpiryAt = Math.min(this.#nextExpiryAt, expireAt);
    const site = { entity: name, operation: "[index]" } as const;
    return this.#function.userCode.run(site, () => indexedValues(entity, this.#function));
  }

  #noteExpired(now: number): void {
    this.#nextExpiryAt = Infinity;
    for (const [name, at] of this.#expiring) {
      if (at <= now) this.#stale.add(name);
      else this.#nextExpiryAt = Math.min(this.#nextExpiryAt, at);
    }
  }
}
