/** Keeps the index of one function on this node exact while partitions come and go, and reads it. */
import type { LeftOut, LeftOutKey } from "../../definition/search.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { Entity } from "../../state/entity.ts";
import type { ReadTag } from "../watch/tracking/requests.ts";
import type { Excerpts } from "./excerpts.ts";
import type { IndexStats } from "./index-stats.ts";
import { indexNamesOf, type Computed } from "./indexed-values.ts";
import { PartitionIndex } from "./partition-index.ts";
import { answerTo, type Found } from "./query/answer.ts";
import { only } from "./query/conditions.ts";
import { IndexTable } from "./query/index-table.ts";
import { addLeftOut, examplesMax } from "./query/left-out.ts";
import type { Page } from "./query/page.ts";
import { parseQuery, type FindQuery, type TotalQuery } from "./query/query.ts";
import type { Row } from "./query/row.ts";
import { SortedList } from "./query/sorted-list.ts";
import { spanOf, type Span } from "./query/spans.ts";
import { searchTable, type Scope } from "./query/table-search.ts";
import { digestOf, hasTag } from "./shares.ts";
import { TrackedSearches } from "./tracked-searches.ts";

/** The minimum time between logged failures of an index, which usually fails for many keys at once. */
const failureLogMs = 10_000;
const reasons = ["migrate", "index", "quarantine", "import"] as const;

/** A node's answer for some of the partitions that it was asked about. */
export interface Reading extends Found {
  /** The requested partitions that this result does not cover. */
  readonly left: readonly PartitionId[];
  readonly isBuilding: boolean;
  /** Whether a restore has yet to write some keys with the search's prefix. */
  readonly isRestoring?: boolean;
}

/** Which of the requested partitions could be searched at one `#epoch`. */
interface Coverage extends Scope {
  readonly epoch: number;
  readonly left: readonly PartitionId[];
}

export class FunctionIndex {
  readonly registered: RegisteredFunction;
  readonly table: IndexTable;
  readonly tracked: TrackedSearches;
  readonly #runtime: Runtime;
  readonly #excerpts: Excerpts;
  readonly #onWork: (index: FunctionIndex) => void;
  /** The keys that have no row in `table`, with the reason as their only value. */
  readonly #failed = new IndexTable(["reason"]);
  /** The keys in `#failed` that a restore has yet to write, with their partitions. */
  readonly #restoring = new Map<string, PartitionId>();
  readonly #led = new Map<PartitionId, PartitionIndex>();
  /** The partitions whose outdated rows are still to be removed. None of them is in `#led`. */
  readonly #lost = new Set<PartitionId>();
  /** The partitions that this node leads, and that are not built yet. */
  readonly #building = new Set<PartitionId>();
  /** The partitions in `#building` that a search has asked for. They are built first. */
  readonly #awaited = new Set<PartitionId>();
  /** The partitions that have keys to index. */
  readonly #behind = new Set<PartitionIndex>();
  /** The partitions that have expiring keys, by the time of the first. */
  readonly #expiring = new SortedList<PartitionIndex>();
  readonly #coverages = new WeakMap<readonly PartitionId[], Coverage>();
  /** The scopes of the running searches, whose rows must stay even if a partition is lost. */
  readonly #reading: Scope[] = [];
  #resetCount = 0;
  #failureLoggedAt = -Infinity;

  /** @param onWork is called when `work` has something to do */
  constructor(
    runtime: Runtime,
    registered: RegisteredFunction,
    excerpts: Excerpts,
    onWork: (index: FunctionIndex) => void,
  ) {
    this.registered = registered;
    this.table = new IndexTable(indexNamesOf(registered));
    this.#runtime = runtime;
    this.#excerpts = excerpts;
    this.#onWork = onWork;
    this.tracked = new TrackedSearches(runtime, this);
  }

  get nextExpiryAt(): number {
    return this.#expiring.size === 0 ? Infinity : (this.#expiring.valueAt(0) as number);
  }

  /** Whether searches wait for `work`. False while a sweep may in turn be waiting for a search. */
  get isAwaited(): boolean {
    return this.#awaited.size > 0 && (this.#lost.size === 0 || this.#reading.length === 0);
  }

  /** A number that rises whenever a partition may have ceased to be searchable. */
  get #epoch(): number {
    return this.#resetCount + this.#runtime.partitions.epoch;
  }

  /** Discards a partition's rows, and then indexes it anew if this node leads it. */
  reset(partition: PartitionId): void {
    const { partitions } = this.#runtime;
    this.#resetCount += 1;
    this.#led.get(partition)?.close();
    this.#led.delete(partition);
    this.#lost.delete(partition);
    if (partitions.isPrimary(partition)) this.#building.add(partition);
    else this.#endBuild(partition);
    if (this.#hasRowsOf(partition)) {
      this.#lost.add(partition);
      this.#onWork(this);
    } else if (partitions.isPrimary(partition)) {
      const index = new PartitionIndex(this.registered, partitions.replica(partition)!, {
        partition,
        expiring: this.#expiring,
        excerpts: this.#excerpts,
        rowOf: (key) => this.table.byKey.get(key, key),
        store: (key, computed) => this.#store(partition, key, computed),
      });
      this.#led.set(partition, index);
      this.#noteBehind(index);
    }
  }

  /** Ends all work on an index that is replaced. Searches that are reading it may finish. */
  close(): void {
    this.#resetCount += 1;
    for (const index of this.#led.values()) index.close();
    this.#led.clear();
    this.#building.clear();
    this.#awaited.clear();
  }

  /** Whether one of these partitions could be searched, once its build has ended. Hurries them. */
  isBuilding(asked: readonly PartitionId[]): boolean {
    if (this.#building.size === 0) return false;
    for (const partition of asked) if (this.#building.has(partition)) this.#awaited.add(partition);
    // A build that a failed read has interrupted goes on.
    this.#onWork(this);
    return asked.some((partition) => this.#building.has(partition) && this.#showsAll(partition));
  }

  /** Marks an entity for reindexing. */
  changed(partition: PartitionId, name: EntityName): void {
    const index = this.#led.get(partition);
    if (index === undefined) return;
    index.changed(name);
    this.tracked.changed();
    this.#noteBehind(index);
  }

  /** Saves the excerpt of a key that is being packed, and indexes the key if it is marked. */
  packed(partition: PartitionId, entity: Entity): void {
    this.#excerpts.save(partition, entity);
    this.#led.get(partition)?.packed(entity, this.#runtime.expiryNow());
  }

  /** Marks the keys that could not be indexed for another try. */
  retryFailed(): void {
    for (let at = 0; at < this.#failed.size; at++) {
      const { partition, key } = this.#failed.byKey.itemAt(at);
      this.changed(partition, `${this.registered.name}/${key}`);
    }
  }

  /** Does the background work for about `most` keys, and returns for how many it did. */
  work(most: number): number {
    const now = this.#runtime.expiryNow();
    const hasExpired = this.#noteExpired(now);
    const index = this.#next();
    const count = index?.update(now, most) ?? 0;
    if (index?.isBuilt) this.#noteBuilt(index);
    if (this.#lost.size > 0) this.#sweep();
    if (hasExpired || this.#behind.size + this.#lost.size > 0) this.#onWork(this);
    return count + Math.sign(this.#lost.size);
  }

  /** Indexes what has been committed or has expired so far. Yields wherever the caller may pause. */
  *catchUp(): Generator<void, void> {
    const now = this.#runtime.expiryNow();
    while (this.#noteExpired(now)) yield;
    for (const index of [...this.#behind]) {
      yield* index.catchUp(now);
      if (index.isCurrent) this.#behind.delete(index);
    }
  }

  /** Searches those of the partitions that are ready, including all acknowledged changes. */
  *read(
    query: FindQuery | TotalQuery,
    asked: readonly PartitionId[],
    tag: ReadTag,
  ): Generator<void, Reading> {
    yield* this.catchUp();
    const coverage = this.#coverageOf(asked);
    const { left, partitions } = coverage;
    const isBuilding = this.isBuilding(left);
    if (partitions.size === 0) return { part: answerTo(query).result(), left, isBuilding };
    const resetCount = this.#resetCount;
    const isAll = partitions.size === this.#led.size + this.#lost.size;
    const isTagged = hasTag(query.prefix) && partitions.has(this.#partitionOf(query.prefix));
    const scopeNow = (): Scope | undefined =>
      isTagged || (isAll && resetCount === this.#resetCount) ? undefined : coverage;
    this.#reading.push(coverage);
    try {
      const found = yield* tag === ""
        ? searchTable(this.table, query, scopeNow)
        : this.#searchTracked(query, scopeNow, tag);
      const leftOut = addLeftOut(found.leftOut, yield* this.#failures(query.prefix, scopeNow));
      if (leftOut === undefined) return { left, isBuilding, ...found };
      const isRestoring = this.#isRestoring(query.prefix, partitions);
      return { left, isBuilding, ...found, leftOut, isRestoring };
    } finally {
      this.#reading.splice(this.#reading.indexOf(coverage), 1);
    }
  }

  /** Counts the keys that the index lacks, wholly or in part, once for each cause. */
  gaps(): readonly LeftOut[] {
    // A key may have expired, which no commit announces.
    this.#onWork(this);
    const { list } = this.#failed.columns.get("reason")!;
    const failed = reasons.map((reason) => gapOf(spanOf(list, only(reason)), { reason }));
    const flawed = [...this.table.columns].map(([name, { unindexed }]) =>
      gapOf(spanOf(unindexed), { reason: "value", name }),
    );
    return [...failed, ...flawed].filter(({ count }) => count > 0);
  }

  stats(): IndexStats {
    const { size: keys, rowBytes, views } = this.table;
    const building = this.#building.size;
    return { keys, bytes: rowBytes + views.bytes, failures: this.#failed.size, building };
  }

  *#searchTracked(
    query: FindQuery | TotalQuery,
    scopeNow: () => Scope | undefined,
    tag: ReadTag,
  ): Generator<void, Found> {
    const resetCount = this.#resetCount;
    let until: Row | undefined;
    try {
      if (query.type === "total") return yield* searchTable(this.table, query, scopeNow);
      // One more match tells how far writes matter. Merging drops it again.
      const found = yield* searchTable(this.table, { ...query, limit: query.limit + 1 }, scopeNow);
      until = (found.part as Page<Row>).items[query.limit];
      return found;
    } finally {
      // A refusal depends on the rows too, and a query may catch it.
      this.tracked.add(tag, { query, until });
      // Partitions may have moved, and keys changed, while the search paused.
      if (resetCount !== this.#resetCount) this.tracked.repeat(tag);
      else if (this.#behind.size > 0) this.tracked.changed();
    }
  }

  *#failures(
    prefix: string,
    scopeNow: () => Scope | undefined,
  ): Generator<void, LeftOut | undefined> {
    if (this.#failed.size === 0) return undefined;
    const search = {
      type: "find",
      where: {},
      options: { prefix, limit: examplesMax, count: true },
    };
    const query = parseQuery(search, this.registered.name, ["reason"]) as FindQuery;
    const { part, count = 0 } = yield* searchTable(this.#failed, query, scopeNow);
    const examples = (part as Page<Row>).items.map(({ key, values }) => ({ key, ...values }));
    return count === 0 ? undefined : { count, examples: examples as LeftOutKey[] };
  }

  #isRestoring(prefix: string, partitions: ReadonlySet<PartitionId>): boolean {
    for (const [key, partition] of this.#restoring) {
      // The key may have been written while another node led it.
      if (this.#failed.byKey.get(key, key) === undefined) this.#restoring.delete(key);
      else if (key.startsWith(prefix) && partitions.has(partition)) return true;
    }
    return false;
  }

  /** While nothing changes, searches pass the same array, and its partitions are checked once. */
  #coverageOf(asked: readonly PartitionId[]): Coverage {
    const isReady = (partition: PartitionId): boolean =>
      this.#led.get(partition)?.isBuilt === true && this.#showsAll(partition);
    const known = this.#coverages.get(asked);
    if (known?.epoch === this.#epoch && !known.left.some(isReady)) return known;
    const ready = asked.filter(isReady);
    const partitions = new Set(ready);
    const left = asked.filter((partition) => !partitions.has(partition));
    const coverage = { id: digestOf(ready), partitions, left, epoch: this.#epoch };
    this.#coverages.set(asked, coverage);
    return coverage;
  }

  #showsAll(partition: PartitionId): boolean {
    return this.#runtime.partitions.replica(partition)?.showsAll === true;
  }

  #partitionOf(key: string): PartitionId {
    return this.#runtime.partitions.partitionOf(`${this.registered.name}/${key}`);
  }

  #hasRowsOf(partition: PartitionId): boolean {
    return this.table.hasRowsOf(partition) || this.#failed.hasRowsOf(partition);
  }

  /** The partition to work on: the first awaited one, unless its former rows have yet to be swept. */
  #next(): PartitionIndex | undefined {
    const [awaited] = this.#awaited;
    const [first] = this.#behind;
    return (awaited === undefined ? undefined : this.#led.get(awaited)) ?? first;
  }

  /**
   * Partitions are built one at a time, which bounds their memory. A built one goes to the back of
   * the queue, so that a busy one cannot starve the others.
   */
  #noteBuilt(index: PartitionIndex): void {
    if (this.#led.get(index.partition) === index) this.#endBuild(index.partition);
    if (this.#behind.delete(index) && !index.isCurrent) this.#behind.add(index);
  }

  #endBuild(partition: PartitionId): void {
    this.#building.delete(partition);
    this.#awaited.delete(partition);
  }

  #noteBehind(index: PartitionIndex): void {
    this.#behind.add(index);
    this.#onWork(this);
  }

  /** Marks some expired keys of one partition. Returns false if no partition has any. */
  #noteExpired(now: number): boolean {
    if (this.nextExpiryAt > now) return false;
    const index = this.#expiring.itemAt(0);
    index.noteExpired(now);
    this.#noteBehind(index);
    return true;
  }

  #sweep(): void {
    const swept = new Set<PartitionId>();
    const mayGo = (partition: PartitionId): boolean => {
      if (
        this.#lost.has(partition) &&
        !this.#reading.some(({ partitions }) => partitions.has(partition))
      )
        swept.add(partition);
      return swept.has(partition);
    };
    this.table.sweep(mayGo);
    this.#failed.sweep(mayGo);
    for (const partition of swept) if (!this.#hasRowsOf(partition)) this.reset(partition);
  }

  #store(
    partition: PartitionId,
    key: string,
    { values, unindexed, reason, error, isRestoring }: Computed,
  ): void {
    if (isRestoring === true) this.#restoring.set(key, partition);
    else if (this.#restoring.size > 0) this.#restoring.delete(key);
    const rows = this.table.set(partition, key, values, unindexed);
    this.tracked.touch(rows);
    if (this.#failed.set(partition, key, reason && { reason }).length === 0) return;
    // None of the key's values is known, so it concerns every watched search of its prefix.
    this.tracked.touch([{ key, values: {}, unindexed: indexNamesOf(this.registered) }]);
    const { clock, logger } = this.#runtime.platform;
    if (error === undefined || clock.now() < this.#failureLoggedAt + failureLogMs) return;
    this.#failureLoggedAt = clock.now();
    const name = `${this.registered.name}/${key}`;
    logThrown(
      logger,
      `${name} is left out of its index; latticework doctor counts such keys`,
      error,
    );
  }
}

function gapOf({ list, from, to }: Span, cause: Omit<LeftOutKey, "key">): LeftOut {
  const length = Math.min(to - from, examplesMax);
  const examples = Array.from({ length }, (_, at) => ({
    key: list.itemAt(from + at).key,
    ...cause,
  }));
  return { count: to - from, examples };
}
