/**
 * Maintains, for the partitions that this node leads, the index of each function that declares one,
 * and the sorted keys of recently listed functions. Indexes are built and updated in slices,
 * which take turns with waiting calls. A build that a search waits for gets more (`awaited-builds.ts`).
 */
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { IndexStats } from "./index-stats.ts";
import { indexNamesOf } from "./indexed-values.ts";
import { answerTo, pageLimit } from "./query/answer.ts";
import { KeyList } from "./query/key-list.ts";
import type { IndexGap } from "./query/left-out.ts";
import { shareOf } from "./query/page.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import type { KeysQuery } from "./query/query.ts";
import type { Entity } from "../../state/entity.ts";
import { AwaitedBuilds, keysPerVisit } from "./awaited-builds.ts";
import { Excerpts } from "./excerpts.ts";
import { FunctionIndex, type Reading } from "./function-index.ts";
import { visibleUntil } from "./partition-index.ts";
import { hasTag } from "./shares.ts";
import type { TrackedSearches } from "./tracked-searches.ts";

/**
 * The pace of background indexing: how many keys are indexed at a time, and the pauses in between.
 * The initial pause lets changes accumulate into a batch, but does not delay searches.
 */
const pace: Pace = { sliceSize: 512, pauseMs: 0, firstPauseMs: 50 };
/**
 * How long a function's sorted key list is kept. Maintaining it costs a lookup per commit, so it is
 * dropped and rebuilt on demand.
 */
const listKeptMs = 60_000;

export class Indexes {
  readonly #runtime: Runtime;
  readonly #indexed = new Map<string, FunctionIndex>();
  readonly #lists = new Map<string, Map<PartitionId, KeyList>>();
  readonly #due: PacedScan<FunctionIndex>;
  readonly #awaited: AwaitedBuilds;
  readonly excerpts: Excerpts;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.excerpts = new Excerpts(runtime);
    const { scheduler } = runtime;
    const inShare = (run: () => void) => () => runtime.turns.runInShare("(indexes)", run);
    const timers: Pick<Timers, "after" | "defer"> = {
      after: (delayMs, run) => scheduler.after(delayMs, inShare(run)),
      defer: (run) => scheduler.defer(inShare(run)),
    };
    this.#due = new PacedScan(timers, pace, this.#update);
    this.#awaited = new AwaitedBuilds(runtime);
    runtime.registry.userCode.onRelease.push(() => {
      for (const index of this.#indexed.values()) index.retryFailed();
    });
    this.rebuild();
  }

  get tracked(): readonly TrackedSearches[] {
    return Array.from(this.#indexed.values(), ({ tracked }) => tracked);
  }

  /** Rebuilds all indexes, after the definitions have changed or the cluster's clock was set. */
  rebuild(): void {
    const { registry, routes } = this.#runtime;
    this.close();
    this.#indexed.clear();
    this.#due.clear();
    this.#awaited.clear();
    for (const registered of registry.names.map((name) => registry.find(name))) {
      if (indexNamesOf(registered).length === 0) continue;
      const index = new FunctionIndex(this.#runtime, registered, this.excerpts, this.#queue);
      this.#indexed.set(registered.name, index);
    }
    for (let partition = 0; partition < routes.partitionCount; partition++) this.reset(partition);
  }

  /**
   * Discards a partition's indexes, and rebuilds them if this node leads it. Call it when
   * leadership changes or the copy is replaced.
   */
  reset(partition: PartitionId): void {
    for (const lists of this.#lists.values()) lists.delete(partition);
    for (const index of this.#indexed.values()) index.reset(partition);
    if (this.#indexed.size > 0) this.excerpts.dropIfEmpty(partition);
  }

  /** Ends all indexing. Excerpts are still saved. */
  close(): void {
    for (const index of this.#indexed.values()) index.close();
  }

  /** Takes what indexes need from a changed key now, because later that may take a read. */
  packed(partition: PartitionId, entity: Entity): void {
    if (this.#indexed.size === 0) return;
    this.#indexed.get(entity.name.slice(0, entity.name.indexOf("/")))?.packed(partition, entity);
  }

  /** Marks an entity for reindexing after a commit. */
  changed(partition: PartitionId, name: EntityName): void {
    if (this.#indexed.size === 0 && this.#lists.size === 0) return;
    const functionName = name.slice(0, name.indexOf("/"));
    this.#lists.get(functionName)?.get(partition)?.changed(name);
    this.#indexed.get(functionName)?.changed(partition, name);
  }

  of(functionName: string): FunctionIndex | undefined {
    return this.#indexed.get(functionName);
  }

  /** Lists the keys in those of the partitions that this node leads, and yields after each. */
  *keys(
    functionName: string,
    query: KeysQuery,
    asked: readonly PartitionId[],
  ): Generator<void, Reading> {
    const { routes, expiryNow } = this.#runtime;
    const most = shareOf(pageLimit(query), hasTag(query.prefix) ? 1 : routes.partitionCount);
    const answer = answerTo(query);
    const left: PartitionId[] = [];
    const now = expiryNow();
    for (const partition of asked) {
      let list = this.#listOf(functionName, partition);
      // The partition may be lost or replaced during a pause.
      for (; list?.advance() === false; list = this.#listOf(functionName, partition)) yield;
      if (list === undefined) left.push(partition);
      else answer.add(list.page(query, most, now));
      yield;
    }
    return { part: answer.result(), left, isBuilding: false };
  }

  /** Counts the keys that this node's indexes lack, wholly or in part, by function and cause. */
  gaps(): readonly IndexGap[] {
    return [...this.#indexed].flatMap(([functionName, index]) =>
      index.gaps().map((gap) => ({ functionName, ...gap })),
    );
  }

  statsOf(functionName: string): IndexStats | undefined {
    return this.#indexed.get(functionName)?.stats();
  }

  #listOf(functionName: string, partition: PartitionId): KeyList | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica?.showsAll !== true) return undefined;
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

  readonly #queue = (index: FunctionIndex): void =>
    (index.isAwaited ? this.#awaited : this.#due).add(index);

  readonly #update = (index: FunctionIndex, most: number): number => {
    // What no search waits for gives up its slice.
    if (!this.#awaited.isIdle) {
      this.#queue(index);
      return most;
    }
    const { clock } = this.#runtime.platform;
    const beganAt = clock.now();
    const count = index.work(Math.min(most, keysPerVisit));
    // A user's index may be slow, so time uses up the slice too.
    return Math.max(count, ((clock.now() - beganAt) / sliceMs) * pace.sliceSize);
  };
}
