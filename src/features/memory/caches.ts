/**
 * Evicts the least recently used entities of functions with `cache` when memory is short. The
 * primary deletes them, so they disappear from all copies.
 *
 * A partition's capacity adapts: it shrinks when an owner uses too much memory, and grows slowly
 * once all owners have room. At capacity, each new entity replaces the oldest, so a full cache does
 * not wait for the next shortage.
 */
import type { Runtime } from "../../runtime/feature.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import { noop } from "../../model/empty.ts";
import {
  nodeOf,
  splitEntityName,
  type EntityName,
  type NodeId,
  type PartitionId,
} from "../../model/ids.ts";
import { sliceKeys } from "../../runtime/scheduler/walk-keys.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import type { Draft } from "../../state/draft.ts";

/** The fraction of a node's memory that should be in use after cache eviction. */
const targetShare = 0.6;
/**
 * The factor by which a cache's capacity grows after each garbage collection that finds enough free
 * memory.
 */
const growth = 1.05;
/** A cache with fewer names than this is not scanned for deleted entities. */
const tidyMin = 64;
/** A cache shrinks by this many evictions at a time, because each needs memory until it is done. */
const evictingMax = 64;
/** Counts slices of names. */
const pace: Pace = { sliceSize: 1, pauseMs: 1 };

/** The cached entities of a partition that this node leads. */
interface Cache {
  /** The names of the cached entities, least recently used first. */
  readonly names: Set<EntityName>;
  /** The entities that were last called before this node led them. They are evicted first. */
  readonly older: Set<EntityName>;
  /** Where eviction goes on. A new iterator would first pass over all names that were deleted. */
  cursor: { readonly of: Set<EntityName>; readonly names: Iterator<EntityName> } | undefined;
  useCount: number;
  /** The share of memory that a short owner has in use, until the cache has been counted for it. */
  share: number | undefined;
  /** The cache's current capacity, in entities. */
  most: number;
  /** The number of names at which the cache is next scanned for deleted entities. */
  tidyAt: number;
}

export class Caches {
  readonly #runtime: Runtime;
  readonly #caches = new Map<PartitionId, Cache>();
  /** The partitions whose caches may be above their capacity. */
  readonly #overfull = new Set<PartitionId>();
  readonly #passes: PacedScan<Iterator<void>>;
  #isShrinking = false;
  #evictingCount = 0;
  #evictedCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#passes = new PacedScan(runtime.scheduler, pace, (pass) => {
      this.#advance(pass);
      return 1;
    });
  }

  /** The number of entities evicted since the node started. */
  get evictedCount(): number {
    return this.#evictedCount;
  }

  /**
   * Marks a cached entity as the most recently used, and evicts others if the cache is over
   * capacity.
   */
  used({ partition, name }: EntityAddress): void {
    const entity = this.#runtime.partitions.replica(partition)?.tip(name, false);
    if (entity === undefined || entity.stateBytes === 0) return;
    const cache = this.#cacheOf(partition);
    if (!cache.names.delete(name)) cache.older.delete(name);
    cache.names.add(name);
    // An iterator that stands still keeps all former tables of its set.
    if (++cache.useCount % sliceKeys === 0) cache.cursor = undefined;
    if (sizeOf(cache) >= cache.tidyAt) this.#advance(this.#tidy(partition, cache));
    if (sizeOf(cache) > cache.most) this.#evictOldest(cache, noop);
  }

  partitionEnded(partition: PartitionId): void {
    this.#caches.delete(partition);
  }

  makeRoom(node: NodeId, share: number): void {
    const { registry, partitions } = this.#runtime;
    if (!registry.names.some((name) => isCache(registry, name))) return;
    for (const [partition, { owners }] of partitions.held()) {
      const isOwner = owners?.processes.some((process) => nodeOf(process) === node) === true;
      if (!isOwner || !partitions.isPrimary(partition)) continue;
      const cache = this.#cacheOf(partition);
      const isCounting = cache.share !== undefined;
      cache.share = share;
      if (!isCounting) this.#advance(this.#resize(partition, cache));
    }
  }

  hasRoom(): void {
    for (const [partition, cache] of this.#caches) {
      if (!this.#runtime.memory.isTight(partition)) cache.most = Math.ceil(cache.most * growth) + 1;
    }
  }

  #cacheOf(partition: PartitionId): Cache {
    let cache = this.#caches.get(partition);
    if (cache === undefined) {
      cache = {
        names: new Set(),
        older: new Set(),
        cursor: undefined,
        useCount: 0,
        share: undefined,
        most: Infinity,
        tidyAt: tidyMin,
      };
      this.#caches.set(partition, cache);
    }
    return cache;
  }

  /** Takes one step of a pass now, and the others later. */
  #advance(pass: Iterator<void>): void {
    if (pass.next().done !== true) this.#passes.add(pass);
  }

  /** Finds all cached entities of a partition, and then evicts as many as the shortage asks for. */
  *#resize(partition: PartitionId, cache: Cache): Generator<void, void> {
    const { registry, partitions } = this.#runtime;
    const all = [...(partitions.replica(partition)?.entityNames() ?? [])];
    yield* this.#visit(partition, cache, all, (name) => {
      if (!cache.names.has(name) && isCache(registry, splitEntityName(name).functionName))
        cache.older.add(name);
    });
    yield* this.#tidy(partition, cache);
    cache.most = Math.floor((sizeOf(cache) * targetShare) / cache.share!);
    cache.share = undefined;
    this.#overfull.add(partition);
    this.#shrink();
  }

  /** Removes from a cache the names of entities that no longer have state. */
  *#tidy(partition: PartitionId, cache: Cache): Generator<void, void> {
    const replica = this.#runtime.partitions.replica(partition);
    cache.tidyAt = 2 * sizeOf(cache) + tidyMin;
    yield* this.#visit(partition, cache, [...cache.older, ...cache.names], (name) => {
      if (replica?.stateBytes(name) === 0 && !cache.names.delete(name)) cache.older.delete(name);
    });
    cache.tidyAt = 2 * sizeOf(cache) + tidyMin;
  }

  /** Visits names in slices, for as long as this node keeps the cache. */
  *#visit(
    partition: PartitionId,
    cache: Cache,
    names: readonly EntityName[],
    visit: (name: EntityName) => void,
  ): Generator<void, void> {
    for (let from = 0; from < names.length; from += sliceKeys) {
      if (from > 0) yield;
      if (this.#caches.get(partition) !== cache) return;
      for (const name of names.slice(from, from + sliceKeys)) visit(name);
    }
  }

  #shrink(): void {
    // An eviction may end, and so call this again, before it returns.
    if (this.#isShrinking) return;
    this.#isShrinking = true;
    while (this.#overfull.size > 0 && this.#evictingCount < evictingMax) {
      const [partition = 0] = this.#overfull;
      const cache = this.#caches.get(partition);
      if (cache === undefined || sizeOf(cache) <= cache.most) this.#overfull.delete(partition);
      else {
        this.#evictingCount += 1;
        this.#evictOldest(cache, this.#evicted);
      }
    }
    this.#isShrinking = false;
  }

  readonly #evicted = (): void => {
    this.#evictingCount -= 1;
    this.#shrink();
  };

  #evictOldest(cache: Cache, done: () => void): void {
    const names = cache.older.size > 0 ? cache.older : cache.names;
    const { turns, addresses } = this.#runtime;
    if (cache.cursor?.of !== names) cache.cursor = { of: names, names: names.values() };
    const name = cache.cursor.names.next().value as EntityName;
    names.delete(name);
    this.#evictedCount += 1;
    turns.runInternal(addresses.ofName(name), evict, done);
  }
}

function sizeOf({ names, older }: Cache): number {
  return names.size + older.size;
}

function isCache(registry: Registry, functionName: string): boolean {
  return registry.has(functionName) && registry.find(functionName).settings.cache;
}

function evict(draft: Draft): void {
  draft.delete();
}
