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

/** The cached entities of a partition that this node leads. */
interface Cache {
  /** The names of the cached entities, least recently used first. */
  readonly names: Set<EntityName>;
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
  #isShrinking = false;
  #evictingCount = 0;
  #evictedCount = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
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
    let cache = this.#caches.get(partition);
    if (cache === undefined) {
      cache = { names: new Set(), most: Infinity, tidyAt: tidyMin };
      this.#caches.set(partition, cache);
    }
    cache.names.delete(name);
    cache.names.add(name);
    if (cache.names.size >= cache.tidyAt) this.#tidy(partition, cache);
    if (cache.names.size > cache.most) this.#evictOldest(cache, noop);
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
      const cache = this.#whole(partition);
      cache.most = Math.floor((cache.names.size * targetShare) / share);
      this.#overfull.add(partition);
    }
    this.#shrink();
  }

  hasRoom(): void {
    for (const [partition, cache] of this.#caches) {
      if (!this.#runtime.memory.isTight(partition)) cache.most = Math.ceil(cache.most * growth) + 1;
    }
  }

  /**
   * Rebuilds a partition's cache to include entities last called before this node led it. They are
   * evicted first.
   */
  #whole(partition: PartitionId): Cache {
    const { registry, partitions } = this.#runtime;
    const known = this.#caches.get(partition)?.names ?? new Set();
    const all = [...(partitions.replica(partition)?.entityNames() ?? [])];
    const older = all.filter(
      (name) => !known.has(name) && isCache(registry, splitEntityName(name).functionName),
    );
    const cache = { names: new Set([...older, ...known]), most: Infinity, tidyAt: 0 };
    this.#caches.set(partition, cache);
    this.#tidy(partition, cache);
    return cache;
  }

  /** Removes from a cache the names of entities that no longer have state. */
  #tidy(partition: PartitionId, cache: Cache): void {
    const replica = this.#runtime.partitions.replica(partition);
    for (const name of cache.names) {
      if (replica?.stateBytes(name) === 0) cache.names.delete(name);
    }
    cache.tidyAt = 2 * cache.names.size + tidyMin;
  }

  #shrink(): void {
    // An eviction may end, and so call this again, before it returns.
    if (this.#isShrinking) return;
    this.#isShrinking = true;
    while (this.#overfull.size > 0 && this.#evictingCount < evictingMax) {
      const [partition = 0] = this.#overfull;
      const cache = this.#caches.get(partition);
      if (cache === undefined || cache.names.size <= cache.most) this.#overfull.delete(partition);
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

  #evictOldest({ names }: Cache, done: () => void): void {
    const { turns, addresses } = this.#runtime;
    const [name] = names;
    names.delete(name!);
    this.#evictedCount += 1;
    turns.runInternal(addresses.ofName(name!), evict, done);
  }
}

function isCache(registry: Registry, functionName: string): boolean {
  return registry.has(functionName) && registry.find(functionName).settings.cache;
}

function evict(draft: Draft): void {
  draft.delete();
}
