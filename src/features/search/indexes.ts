/**
 * What this node keeps in order of the partitions that it leads: the index of each function that
 * declares one, and for a while the keys of those that were listed. Indexes are built and brought up to
 * date in slices, between which calls run.
 */
import type { IndexStats } from "../../runtime/metering/function-stats.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { randomBelow } from "../../model/random.ts";
import type { Platform, Timers } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import { pageLimit, type Part } from "./query/answer.ts";
import { ChangeLog } from "./query/change-log.ts";
import type { ValueType } from "./query/expected-types.ts";
import { KeyList } from "./query/key-list.ts";
import { shareOf } from "./query/page.ts";
import type { Query } from "./query/query.ts";
import type { Entity } from "../../state/entity.ts";
import type { Partitions } from "../../runtime/partitions/partitions.ts";
import { PartitionIndex, type IndexEvents } from "./partition-index.ts";

/** Changes are gathered so long, unless a search comes. */
const gatherMs = 50;
/** Keys in one slice. */
const sliceCount = 512;
/** Each change of a listed function costs a lookup; after this a list is made anew if it is wanted. */
const listKeptMs = 60_000;
/** An index that fails for one key mostly does for many. */
const failureLogMs = 10_000;

export interface IndexesOptions {
  readonly platform: Pick<Platform, "clock" | "logger" | "random">;
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly registry: Registry;
  readonly partitions: Pick<Partitions, "replica" | "isPrimary">;
  readonly partitionCount: number;
  readonly clusterNow: () => number;
}

/** Of one function, by partition. */
interface Indexed {
  readonly registered: RegisteredFunction;
  readonly partitions: Map<PartitionId, PartitionIndex>;
  /** From the first watched search on. */
  log: ChangeLog | undefined;
  failureLoggedAt: number;
}

export class Indexes {
  readonly #options: IndexesOptions;
  readonly #indexed = new Map<string, Indexed>();
  readonly #lists = new Map<string, Map<PartitionId, KeyList>>();
  readonly #due = new Set<PartitionIndex>();
  #isArmed = false;

  constructor(options: IndexesOptions) {
    this.#options = options;
    this.rebuild();
  }

  /** The definitions have changed, or the time by which keys expire. */
  rebuild(): void {
    const { registry, partitionCount } = this.#options;
    this.#indexed.clear();
    this.#due.clear();
    for (const registered of registry.names.map((name) => registry.find(name))) {
      if (Object.keys(registered.index).length === 0) continue;
      const indexed = {
        registered,
        partitions: new Map(),
        log: undefined,
        failureLoggedAt: -Infinity,
      };
      this.#indexed.set(registered.name, indexed);
    }
    for (let partition = 0; partition < partitionCount; partition++) this.reset(partition);
  }

  /** This node has begun or stopped to lead the partition, or its copy was replaced. */
  reset(partition: PartitionId): void {
    const { partitions } = this.#options;
    for (const lists of this.#lists.values()) lists.delete(partition);
    for (const indexed of this.#indexed.values()) {
      const before = indexed.partitions.get(partition);
      if (before !== undefined) this.#due.delete(before);
      indexed.partitions.delete(partition);
      indexed.log?.reset();
      if (!partitions.isPrimary(partition)) continue;
      const replica = partitions.replica(partition)!;
      const index = new PartitionIndex(indexed.registered, replica, this.#eventsOf(indexed));
      indexed.partitions.set(partition, index);
      this.#updateSoon(index);
    }
  }

  /** The committed state of an entity that this node leads moved on. */
  changed(partition: PartitionId, name: EntityName): void {
    if (this.#indexed.size === 0 && this.#lists.size === 0) return;
    const functionName = name.slice(0, name.indexOf("/"));
    this.#lists.get(functionName)?.get(partition)?.changed(name);
    const index = this.#indexed.get(functionName)?.partitions.get(partition);
    if (index === undefined) return;
    index.changed(name);
    this.#updateSoon(index);
  }

  /**
   * One partition's part of an answer, with all that was acknowledged so far; `undefined` if it is not
   * led here.
   * @param now of the cluster's clock
   */
  read(
    registered: RegisteredFunction,
    partition: PartitionId,
    query: Query,
    now: number,
  ): Part | "building" | undefined {
    const { partitions, partitionCount } = this.#options;
    const replica = partitions.replica(partition);
    if (replica?.showsAll !== true) return undefined;
    const most = query.type === "total" ? 0 : shareOf(pageLimit(query), partitionCount);
    if (query.type === "keys") {
      const list = this.#listOf(registered.name, partition, replica);
      return list.page(query, most, now);
    }
    const index = this.#builtIndex(registered, partition);
    if (index === undefined) return "building";
    index.update(now);
    const { table } = index;
    return query.type === "find" ? table.find(query, most) : table.total(query).subtotals();
  }

  /** Whether a key that is led here has an indexed value of this type under the name. */
  holds(registered: RegisteredFunction, name: string, type: ValueType): boolean {
    const indexed = this.#indexed.get(registered.name);
    if (indexed?.registered !== registered) return false;
    for (const { table } of indexed.partitions.values()) if (table.holds(name, type)) return true;
    return false;
  }

  /** Up to now; `undefined` for a function without an index. */
  changesOf(functionName: string): ChangeLog | undefined {
    const indexed = this.#indexed.get(functionName);
    if (indexed === undefined) return undefined;
    const now = this.#options.clusterNow();
    for (const index of indexed.partitions.values()) if (index.isBuilt) index.update(now);
    return (indexed.log ??= new ChangeLog(randomBelow(this.#options.platform.random, 2 ** 52)));
  }

  statsOf(functionName: string): IndexStats | undefined {
    const indexed = this.#indexed.get(functionName);
    if (indexed === undefined) return undefined;
    const stats = { keys: 0, bytes: 0, failures: 0, building: 0 };
    for (const { table, failedCount, isBuilt } of indexed.partitions.values()) {
      stats.keys += table.size;
      stats.bytes += table.bytes;
      stats.failures += failedCount;
      if (!isBuilt) stats.building += 1;
    }
    return stats;
  }

  /** A search may have begun before the definitions were replaced. */
  #builtIndex(registered: RegisteredFunction, partition: PartitionId): PartitionIndex | undefined {
    const indexed = this.#indexed.get(registered.name);
    const index =
      indexed?.registered === registered ? indexed.partitions.get(partition) : undefined;
    return index?.isBuilt === true ? index : undefined;
  }

  #listOf(functionName: string, partition: PartitionId, replica: Replica<Entity>): KeyList {
    let lists = this.#lists.get(functionName);
    if (lists === undefined) {
      this.#lists.set(functionName, (lists = new Map<PartitionId, KeyList>()));
      this.#options.timers.after(listKeptMs, () => this.#lists.delete(functionName));
    }
    const list =
      lists.get(partition) ??
      new KeyList(functionName, replica.entityNames(), (name) => visibleUntil(replica, name));
    lists.set(partition, list);
    return list;
  }

  #eventsOf(indexed: Indexed): IndexEvents {
    const { clock, logger } = this.#options.platform;
    return {
      changed: (rows) => indexed.log?.add(rows),
      failed: (name, error) => {
        if (clock.now() < indexed.failureLoggedAt + failureLogMs) return;
        indexed.failureLoggedAt = clock.now();
        logThrown(logger, `${name} is left out of its index; node.stats() counts such keys`, error);
      },
    };
  }

  #updateSoon(index: PartitionIndex): void {
    this.#due.add(index);
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.after(gatherMs, this.#updateSome);
  }

  readonly #updateSome = (): void => {
    let left = sliceCount;
    for (const index of this.#due) {
      left -= index.update(this.#options.clusterNow(), left);
      this.#due.delete(index);
      // Behind the others: a busy partition must not keep them from being built.
      if (!index.isCurrent) this.#due.add(index);
      if (left === 0) break;
    }
    this.#isArmed = this.#due.size > 0;
    if (this.#isArmed) this.#options.timers.after(0, this.#updateSome);
  };
}

function visibleUntil(replica: Replica<Entity>, name: EntityName): number {
  // What rests does not expire.
  return replica.stateBytes(name) === 0 ? 0 : (replica.awakeEntity(name)?.expireAt ?? Infinity);
}
