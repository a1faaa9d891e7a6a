/** Feeds the index of a function with the committed state of its keys in one partition. */
import { allVouched, type Standby, type Vouched } from "./ahead/standby.ts";
import type { Twin } from "./ahead/twin.ts";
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

/** The code that computes the rows, and that of other releases which is compared with it. */
export interface IndexCode {
  readonly registered: RegisteredFunction;
  readonly twins: readonly Twin[];
}

interface IndexTarget {
  readonly partition: PartitionId;
  readonly code: IndexCode;
  readonly standby: Pick<Standby, "round" | "vouchedFor">;
  /** The list in which the partition keeps itself under the time at which its next key expires. */
  readonly expiring: SortedList<PartitionIndex>;
  readonly excerpts: Pick<Excerpts, "of" | "save">;
  /** Returns what was last stored for a key. */
  stored(key: string): Computed;
  store(key: string, computed: Computed): void;
}

/**
 * A pass lists the function's keys, reads their excerpts, and then the keys that had none. The first
 * one builds the rows. Later ones only compare them with new twins.
 */
interface Pass {
  readonly round: number;
  readonly twins: readonly Twin[];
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
  isBuilt = false;
  readonly #replica: Replica<Entity>;
  readonly #contents: object | undefined;
  readonly #target: IndexTarget;
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  #pass: Pass | undefined;
  readonly #compared = new WeakSet<Twin>();
  /** The keys to index again, each with the round of its last change, and in that order. */
  readonly #stale = new Map<EntityName, number>();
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
    this.#pass = this.#newPass();
  }

  get partition(): PartitionId {
    return this.#target.partition;
  }

  /** Whether a pass through all keys is under way or due. */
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

  /** How much of the build, or of the comparison with a twin, is done: from 0, and 1 only at the end. */
  progress(twin?: Twin): number {
    if (twin === undefined ? this.isBuilt : this.#compared.has(twin)) return 1;
    const pass = this.#pass;
    if (pass === undefined || (twin !== undefined && !pass.twins.includes(twin))) return 0;
    return pass.visitCount / (pass.visitCount + pass.left.size + 1);
  }

  /** Begins a pass if the rows have yet to be compared with a twin, and ends one that nothing needs. */
  twinsChanged(): void {
    const due = this.#dueTwins;
    if (this.isBuilt && this.#pass?.twins.some((twin) => due.includes(twin)) !== true)
      this.#pass = due.length === 0 ? undefined : this.#newPass();
  }

  get #dueTwins(): Twin[] {
    return this.#target.code.twins.filter((twin) => !twin.hasDiverged && !this.#compared.has(twin));
  }

  changed(name: EntityName): void {
    const { round } = this.#target.standby;
    if (this.#stale.get(name) === round) return;
    this.#stale.delete(name);
    this.#stale.set(name, round);
  }

  /** Indexes a changed key that is being packed, without using the replica. */
  packed(entity: Entity, now: number): void {
    const round = this.#stale.get(entity.name);
    if (round !== undefined && round < this.#vouched.changes) this.#index(entity, now);
  }

  /** Gives up all remaining work. */
  close(): void {
    this.#pass = undefined;
    this.#stale.clear();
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

  #newPass(): Pass {
    const { excerpts, partition, standby } = this.#target;
    return {
      round: standby.round,
      twins: this.#dueTwins,
      left: new Set(),
      visitCount: 0,
      excerpts: excerpts.of(partition, this.#start),
    };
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
      this.#end(pass);
      return 0;
    }
    const { done, value: excerpt } = excerpts.next();
    const name = done === true ? (pass.rest ??= left.values()).next().value : excerpt?.name;
    if (name === undefined || !left.delete(name)) return 0;
    pass.visitCount += 1;
    // A key that has changed gets its turn with the other changes.
    if (this.#stale.has(name)) return 0;
    if (done === true) return this.#compute(name, now, { savesExcerpt: !this.isBuilt });
    return this.#computeFrom(excerpt!, now);
  }

  #end({ twins }: Pass): void {
    for (const twin of twins) this.#compared.add(twin);
    this.isBuilt = true;
    this.#pass = undefined;
    this.twinsChanged();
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
    if (entity.hasExpired(now)) this.#remove(name, expireAt!);
    else this.#run(name, (code, former) => computeValues(entity, code, former), expireAt);
  }

  /** Computes a key's row, unless it is current, and has the twins compare it. Returns false if `compute` cannot. */
  #run(name: EntityName, compute: Compute, expireAt: number | undefined): boolean {
    const { registered, twins } = this.#target.code;
    const key = name.slice(this.#start.length);
    const rowOf = ({ values }: Computed): Row | undefined => values && { key, values };
    const stored = (): Computed => this.#target.stored(key);
    const isCurrent = this.isBuilt && !this.#stale.has(name);
    const computed = isCurrent ? stored() : compute(registered, () => rowOf(stored()));
    if (computed === undefined) return false;
    for (const twin of twins) {
      if (twin.hasDiverged) continue;
      const other = compute(twin.registered, () => rowOf(computed));
      if (other === undefined) return false;
      twin.compare(name, computed, other);
    }
    if (!isCurrent) this.#store(name, computed, expireAt);
    return true;
  }

  #remove(name: EntityName, expiredAt: number): void {
    this.#expiredUpTo = Math.max(this.#expiredUpTo, expiredAt);
    this.#store(name, {});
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
      this.changed(list.itemAt(0).key);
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
