/** Feeds the index of a function with the committed state of its keys in one partition. */
import type { Excerpts, StoredExcerpt } from "./excerpts.ts";
import { computeFromExcerpt, computeValues, type Computed } from "./indexed-values.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import { sliceKeys } from "../../runtime/scheduler/walk-keys.ts";
import type { Row } from "./query/row.ts";
import { SortedList } from "./query/sorted-list.ts";
import { readExcerpt } from "../../state/encoding/excerpt.ts";
import type { Entity } from "../../state/entity.ts";

/** Decoding this many bytes of a packed key takes about as long as indexing a key. */
const bytesPerKey = 512;

interface IndexTarget {
  readonly partition: PartitionId;
  /** The list in which the partition keeps itself under the time at which its next key expires. */
  readonly expiring: SortedList<PartitionIndex>;
  readonly excerpts: Pick<Excerpts, "of" | "save">;
  rowOf(key: string): Row | undefined;
  store(key: string, computed: Computed): void;
}

/** The initial build lists the function's keys, reads their excerpts, and then the keys that had none. */
interface Build {
  readonly names: Iterator<EntityName>;
  /** The listed keys that the build has yet to index. */
  readonly left: Set<EntityName>;
  readonly excerpts: Iterator<StoredExcerpt | undefined, void>;
  rest?: Iterator<EntityName, undefined>;
}

export class PartitionIndex {
  /** Tells partitions apart in `IndexTarget.expiring`. */
  readonly key: string;
  readonly #function: RegisteredFunction;
  readonly #replica: Replica<Entity>;
  readonly #target: IndexTarget;
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  #build: Build | undefined;
  readonly #stale = new Set<EntityName>();
  readonly #expiring = new Map<EntityName, number>();
  /** The names of `#expiring` by their time, except those that are marked as expired. */
  readonly #byExpiry = new SortedList<{ readonly key: EntityName }>();
  #nextExpiryAt = Infinity;

  constructor(registered: RegisteredFunction, replica: Replica<Entity>, target: IndexTarget) {
    this.key = String(target.partition);
    this.#function = registered;
    this.#replica = replica;
    this.#target = target;
    this.#start = `${registered.name}/`;
    this.#build = {
      excerpts: target.excerpts.of(target.partition, this.#start),
      left: new Set(),
      names: replica.entityNames()[Symbol.iterator](),
    };
  }

  get partition(): PartitionId {
    return this.#target.partition;
  }

  get isBuilt(): boolean {
    return this.#build === undefined;
  }

  get isCurrent(): boolean {
    return this.isBuilt && this.#stale.size === 0;
  }

  changed(name: EntityName): void {
    this.#stale.add(name);
  }

  /** Indexes a changed key that is being packed, without using the replica. */
  packed(entity: Entity, now: number): void {
    if (this.#stale.has(entity.name)) this.#index(entity, now);
  }

  /** Gives up all remaining work. */
  close(): void {
    this.#build = undefined;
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
    while (this.#build !== undefined && count < most)
      count += 1 + this.#buildNext(this.#build, now);
    for (const name of this.#stale) {
      if (count >= most) break;
      count += 1 + this.#compute(name, now);
    }
    return count;
  }

  /** Takes one step of the build, and returns its extra work like `#compute`. */
  #buildNext(build: Build, now: number): number {
    const { names, left, excerpts } = build;
    const listed = names.next();
    if (listed.done !== true) {
      if (listed.value.startsWith(this.#start)) left.add(listed.value);
      return 0;
    }
    if (left.size === 0) {
      this.#build = undefined;
      return 0;
    }
    const { done, value: excerpt } = excerpts.next();
    if (done !== true)
      return excerpt && left.delete(excerpt.name) ? this.#computeFrom(excerpt, now) : 0;
    const name = (build.rest ??= left.values()).next().value!;
    left.delete(name);
    return this.#compute(name, now, { savesExcerpt: true });
  }

  #computeFrom({ name, bytes }: StoredExcerpt, now: number): number {
    const until = visibleUntil(this.#replica, name);
    const computed = until > now && computeFromExcerpt(readExcerpt(name, bytes), this.#function);
    if (!computed) return this.#compute(name, now);
    this.#store(name, computed, until);
    return 0;
  }

  /** Indexes one key, and returns the extra work of decoding it, in keys. */
  #compute(name: EntityName, now: number, { savesExcerpt = false } = {}): number {
    const replica = this.#replica;
    const mayBeGone = this.#expiring.has(name) || replica.isCold(name);
    const isGone = mayBeGone && visibleUntil(replica, name) <= now;
    // A failed read must not pass for a failure of the user's index, so it is not caught.
    const entity = isGone ? undefined : replica.glance(name);
    if (entity === undefined) {
      this.#store(name, {});
      return 0;
    }
    if (savesExcerpt) this.#target.excerpts.save(this.#target.partition, entity);
    this.#index(entity, now);
    return Math.floor(replica.storedBytes(name) / bytesPerKey);
  }

  #index(entity: Entity, now: number): void {
    const former = () => this.#target.rowOf(entity.name.slice(this.#start.length));
    if (entity.hasExpired(now)) this.#store(entity.name, {});
    else this.#store(entity.name, computeValues(entity, this.#function, former), entity.expireAt);
  }

  #store(name: EntityName, computed: Computed, expireAt = Infinity): void {
    this.#stale.delete(name);
    const formerAt = this.#expiring.get(name);
    const listed = formerAt === undefined ? undefined : this.#byExpiry.get(formerAt, name);
    if (listed === undefined || formerAt !== expireAt) {
      if (listed !== undefined) this.#byExpiry.delete(formerAt!, listed);
      if (expireAt < Infinity) this.#byExpiry.add(expireAt, listed ?? { key: name });
    }
    if (expireAt < Infinity) this.#expiring.set(name, expireAt);
    else this.#expiring.delete(name);
    if (expireAt < this.#nextExpiryAt) this.#expireAt(expireAt);
    // Joining copies the characters. V8 compares a mere slice of the name much more slowly.
    const { length } = this.#start;
    this.#target.store([name.charAt(length), name.slice(length + 1)].join(""), computed);
  }

  /** Marks a slice of the expired keys for reindexing, because no commit announces them. */
  noteExpired(now: number): void {
    const list = this.#byExpiry;
    const firstAt = (): number => (list.size === 0 ? Infinity : (list.valueAt(0) as number));
    for (let left = sliceKeys; left > 0 && firstAt() <= now; left--) {
      this.#stale.add(list.itemAt(0).key);
      list.delete(firstAt(), list.itemAt(0));
    }
    this.#expireAt(firstAt());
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
