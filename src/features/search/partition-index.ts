/** Feeds the index of a function with the committed state of its keys in one partition. */
import { allVouched, type Standby, type Vouched } from "./ahead/standby.ts";
import type { Twin } from "./ahead/twin.ts";
import type { CheckedWrites } from "./checked-writes.ts";
import type { Excerpts, StoredExcerpt } from "./excerpts.ts";
import { computeFromExcerpt, computeValues, type Computed } from "./indexed-values.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Replica } from "../../replication/replica.ts";
import { sliceKeys } from "../../runtime/scheduler/walk-keys.ts";
import type { Row } from "./query/row.ts";
import type { Side } from "./query/split-table.ts";
import { SortedList } from "./query/sorted-list.ts";
import { readExcerpt } from "../../state/encoding/excerpt.ts";
import type { Entity } from "../../state/entity.ts";

/** Decoding this many bytes of a packed key takes about as long as indexing a key. */
const bytesPerKey = 512;

/** What a partition's index needs to know of its release. */
export interface IndexCode {
  readonly registered: RegisteredFunction;
  /** Whether changed keys wait for a `sweep`, instead of being indexed at once. */
  readonly defersChanges: boolean;
  /** Is present if values are not stored, but compared with those of the running release. */
  readonly twin: Twin | undefined;
}

interface IndexTarget {
  readonly partition: PartitionId;
  readonly code: IndexCode;
  readonly standby: Pick<Standby, "round" | "vouchedFor">;
  /** The list in which the partition keeps itself under the time at which its next key expires. */
  readonly expiring: SortedList<PartitionIndex>;
  readonly excerpts: Pick<Excerpts, "of" | "save">;
  readonly checked: Pick<CheckedWrites, "take">;
  /** Returns what was last stored for a key. */
  stored(key: string): Computed;
  store(key: string, computed: Computed): void;
}

/**
 * The first pass builds the index: it lists the function's keys, reads their excerpts, and then the keys
 * that had none. A later pass is a *sweep*, and visits only the deferred keys.
 */
interface Pass {
  readonly round: number;
  names?: Iterator<EntityName>;
  /** The listed keys that the pass has yet to visit. */
  readonly left: Set<EntityName>;
  visitCount: number;
  readonly excerpts: Iterator<StoredExcerpt | undefined, void>;
  rest?: Iterator<EntityName, undefined>;
}

/** Runs one release's index on a key. It returns `undefined` if an excerpt is not enough for that. */
type Compute = (code: RegisteredFunction, former: () => Row | undefined) => Computed | undefined;

export class PartitionIndex {
  /** Tells partitions apart in `IndexTarget.expiring`. */
  readonly key: string;
  side: Side = "led";
  readonly #replica: Replica<Entity>;
  readonly #contents: object | undefined;
  readonly #target: IndexTarget;
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  #pass: Pass | undefined;
  #isBuilt = false;
  /** The keys to index again, each with the round of its last change, and in that order. */
  readonly #stale = new Map<EntityName, number>();
  /** The keys whose changes were deferred, and that have not been indexed since. */
  #deferred = new Set<EntityName>();
  readonly #expiring = new Map<EntityName, number>();
  /** The names of `#expiring` by their time, except those that are marked as expired. */
  readonly #byExpiry = new SortedList<{ readonly key: EntityName }>();
  #nextExpiryAt = Infinity;
  /** The latest expiry for which a key has been left without a row. */
  #expiredUpTo = 0;

  constructor(replica: Replica<Entity>, target: IndexTarget) {
    this.key = String(target.partition);
    this.#replica = replica;
    this.#contents = replica.contents;
    this.#target = target;
    this.#start = `${target.code.registered.name}/`;
    const excerpts = target.excerpts.of(target.partition, this.#start);
    this.#pass = { round: target.standby.round, left: new Set(), visitCount: 0, excerpts };
  }

  get isBuilt(): boolean {
    return this.#isBuilt;
  }

  get partition(): PartitionId {
    return this.#target.partition;
  }

  /** Whether a build or a sweep is under way or due. */
  get isPassing(): boolean {
    return this.#pass !== undefined;
  }

  /** The number of changed keys that wait to be indexed. */
  get staleCount(): number {
    return this.#stale.size;
  }

  get isCurrent(): boolean {
    return !this.isPassing && this.#stale.size === 0;
  }

  /** Whether there is work that need not wait for the primary. */
  get mayWork(): boolean {
    const { changes, builds } = this.#vouched;
    const [round = Infinity] = this.#stale.values();
    return round < changes || (this.#pass?.round ?? Infinity) < builds;
  }

  get #vouched(): Vouched {
    return this.side === "led" ? allVouched : this.#target.standby.vouchedFor(this.partition);
  }

  /** Whether the rows come from the copy that a replica has now, and no clock has gone back on an expiry. */
  follows(replica: Replica<Entity> | undefined, now: number): boolean {
    const isSame = replica === this.#replica && replica.contents === this.#contents;
    return isSame && this.#expiredUpTo <= now;
  }

  /** How much of the build is done: from 0, and 1 only at the end. */
  get progress(): number {
    const pass = this.#pass;
    if (pass === undefined || this.#isBuilt) return Number(this.#isBuilt);
    return pass.visitCount / (pass.visitCount + pass.left.size + 1);
  }

  get deferredCount(): number {
    return this.#deferred.size;
  }

  /** Indexes a key if it has changed and may be indexed. Returns whether its row is then up to date. */
  refresh(name: EntityName, now: number): boolean {
    if (!this.#isBuilt) return false;
    if (this.#isDue(name)) this.#compute(name, now);
    return !this.#stale.has(name);
  }

  /** Marks a changed key. Returns false if the change is deferred. */
  changed(name: EntityName): boolean {
    if (this.#target.code.defersChanges && !this.#stale.has(name)) {
      this.#deferred.add(name);
      return false;
    }
    this.#deferred.delete(name);
    this.#markStale(name);
    return true;
  }

  /** Begins a pass through the deferred keys, unless one is under way. */
  sweep(): void {
    if (this.isPassing || this.#deferred.size === 0) return;
    const { round } = this.#target.standby;
    const none = [].values();
    this.#pass = { round, names: none, left: this.#deferred, visitCount: 0, excerpts: none };
    this.#deferred = new Set();
  }

  /** Treats the changes that another index has yet to see as deferred ones of its own. */
  inherit(other: PartitionIndex): void {
    for (const names of [other.#stale.keys(), other.#deferred, other.#pass?.left ?? []])
      for (const name of names) this.#deferred.add(name);
  }

  /** Makes the deferred changes due like any other, including those of an unfinished sweep. */
  admitChanges(): void {
    if (this.#isBuilt) {
      for (const name of this.#pass?.left ?? []) this.#deferred.add(name);
      this.#pass = undefined;
    }
    for (const name of this.#deferred) this.#markStale(name);
  }

  #isDue(name: EntityName): boolean {
    return (this.#stale.get(name) ?? Infinity) < this.#vouched.changes;
  }

  #markStale(name: EntityName): void {
    const { round } = this.#target.standby;
    if (this.#stale.get(name) === round) return;
    this.#stale.delete(name);
    this.#stale.set(name, round);
  }

  /** Indexes a changed key that is being packed, without using the replica. */
  packed(entity: Entity, now: number): void {
    if (this.#isDue(entity.name)) this.#index(entity, now);
  }

  /** Gives up all remaining work. */
  close(): void {
    this.#pass = undefined;
    this.#stale.clear();
    this.#deferred.clear();
    this.#expireAt(Infinity);
  }

  /** Indexes the keys that have changed so far, and yields after each. */
  *catchUp(now: number): Generator<void> {
    for (const name of [...this.#stale.keys()]) {
      if (this.side !== "led") return;
      if (this.#stale.has(name)) this.#compute(name, now);
      yield;
    }
  }

  /**
   * Indexes up to `most` new or changed keys, and returns how many it visited. A packed key counts
   * as several, by its size, and stays packed or cold.
   * @param now the cluster's time
   * @param hasTime says after each key whether to go on, since a user's index may be slow
   */
  update(now: number, most: number, hasTime = () => true): number {
    const { changes, builds } = this.#vouched;
    let count = 0;
    const goesOn = (): boolean => count === 0 || (count < most && hasTime());
    while (this.#pass !== undefined && this.#pass.round < builds && goesOn())
      count += 1 + this.#step(this.#pass, now);
    for (const [name, round] of this.#stale) {
      if (round >= changes || !goesOn()) break;
      count += 1 + this.#compute(name, now);
    }
    return count;
  }

  /** Takes one step of a pass, and returns its extra work like `#compute`. */
  #step(pass: Pass, now: number): number {
    const { left, excerpts } = pass;
    const listed = (pass.names ??= this.#replica.entityNames()[Symbol.iterator]()).next();
    if (listed.done !== true) {
      if (listed.value.startsWith(this.#start)) left.add(listed.value);
      return 0;
    }
    if (left.size === 0) {
      this.#isBuilt = true;
      this.#pass = undefined;
      return 0;
    }
    const { done, value: excerpt } = excerpts.next();
    const name = done === true ? (pass.rest ??= left.values()).next().value : excerpt?.name;
    if (name === undefined || !left.delete(name)) return 0;
    pass.visitCount += 1;
    return this.#visit(name, done === true ? undefined : excerpt, now);
  }

  /** Indexes a key for the pass, from its excerpt if it has one. */
  #visit(name: EntityName, excerpt: StoredExcerpt | undefined, now: number): number {
    // A key that has changed gets its turn with the other changes.
    if (this.#stale.has(name)) return 0;
    // The primary may not have run this code on the key's new state yet.
    if (this.side !== "led" && this.#deferred.has(name)) return 0;
    if (excerpt === undefined) return this.#compute(name, now, { savesExcerpt: !this.#isBuilt });
    return this.#computeFrom(excerpt, now);
  }

  #computeFrom({ name, bytes }: StoredExcerpt, now: number): number {
    const until = visibleUntil(this.#replica, name);
    const compute: Compute = (code) => computeFromExcerpt(readExcerpt(name, bytes), code);
    return until > now && this.#run(name, compute, until) ? 0 : this.#compute(name, now);
  }

  /** Indexes one key, and returns the extra work of decoding it, in keys. */
  #compute(name: EntityName, now: number, { savesExcerpt = false } = {}): number {
    const replica = this.#replica;
    const mayBeGone = this.#expiring.has(name) || replica.isCold(name);
    const until = mayBeGone ? visibleUntil(replica, name) : Infinity;
    // A failed read must not pass for a failure of the user's index, so it is not caught.
    const entity = until <= now ? undefined : replica.glance(name);
    if (entity === undefined) {
      this.#remove(name, until <= now ? until : 0);
      return 0;
    }
    if (savesExcerpt) this.#target.excerpts.save(this.#target.partition, entity);
    this.#index(entity, now);
    return Math.floor(replica.storedBytes(name) / bytesPerKey);
  }

  #index(entity: Entity, now: number): void {
    const { name, expireAt } = entity;
    const compute: Compute = (code, former) =>
      this.#target.checked.take(entity, code) ?? computeValues(entity, code, { former });
    if (entity.hasExpired(now)) this.#remove(name, expireAt!);
    else this.#run(name, compute, expireAt);
  }

  /** Computes a key's row, and stores or compares it. Returns false if `compute` cannot. */
  #run(name: EntityName, compute: Compute, expireAt: number | undefined): boolean {
    const { registered, twin } = this.#target.code;
    const key = name.slice(this.#start.length);
    const rowOf = ({ values }: Computed): Row | undefined => values && { key, values };
    if (twin === undefined) {
      const computed = compute(registered, () => rowOf(this.#target.stored(key)));
      if (computed !== undefined) this.#store(name, computed, expireAt);
      return computed !== undefined;
    }
    const { base } = twin;
    const running =
      base.currentRow(this.partition, key) ?? compute(base.registered, () => undefined);
    const own = running && compute(registered, () => rowOf(running));
    if (running === undefined || own === undefined) return false;
    twin.compare(name, running, own);
    this.#store(name, {});
    return true;
  }

  #remove(name: EntityName, expiredAt: number): void {
    this.#expiredUpTo = Math.max(this.#expiredUpTo, expiredAt);
    this.#target.code.twin?.differing.delete(name);
    this.#store(name, {});
  }

  #store(name: EntityName, computed: Computed, expireAt = Infinity): void {
    this.#stale.delete(name);
    this.#deferred.delete(name);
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
      this.#markStale(list.itemAt(0).key);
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
