/**
 * Maintains, for the partitions that this node leads, the index of each function that declares one,
 * and the sorted keys of recently listed functions. Indexes are built and updated in slices,
 * between which calls run.
 */
import type { LeftOut } from "../../definition/search.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { randomBelow } from "../../model/random.ts";
import type { Replica } from "../../replication/replica.ts";
import type { IndexStats } from "./index-stats.ts";
import { indexNamesOf } from "./indexed-values.ts";
import { pageLimit, type Part } from "./query/answer.ts";
import { ChangeLog } from "./query/change-log.ts";
import type { ValueType } from "./query/expected-types.ts";
import { KeyList } from "./query/key-list.ts";
import { addLeftOut, mergeGaps, type IndexGap } from "./query/left-out.ts";
import { shareOf } from "./query/page.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import type { Query } from "./query/query.ts";
import type { Entity } from "../../state/entity.ts";
import { PartitionIndex, visibleUntil, type IndexEvents } from "./partition-index.ts";

/**
 * The pace of background indexing: how many keys are indexed at a time, and the pauses in between.
 * The initial pause lets changes accumulate into a batch, but does not delay searches.
 */
const pace: Pace = { sliceSize: 512, pauseMs: 0, firstPauseMs: 50 };
/** How many keys are indexed between two readings of the clock. */
const keysPerVisit = 16;
/**
 * How long a function's sorted key list is kept. Maintaining it costs a lookup per commit, so it is
 * dropped and rebuilt on demand.
 */
const listKeptMs = 60_000;
/**
 * The minimum time between logged failures of one index, which usually fails for many keys at once.
 */
const failureLogMs = 10_000;

/** One function's indexes on this node, by partition. */
interface Indexed {
  readonly registered: RegisteredFunction;
  readonly partitions: Map<PartitionId, PartitionIndex>;
  /** The index's recent changes. They are recorded only once a search has been watched. */
  log: ChangeLog | undefined;
  failureLoggedAt: number;
}

export class Indexes {
  readonly #runtime: Runtime;
  readonly #indexed = new Map<string, Indexed>();
  readonly #lists = new Map<string, Map<PartitionId, KeyList>>();
  readonly #due: PacedScan<PartitionIndex>;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#due = new PacedScan(runtime.scheduler, pace, this.#update);
    runtime.registry.userCode.onRelease.push(() => this.#retryFailed());
    this.rebuild();
  }

  /** Rebuilds all indexes, after the definitions have changed or the cluster's clock was set. */
  rebuild(): void {
    const { registry, routes } = this.#runtime;
    this.#indexed.clear();
    this.#due.clear();
    for (const registered of registry.names.map((name) => registry.find(name))) {
      if (indexNamesOf(registered).length === 0) continue;
      const indexed = {
        registered,
        partitions: new Map(),
        log: undefined,
        failureLoggedAt: -Infinity,
      };
      this.#indexed.set(registered.name, indexed);
    }
    for (let partition = 0; partition < routes.partitionCount; partition++) this.reset(partition);
  }

  /**
   * Discards a partition's indexes, and rebuilds them if this node leads it. Call it when
   * leadership changes or the copy is replaced.
   */
  reset(partition: PartitionId): void {
    const { partitions } = this.#runtime;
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
      this.#due.add(index);
    }
  }

  /** Marks an entity for reindexing after a commit. */
  changed(partition: PartitionId, name: EntityName): void {
    if (this.#indexed.size === 0 && this.#lists.size === 0) return;
    const functionName = name.slice(0, name.indexOf("/"));
    this.#lists.get(functionName)?.get(partition)?.changed(name);
    const index = this.#indexed.get(functionName)?.partitions.get(partition);
    if (index === undefined) return;
    index.changed(name);
    this.#due.add(index);
  }

  /**
   * Runs a query on one partition, including all acknowledged changes. Returns `undefined` if this
   * node does not lead it.
   * @param now the cluster's time
   */
  read(
    registered: RegisteredFunction,
    partition: PartitionId,
    query: Query,
    now: number,
  ): { readonly part: Part; readonly leftOut?: LeftOut | undefined } | "building" | undefined {
    const { partitions, routes } = this.#runtime;
    const replica = partitions.replica(partition);
    if (replica?.showsAll !== true) return undefined;
    const most = query.type === "total" ? 0 : shareOf(pageLimit(query), routes.partitionCount);
    if (query.type === "keys") {
      const list = this.#listOf(registered.name, partition, replica);
      return { part: list.page(query, most, now) };
    }
    const index = this.#builtIndex(registered, partition);
    if (index === undefined) return "building";
    index.update(now);
    const { table, failed } = index;
    return {
      part: query.type === "find" ? table.find(query, most) : table.total(query).subtotals(),
      leftOut: [...failed.within(query.prefix)].reduce(addLeftOut, table.leftOut(query)),
    };
  }

  /** Counts the keys that this node's indexes lack, wholly or in part, by function and cause. */
  gaps(): readonly IndexGap[] {
    const gaps: IndexGap[] = [];
    for (const [functionName, { partitions }] of this.#indexed) {
      for (const index of partitions.values()) {
        // A key may have expired, which no commit announces.
        index.update(this.#runtime.expiryNow(), 0);
        if (!index.isCurrent) this.#due.add(index);
        for (const each of [...index.failed.within(""), ...index.table.unindexed()])
          gaps.push({ functionName, ...each });
      }
    }
    return mergeGaps(gaps);
  }

  /**
   * Whether the function's index field `name` has a value of this type for any key that this node
   * leads.
   */
  holds(registered: RegisteredFunction, name: string, type: ValueType): boolean {
    const indexed = this.#indexed.get(registered.name);
    if (indexed?.registered !== registered) return false;
    for (const { table } of indexed.partitions.values()) if (table.holds(name, type)) return true;
    return false;
  }

  /**
   * Updates a function's indexes and returns their change log, or `undefined` if it has no index.
   */
  changesOf(functionName: string): ChangeLog | undefined {
    const indexed = this.#indexed.get(functionName);
    if (indexed === undefined) return undefined;
    const now = this.#runtime.expiryNow();
    for (const index of indexed.partitions.values()) if (index.isBuilt) index.update(now);
    return (indexed.log ??= new ChangeLog(randomBelow(this.#runtime.platform.random, 2 ** 52)));
  }

  statsOf(functionName: string): IndexStats | undefined {
    const indexed = this.#indexed.get(functionName);
    if (indexed === undefined) return undefined;
    const stats = { keys: 0, bytes: 0, failures: 0, building: 0 };
    for (const { table, failed, isBuilt } of indexed.partitions.values()) {
      stats.keys += table.size;
      stats.bytes += table.bytes;
      for (const { count } of failed.within("")) stats.failures += count;
      if (!isBuilt) stats.building += 1;
    }
    return stats;
  }

  #retryFailed(): void {
    for (const { partitions } of this.#indexed.values()) {
      for (const index of partitions.values()) {
        index.retryFailed();
        if (!index.isCurrent) this.#due.add(index);
      }
    }
  }

  /**
   * Returns a partition's index if it is complete and was built for the definition `registered`.
   * The definitions can differ if the code was reloaded after the search began.
   */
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
      this.#runtime.scheduler.after(listKeptMs, () => this.#lists.delete(functionName));
    }
    const list =
      lists.get(partition) ??
      new KeyList(functionName, replica.entityNames(), (name) => visibleUntil(replica, name));
    lists.set(partition, list);
    return list;
  }

  #eventsOf(indexed: Indexed): IndexEvents {
    const { clock, logger } = this.#runtime.platform;
    return {
      changed: (rows) => indexed.log?.add(rows),
      failed: (name, error) => {
        if (clock.now() < indexed.failureLoggedAt + failureLogMs) return;
        indexed.failureLoggedAt = clock.now();
        logThrown(
          logger,
          `${name} is left out of its index; latticework doctor counts such keys`,
          error,
        );
      },
    };
  }

  readonly #update = (index: PartitionIndex, most: number): number => {
    const { clock } = this.#runtime.platform;
    const beganAt = clock.now();
    const count = index.update(this.#runtime.expiryNow(), Math.min(most, keysPerVisit));
    // The index goes to the back of the queue, so that a busy partition cannot starve the others.
    if (!index.isCurrent) this.#due.add(index);
    // A user's index may be slow, so time uses up the slice too.
    return Math.max(count, ((clock.now() - beganAt) / sliceMs) * pace.sliceSize);
  };
}
