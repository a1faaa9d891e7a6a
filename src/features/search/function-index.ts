/** Keeps the index of one function on this node exact while partitions come and go, and reads it. */
import type { LeftOut } from "../../definition/search.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { backlogMsMax } from "../../runtime/registry/next-code.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { Entity } from "../../state/entity.ts";
import type { ReadTag } from "../watch/tracking/read-tags.ts";
import { Backlog } from "./ahead/backlog.ts";
import type { Standby } from "./ahead/standby.ts";
import type { Twin } from "./ahead/twin.ts";
import type { CheckedWrites } from "./checked-writes.ts";
import type { Excerpts } from "./excerpts.ts";
import { IndexRows, type Extent } from "./index-rows.ts";
import type { IndexStats } from "./index-stats.ts";
import { IndexWork } from "./index-work.ts";
import { computeValues, indexNamesOf, type Computed } from "./indexed-values.ts";
import { PartitionIndex, type IndexCode } from "./partition-index.ts";
import { answerTo, type Found } from "./query/answer.ts";
import { addLeftOut } from "./query/left-out.ts";
import { withLongTexts } from "./query/long-texts.ts";
import type { Page } from "./query/page.ts";
import type { FindQuery, TotalQuery } from "./query/query.ts";
import { isCut, unknownRow, type Row } from "./query/row.ts";
import { SortedList } from "./query/sorted-list.ts";
import type { Place, Side } from "./query/split-table.ts";
import type { Scope } from "./query/table-search.ts";
import { digestOf, hasTag } from "./shares.ts";
import { TrackedSearches } from "./tracked-searches.ts";

/** The minimum time between logged failures of an index, which usually fails for many keys at once. */
const failureLogMs = 10_000;

/** A node's answer for some of the partitions that it was asked about. */
export interface Reading extends Found {
  /** The requested partitions that this result does not cover. */
  readonly left: readonly PartitionId[];
  readonly isBuilding: boolean;
}

/** Which of the requested partitions could be searched at one `#epoch`. */
interface Coverage extends Scope {
  readonly epoch: number;
  readonly left: readonly PartitionId[];
}

/** What all indexes of a node share. */
export interface IndexHost {
  readonly excerpts: Excerpts;
  readonly checked: CheckedWrites;
  readonly standby: Standby;
  /** Is called when `work` has something to do. */
  onWork(index: FunctionIndex): void;
  /** Is called when some work waits for the answer of a primary. It may run inside replication. */
  onHeld(): void;
}

export class FunctionIndex implements IndexCode {
  registered: RegisteredFunction;
  twin: Twin | undefined;
  /** Never holds for the running release. `followCommits` ends it. */
  defersChanges = false;
  /** Whether rows are kept for the partitions that this node may take over. A change needs a `review`. */
  hasStandby = false;
  /** Is false for the index of a replaced release, which may well fail on what the new one writes. */
  logsFailures = true;
  readonly rows: IndexRows;
  readonly tracked: TrackedSearches;
  readonly queue: IndexWork;
  readonly backlog = new Backlog();
  /** How many steps the builds and the deferred changes have taken, and how long. */
  readonly passed = { count: 0, ms: 0 };
  readonly #runtime: Runtime;
  readonly #host: IndexHost;
  /** The partitions that should have rows here. */
  readonly #wanted = new Map<PartitionId, Side>();
  readonly #kept = new Map<PartitionId, PartitionIndex>();
  /** The partitions whose outdated rows are still to be removed. None of them is in `#kept`. */
  readonly #lost = new Set<PartitionId>();
  /** The partitions in `#wanted` that are not built yet. */
  readonly #unbuilt = new Set<PartitionId>();
  /** Those among them that this node leads. */
  readonly #building = new Set<PartitionId>();
  /** The partitions in `#building` that a search has asked for. They are built first. */
  readonly #awaited = new Set<PartitionId>();
  /** The partitions that have expiring keys, by the time of the first. */
  readonly #expiring = new SortedList<PartitionIndex>();
  readonly #coverages = new WeakMap<readonly PartitionId[], Coverage>();
  /** The scopes of the running searches, whose rows must stay even if a partition is lost. */
  readonly #reading: Scope[] = [];
  /** How many keys the code has indexed in the background, and how long that took. */
  #cost = { count: 0, ms: 0 };
  #storedCount = 0;
  /** Rises whenever a partition ceases to be searchable. */
  #lossCount = 0;
  #reviewed: { readonly epoch: number; readonly hasStandby: boolean } | undefined;
  #isTidy = true;
  #isClosed = false;
  #failureLoggedAt = -Infinity;

  constructor(runtime: Runtime, registered: RegisteredFunction, host: IndexHost) {
    this.registered = registered;
    this.rows = new IndexRows(registered.name, indexNamesOf(registered));
    this.#runtime = runtime;
    this.#host = host;
    this.queue = new IndexWork({ onWork: () => host.onWork(this), onHeld: () => host.onHeld() });
    this.tracked = new TrackedSearches(runtime, this);
  }

  get nextExpiryAt(): number {
    return this.#expiring.size === 0 ? Infinity : (this.#expiring.valueAt(0) as number);
  }

  /** Whether searches wait for `work`. False while a sweep may in turn be waiting for a search. */
  get isAwaited(): boolean {
    return this.#awaited.size > 0 && (this.#lost.size === 0 || this.#reading.length === 0);
  }

  /** Whether all partitions that should have rows are built. */
  get isComplete(): boolean {
    return this.#unbuilt.size === 0;
  }

  /** A number that rises whenever a partition may have ceased to be searchable. */
  get #epoch(): number {
    return this.#lossCount + this.#runtime.partitions.epoch;
  }

  /** Reviews all partitions, unless neither `epoch` nor `hasStandby` has changed since the last time. */
  reviewAll(epoch: number): void {
    if (this.#reviewed?.epoch === epoch && this.#reviewed.hasStandby === this.hasStandby) return;
    this.#reviewed = { epoch, hasStandby: this.hasStandby };
    const { partitionCount } = this.#runtime.routes;
    for (let partition = 0; partition < partitionCount; partition++) this.review(partition);
  }

  /** Adapts a partition's rows to this node's role in it. They stay if they are wanted and still true. */
  review(partition: PartitionId): void {
    if (this.#isClosed) return;
    const { partitions, expiryNow } = this.#runtime;
    const index = this.#kept.get(partition);
    const isTrue = index?.follows(partitions.replica(partition), expiryNow()) === true;
    const side = this.#sideOf(partition, isTrue);
    if (side === this.#wanted.get(partition) && (isTrue || index === undefined)) return;
    if (this.#wanted.get(partition) === "led") this.#lossCount += 1;
    if (side === undefined) this.#wanted.delete(partition);
    else this.#wanted.set(partition, side);
    if (side === undefined || !isTrue) return this.#reset(partition);
    index.side = side;
    this.#noteBuilding(partition);
    this.#isTidy = false;
    this.queue.file(index);
    this.#host.onWork(this);
  }

  /** Ends all work on an index that is replaced. Searches that are reading it may finish. */
  close(): void {
    this.#isClosed = true;
    this.#lossCount += 1;
    for (const index of this.#kept.values()) index.close();
    for (const all of [
      this.#wanted,
      this.#kept,
      this.#lost,
      this.#unbuilt,
      this.#building,
      this.#awaited,
    ])
      all.clear();
    this.queue.clear();
  }

  /** Indexes each change from now on, and those that were deferred. */
  followCommits(): void {
    this.defersChanges = false;
    for (const index of this.#kept.values()) {
      index.admitChanges();
      this.queue.file(index);
    }
  }

  /** Begins to index the changes that have been deferred so far. */
  sweep(): void {
    for (const index of this.#kept.values()) {
      index.sweep();
      this.queue.file(index);
    }
  }

  /** Whether a build or a sweep is under way on one side. */
  isPassing(side: Side): boolean {
    return this.#keptOn(side).some((index) => index.isPassing);
  }

  /** Estimates how long the deferred changes of one side take to index. */
  backlogMs(side: Side): number {
    const count = this.#keptOn(side).reduce((sum, index) => sum + index.deferredCount, 0);
    return (count * this.#cost.ms) / Math.max(1, this.#cost.count);
  }

  /**
   * Exchanges the running code with that of an index that is its twin, and marks the rows that may
   * differ. Call `followCommits` next.
   */
  swapWith(other: FunctionIndex): void {
    [this.registered, other.registered] = [other.registered, this.registered];
    [this.#cost, other.#cost] = [other.#cost, this.#cost];
    for (const [partition, index] of [...this.#kept]) {
      const compared = other.#kept.get(partition);
      if (compared?.isBuilt === true) index.inherit(compared);
      else this.#reset(partition);
    }
    for (const name of other.twin!.differing)
      this.changed(this.#runtime.partitions.partitionOf(name), name);
  }

  /** Returns a key's row, after indexing its last change. Returns `undefined` if that has to wait. */
  currentRow(partition: PartitionId, key: string): Computed | undefined {
    const name = `${this.registered.name}/${key}`;
    const isCurrent = this.#kept.get(partition)?.refresh(name, this.#runtime.expiryNow());
    return isCurrent === true ? this.rows.get(key) : undefined;
  }

  /** Whether one of these partitions could be searched, once its build has ended. Hurries them. */
  isBuilding(asked: readonly PartitionId[]): boolean {
    if (this.#building.size === 0) return false;
    for (const partition of asked) if (this.#building.has(partition)) this.#awaited.add(partition);
    // A build that a failed read has interrupted goes on.
    this.#host.onWork(this);
    return asked.some((partition) => this.#building.has(partition) && this.#showsAll(partition));
  }

  isBuilt(partition: PartitionId): boolean {
    return this.#kept.get(partition)?.isBuilt === true;
  }

  /** Whether this node could search these partitions at once if it led them. */
  isReadyFor(partitions: readonly PartitionId[]): boolean {
    return partitions.every((partition) => this.isBuilt(partition)) && !this.isStandbyBehind;
  }

  /** Whether a switch of releases has left the standby so many changes that a search would notice. */
  get isStandbyBehind(): boolean {
    return this.backlogMs("standby") > backlogMsMax;
  }

  /** The partitions that should have rows on one side. */
  partitionsOn(side: Side): PartitionId[] {
    return [...this.#wanted.keys()].filter((partition) => this.#wanted.get(partition) === side);
  }

  /** Returns `PartitionIndex.progress` for each partition of a side that has keys. */
  progress(side: Side): number[] {
    return this.partitionsOn(side)
      .filter((partition) => (this.#runtime.partitions.replica(partition)?.entityCount ?? 0) > 0)
      .map((partition) => this.#kept.get(partition)?.progress ?? 0);
  }

  /** Marks an entity for reindexing. This runs inside replication. */
  changed(partition: PartitionId, name: EntityName): void {
    const index = this.#kept.get(partition);
    if (index?.changed(name) !== true) return;
    if (index.side === "led") this.tracked.changed();
    this.queue.changed(index);
  }

  /** Indexes a key that is being packed, if it is marked. */
  packed(partition: PartitionId, entity: Entity): void {
    this.#kept.get(partition)?.packed(entity, this.#runtime.expiryNow());
  }

  /** Does the background work for about `most` keys, and returns for how many it did. */
  work(most: number): number {
    if (this.#isClosed || this.twin?.hasDiverged === true) return 0;
    const now = this.#runtime.expiryNow();
    const hasExpired = this.#noteExpired(now);
    const [awaited] = this.#awaited;
    const urgent = awaited === undefined ? undefined : this.#kept.get(awaited);
    let count = 0;
    for (const index of urgent === undefined ? this.queue.next() : [urgent])
      count += this.#update(index, now, most);
    // Moving rows can wait while searches wait for others.
    const tidies = !this.#isTidy && urgent === undefined;
    if (tidies) this.#tidy();
    if (hasExpired || !this.queue.isIdle || !this.#isTidy) this.#host.onWork(this);
    return count + Number(tidies);
  }

  /** Indexes what has been committed or has expired so far. Yields wherever the caller may pause. */
  *catchUp(): Generator<void, void> {
    const now = this.#runtime.expiryNow();
    while (this.#noteExpired(now)) yield;
    for (const index of [...this.queue.led]) {
      yield* index.catchUp(now);
      if (index.isCurrent) this.queue.delete(index);
    }
  }

  /** Searches those of the partitions that are ready, including all acknowledged changes. */
  *read(
    query: FindQuery | TotalQuery,
    asked: readonly PartitionId[],
    tag: ReadTag,
  ): Generator<void, Reading> {
    let scope: Coverage;
    // A partition that gets ready during a pause may bring changes that are yet to be indexed.
    do {
      scope = this.#coverageOf(asked);
      yield* this.catchUp();
    } while (scope.epoch !== this.#epoch);
    const { left, partitions } = scope;
    const isBuilding = this.isBuilding(left);
    const nothing = (): Reading => ({ part: answerTo(query).result(), left: asked, isBuilding });
    if (partitions.size === 0) return nothing();
    const isTagged = hasTag(query.prefix) && partitions.has(this.#partitionOf(query.prefix));
    const extent = { scope, isTagged };
    this.#reading.push(scope);
    try {
      let found = yield* tag === ""
        ? this.rows.search(query, extent)
        : this.#searchTracked(query, extent, tag);
      if (found?.undecided !== undefined) found = yield* this.#withLongTexts(query, found);
      if (found === undefined) return nothing();
      const leftOut = addLeftOut(found.leftOut, yield* this.rows.failures(query.prefix, extent));
      return { left, isBuilding, ...found, ...(leftOut && { leftOut }) };
    } finally {
      this.#reading.splice(this.#reading.indexOf(scope), 1);
    }
  }

  /** Counts the keys that the index lacks, wholly or in part, once for each cause. */
  gaps(): readonly LeftOut[] {
    // A key may have expired, which no commit announces.
    this.#host.onWork(this);
    return this.rows.gaps();
  }

  stats(): IndexStats {
    const { table, failed } = this.rows;
    const led = this.partitionsOn("led");
    const [keys, failures] = [table, failed].map((rows) =>
      led.reduce((sum, partition) => sum + rows.countOf(partition), 0),
    );
    return { keys: keys!, bytes: table.bytes, failures: failures!, building: this.#building.size };
  }

  *#searchTracked(
    query: FindQuery | TotalQuery,
    extent: Extent,
    tag: ReadTag,
  ): Generator<void, Found | undefined> {
    const lossCount = this.#lossCount;
    let until: Row | undefined;
    try {
      if (query.type === "total") return yield* this.rows.search(query, extent);
      // One more match tells how far writes matter. Merging drops it again.
      const found = yield* this.rows.search({ ...query, limit: query.limit + 1 }, extent);
      until = (found?.part as Page<Row> | undefined)?.items[query.limit];
      return found;
    } finally {
      // A refusal depends on the rows too, and a query may catch it.
      this.tracked.add(tag, { query, until });
      // Partitions may have moved, and keys changed, while the search paused.
      if (lossCount !== this.#lossCount) this.tracked.repeat(tag);
      else if (this.queue.led.size > 0) this.tracked.changed();
    }
  }

  /** Returns `undefined` if one of the partitions is lost while its keys are read. */
  *#withLongTexts(query: FindQuery | TotalQuery, found: Found): Generator<void, Found | undefined> {
    const { registered } = this;
    const { needs: names } = query;
    let isLost = false as boolean;
    const whole = yield* withLongTexts(query, found, (key) => {
      const partition = this.#partitionOf(key);
      isLost ||= this.#wanted.get(partition) !== "led";
      const replica = isLost ? undefined : this.#runtime.partitions.replica(partition);
      const entity = replica?.glance(`${registered.name}/${key}`);
      if (entity === undefined) return undefined;
      const former = () => this.rows.table.get(key);
      const computed = computeValues(entity, registered, { names, former, isWhole: true });
      const { values, unindexed, reason } = computed;
      if (values === undefined) return reason && unknownRow(key, names);
      return { key, values, ...(unindexed && { unindexed }) };
    });
    return isLost ? undefined : whole;
  }

  /** While nothing changes, searches pass the same array, and its partitions are checked once. */
  #coverageOf(asked: readonly PartitionId[]): Coverage {
    const isReady = (partition: PartitionId): boolean =>
      this.#wanted.get(partition) === "led" && this.isBuilt(partition) && this.#showsAll(partition);
    const known = this.#coverages.get(asked);
    if (known?.epoch === this.#epoch && !known.left.some(isReady)) return known;
    const ready = asked.filter(isReady);
    const partitions = new Set(ready);
    const left = asked.filter((partition) => !partitions.has(partition));
    const coverage = { id: digestOf(ready), partitions, left, epoch: this.#epoch };
    this.#coverages.set(asked, coverage);
    return coverage;
  }

  #keptOn(side: Side): PartitionIndex[] {
    return [...this.#kept.values()].filter((index) => index.side === side);
  }

  #showsAll(partition: PartitionId): boolean {
    return this.#runtime.partitions.replica(partition)?.showsAll === true;
  }

  #partitionOf(key: string): PartitionId {
    return this.#runtime.partitions.partitionOf(`${this.registered.name}/${key}`);
  }

  #sideOf(partition: PartitionId, hasRows: boolean): Side | undefined {
    if (this.#runtime.partitions.isPrimary(partition)) return "led";
    return this.hasStandby && this.#host.standby.isWanted(partition, hasRows)
      ? "standby"
      : undefined;
  }

  /** Discards a partition's rows, and then indexes it anew if it is wanted. */
  #reset(partition: PartitionId): void {
    const former = this.#kept.get(partition);
    if (former?.side === "led") this.#lossCount += 1;
    former?.close();
    if (former !== undefined) this.queue.delete(former);
    this.#kept.delete(partition);
    this.#lost.delete(partition);
    this.#noteBuilding(partition);
    const side = this.#wanted.get(partition);
    if (this.rows.hasRowsOf(partition)) {
      this.#lost.add(partition);
      this.#isTidy = false;
      this.#host.onWork(this);
    } else if (side !== undefined) {
      const { excerpts, checked, standby } = this.#host;
      const index: PartitionIndex = new PartitionIndex(
        this.#runtime.partitions.replica(partition)!,
        {
          partition,
          code: this,
          standby,
          expiring: this.#expiring,
          excerpts,
          checked,
          stored: (key) => this.rows.get(key),
          store: (key, computed) => this.#store(index, key, computed),
        },
      );
      index.side = side;
      this.#kept.set(partition, index);
      this.queue.file(index);
    }
  }

  #update(index: PartitionIndex, now: number, most: number): number {
    const { clock } = this.#runtime.platform;
    const [beganAt, storedCount] = [clock.now(), this.#storedCount];
    const isBehind = index.isPassing || index.deferredCount > 0;
    const count = index.update(now, most, () => clock.now() < beganAt + sliceMs);
    const workedMs = clock.now() - beganAt;
    this.#cost.count += this.#storedCount - storedCount;
    this.#cost.ms += workedMs;
    if (isBehind) {
      this.passed.count += count;
      this.passed.ms += workedMs;
      this.#noteBuilding(index.partition);
    }
    this.queue.visited(index);
    return count;
  }

  #noteBuilding(partition: PartitionId): void {
    const side = this.isBuilt(partition) ? undefined : this.#wanted.get(partition);
    if (side === undefined) this.#unbuilt.delete(partition);
    else this.#unbuilt.add(partition);
    if (side === "led") this.#building.add(partition);
    else if (this.#building.delete(partition)) this.#awaited.delete(partition);
  }

  /** Marks some expired keys of one partition. Returns false if no partition has any. */
  #noteExpired(now: number): boolean {
    if (this.nextExpiryAt > now) return false;
    const index = this.#expiring.itemAt(0);
    index.noteExpired(now);
    this.queue.changed(index);
    return true;
  }

  /** Takes a step towards having the rows of each partition on its side, and none of lost ones. */
  #tidy(): void {
    const placeOf = (partition: PartitionId): Place => {
      if (!this.#lost.has(partition)) return this.#kept.get(partition)!.side;
      const isRead = this.#reading.some(({ partitions }) => partitions.has(partition));
      return isRead ? "where they are" : "nowhere";
    };
    const hasMoved = this.rows.tidy(placeOf);
    for (const partition of [...this.#lost])
      if (!this.rows.hasRowsOf(partition)) this.#reset(partition);
    this.#isTidy = !hasMoved && this.#lost.size === 0;
  }

  #store({ side, partition }: PartitionIndex, key: string, computed: Computed): void {
    const { rows, hasFailureChanged } = this.rows.set(side, partition, key, computed);
    this.#storedCount += 1;
    if (side !== "led") return;
    this.backlog.doneCount += 1;
    this.tracked.touch(rows);
    const { values, unindexed } = computed;
    // A long text may have changed behind the start that its row holds.
    if (rows.length === 0 && values !== undefined && unindexed !== undefined) {
      const row = { key, values, unindexed };
      if (unindexed.some((name) => isCut(row, name))) this.tracked.touch([row]);
    }
    if (!hasFailureChanged) return;
    // None of the key's values may be known, so it concerns every watched search of its prefix.
    this.tracked.touch([unknownRow(key, indexNamesOf(this.registered))]);
    const { clock, logger } = this.#runtime.platform;
    const { error } = computed;
    if (error === undefined || !this.logsFailures) return;
    if (clock.now() < this.#failureLoggedAt + failureLogMs) return;
    this.#failureLoggedAt = clock.now();
    const name = `${this.registered.name}/${key}`;
    logThrown(
      logger,
      `${name} cannot be indexed, so the searches that it may match fail; latticework doctor counts such keys`,
      error,
    );
  }
}
