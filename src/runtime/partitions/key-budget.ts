/**
 * Keeps a node's keys within its memory. Awake keys that exceed their budget are packed, and with
 * `coldKeys`, packed keys that exceed theirs are evicted to the log.
 *
 * The bytes are counted by the copies. The process's memory gauge would not do: it includes garbage,
 * so it shows only much later what packing has freed.
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { memoryShares } from "../../model/memory-shares.ts";
import type { Clock, NodePlatform } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import type { Entity } from "../../state/entity.ts";
import type { Buggify } from "../buggify.ts";
import { sliceMs } from "../scheduler/time-slice.ts";
import { KeyTotals } from "./key-totals.ts";
import type { MemoryPressureMonitor } from "./memory-pressure-monitor.ts";

type Keys = Pick<Replica<Entity>, "memory" | "pack" | "evict" | "fold">;
type KeyMemory = Keys["memory"];

interface Budget {
  readonly awakeBytes: number;
  readonly packedBytes: number;
}

/**
 * However much memory there is, keys beyond this many are packed if they can be. A small key takes three times as much
 * then, and every collection of garbage has to visit its objects.
 */
const awakeKeysMax = 65_536;
/** What one of those counts as, when the work of packing them is divided into steps. */
const smallKeyBytes = 700;
/** One step frees about this much at most, so that it does not block the event loop. */
const stepBytes = 4 * 1024 * 1024;
/** A partition packs about this much before the step looks at the clock: some hundred small keys. */
const packedAtOnceBytes = 128 * 1024;
/** A node is crowded once this fraction of the budget for awake keys, or of all memory, is in use. */
const crowdedShare = { budget: 1 / 4, memory: 1 / 2 };
/** The fraction of its bytes that a partition gives up before it is the next one's turn. */
const visitShare = 1 / 8;
/** The fraction of their budget that keys keep while memory is scarce. */
const scarceShare = 1 / 4;
/**
 * The fractions of the budget for packed keys that commits on old images may take. Above the first,
 * keys that are cheap to rewrite are folded, and above the second, any.
 */
const changeShares = { cheap: 1 / 8, any: 1 / 4 };
/** A partition writes about this much of folded images before it is the next one's turn. */
const foldedAtOnceBytes = 32 * 1024;
/** With `evictAlways`, commits get their share of this, so that some are kept and some folded. */
const eagerPackedBytes = 64_000;
/** Writers are slowed down once this many bytes, or half the budget, wait for the disk. */
const backlogBytesMax = 32 * 1024 * 1024;
/** The fraction of memory in use at which a node that cannot evict stops, if its keys keep growing. */
const lastShare = 0.95;
/** The fraction of memory in use at which a starting node gives up loading keys. */
const overfullShare = 0.9;

/** The memory for the keys of a node with `coldKeys`. */
export function keyBudgetOf(heapBytesMax: number): Budget {
  return halves(memoryShares.keys * heapBytesMax);
}

function halves(bytes: number): Budget {
  return { awakeBytes: bytes / 2, packedBytes: bytes / 2 };
}

/** Whether a node that is loading keys has to give up for lack of memory. */
export function isOverfull(
  { memory, heapBytesMax }: Pick<NodePlatform, "memory" | "heapBytesMax">,
  keyBytes: () => number,
): boolean {
  // The gauge includes garbage, so it proves nothing unless the keys really are large.
  return memory.share() >= overfullShare && keyBytes() >= heapBytesMax / 2;
}

export interface KeyBudgetOptions {
  readonly clock: Clock;
  readonly heapBytesMax: number;
  readonly replicas: readonly (Keys | undefined)[];
  /** The disk that keys are evicted to. It is `undefined` without `coldKeys`. */
  readonly disk: { readonly mayEvict: boolean; readonly backlogBytes: number } | undefined;
  readonly isBusy: (entity: EntityName) => boolean;
  /** Returns the watch over the process's whole memory. */
  readonly watch: () => Pick<MemoryPressureMonitor, "look" | "isScarce" | "level" | "share">;
  /** Stops the node. */
  readonly giveUp: (error: LatticeError) => void;
  readonly buggify?: Pick<Buggify, "evictAlways" | "keyBudgetBytes"> | undefined;
}

export class KeyBudget {
  readonly totals: KeyTotals;
  readonly #options: KeyBudgetOptions;
  readonly #awake: Tier;
  /** The awake keys again, by their number. This is not retried, as so many may have to stay awake for long. */
  readonly #counted: Tier;
  readonly #packed: Tier;
  readonly #changed: Record<keyof typeof changeShares, Tier>;
  /** The size of the packed keys when memory ran out, or `undefined` unless `isExhausted`. */
  #exhaustedBytes: number | undefined = undefined;
  #borrower: { readonly bytes: number } = { bytes: 0 };
  #isCrowded = false;

  constructor(options: KeyBudgetOptions) {
    const { replicas, isBusy, clock } = options;
    this.#options = options;
    this.totals = new KeyTotals(replicas);
    const node = { replicas, clock, totals: this.totals };
    this.#awake = new Tier(
      node,
      (memory) => memory.awakeBytes,
      (keys, bytes) => keys.pack(Math.min(bytes, packedAtOnceBytes), isBusy),
    );
    this.#counted = new Tier(
      node,
      (memory) => memory.awakeKeys * smallKeyBytes,
      (keys, bytes) => {
        const before = keys.memory.awakeKeys;
        keys.pack(Math.min(bytes, packedAtOnceBytes), isBusy);
        return (before - keys.memory.awakeKeys) * smallKeyBytes;
      },
    );
    this.#packed = new Tier(
      node,
      (memory) => memory.packedBytes - memory.evictingBytes - memory.changeBytes,
      (keys, bytes) => keys.evict(bytes),
    );
    const changed = (which: keyof typeof changeShares): Tier =>
      new Tier(
        node,
        (memory) => memory.changeBytes,
        (keys) => this.#foldSome(keys, which),
      );
    this.#changed = { cheap: changed("cheap"), any: changed("any") };
  }

  /** Whether the awake keys did not fit easily at the last step. */
  get isCrowded(): boolean {
    return this.#isCrowded;
  }

  get awakeBytesMax(): number {
    return this.#budget().awakeBytes;
  }

  /** Makes the keys give up as much of their budget as `borrower` takes at any time. */
  lendTo(borrower: { readonly bytes: number }): void {
    this.#borrower = borrower;
  }

  /** Sums a figure by asking all copies on this node. */
  total(figure: keyof KeyMemory): number {
    return this.#options.replicas.reduce((sum, keys) => sum + (keys?.memory[figure] ?? 0), 0);
  }

  /**
   * Reduces the fraction of memory in use by what keys take only because it is there. Otherwise a
   * cluster with `coldKeys` would never scale down.
   */
  neededShare(usedShare: number): number {
    const { disk, heapBytesMax } = this.#options;
    if (disk?.mayEvict !== true) return usedShare;
    const awakeBytes = Math.min(this.total("awakeBytes"), this.#budget().awakeBytes);
    // Packed keys lie outside the heap, and the gauge reports whichever part is fuller.
    const spareBytes = Math.max(awakeBytes, this.total("packedBytes"));
    const leastShare = Math.min(usedShare, this.total("indexBytes") / heapBytesMax);
    return Math.max(leastShare, usedShare - spareBytes / heapBytesMax);
  }

  /** Whether data arrives faster than the disk takes it. Waiting does not help a failed disk. */
  get isDiskBehind(): boolean {
    const { disk } = this.#options;
    if (disk?.mayEvict !== true) return false;
    return disk.backlogBytes > Math.min(backlogBytesMax, this.#budget().packedBytes / 2);
  }

  /** Whether memory is full and the disk takes no writes, so that a changed cold key has no room. */
  get isExhausted(): boolean {
    const { disk, watch } = this.#options;
    return disk?.mayEvict === false && watch().level === "full";
  }

  /**
   * Packs and evicts some of the keys that exceed the budget. Returns whether another step is
   * needed. Do not call this during a turn or a replica's event.
   */
  step(): boolean {
    const { disk, watch, buggify } = this.#options;
    const { awakeBytes, packedBytes } = buggify?.evictAlways ? keyBudgetOf(0) : this.#budget();
    this.#isCrowded =
      this.totals.sum.awakeBytes > crowdedShare.budget * awakeBytes ||
      watch().share > crowdedShare.memory;
    const packsMore =
      this.#awake.shrinkTo(awakeBytes) || this.#counted.shrinkTo(awakeKeysMax * smallKeyBytes);
    this.#stopIfOverrun();
    if (disk?.mayEvict !== true) return packsMore;
    // Evicting fills the disk's backlog, so a large excess has to leave bit by bit.
    if (disk.backlogBytes > backlogBytesMax) return packsMore;
    return this.#evict(packedBytes) || packsMore;
  }

  #evict(packedBytes: number): boolean {
    // Packed keys wait for a write at most, so they are never stuck.
    this.#packed.stuckBytes = 0;
    const foldsMore = this.#fold(packedBytes || eagerPackedBytes);
    const imageBytes = Math.max(0, packedBytes - this.totals.sum.changeBytes);
    return this.#packed.shrinkTo(imageBytes) || foldsMore;
  }

  #fold(packedBytes: number): boolean {
    const { cheap, any } = this.#changed;
    any.stuckBytes = 0;
    return (
      cheap.shrinkTo(changeShares.cheap * packedBytes) ||
      any.shrinkTo(changeShares.any * packedBytes)
    );
  }

  /** Folds a few keys unless the disk is behind, and returns how many bytes that will free. */
  #foldSome(keys: Keys, which: keyof typeof changeShares): number {
    const before = keys.memory.changeBytes;
    if (!this.isDiskBehind) keys.fold(foldedAtOnceBytes, which);
    return before - keys.memory.changeBytes;
  }

  /** Lets the next step look again at keys that could not be freed before. */
  retry(): void {
    this.#awake.stuckBytes = 0;
    this.#changed.cheap.stuckBytes = 0;
  }

  /**
   * A follower cannot refuse changes to its cold keys. If they can no longer leave memory, it stops
   * with an explanation before the system kills it.
   */
  #stopIfOverrun(): void {
    const { disk, watch, giveUp } = this.#options;
    if (disk?.mayEvict === false) watch().look();
    if (!this.isExhausted || this.total("coldKeys") === 0) {
      this.#exhaustedBytes = undefined;
      return;
    }
    const bytes = this.total("packedBytes");
    this.#exhaustedBytes ??= bytes;
    // The gauge alone may show mere garbage, such as that of reads.
    const hasGrown = bytes - this.#exhaustedBytes > this.#budget().packedBytes;
    if (!hasGrown || watch().share < lastShare) return;
    const why =
      "the node stops: its memory is full of changed keys that cannot be written to its disk; " +
      "free up space on the disk or repair it, and start the node again";
    giveUp(new LatticeError("unavailable", why));
  }

  #budget(): Budget {
    const { heapBytesMax, disk, watch, buggify } = this.#options;
    const all = buggify?.keyBudgetBytes ?? memoryShares.keys * heapBytesMax;
    const least = scarceShare * all;
    const budget = halves(watch().isScarce ? least : Math.max(least, all - this.#borrower.bytes));
    // Without eviction, only the memory gauge limits packed keys, and awake keys get their part.
    return disk ? budget : { awakeBytes: 2 * budget.awakeBytes, packedBytes: Infinity };
  }
}

type NodeKeys = Pick<KeyBudgetOptions, "replicas" | "clock"> & { readonly totals: KeyTotals };

/**
 * The awake or the packed keys of all partitions. Partitions take turns to give up their least
 * recently used keys. As keys are spread by hash, those are also about the node's oldest.
 */
class Tier {
  /** The size at which nothing more could be freed. Searching again is futile until it grows. */
  stuckBytes = 0;
  readonly #node: NodeKeys;
  readonly #bytesOf: (memory: KeyMemory) => number;
  readonly #free: (keys: Keys, bytes: number) => number;
  #next = 0;
  /** The size that the last step left. */
  #leftBytes = 0;

  constructor(
    node: NodeKeys,
    bytesOf: (memory: KeyMemory) => number,
    free: (keys: Keys, bytes: number) => number,
  ) {
    this.#node = node;
    this.#bytesOf = bytesOf;
    this.#free = free;
  }

  /**
   * Frees some of the bytes above `bytesMax`, and returns whether more can be freed. A step lasts
   * one time slice, or longer if it needs that to free as much as was added since the last one.
   */
  shrinkTo(bytesMax: number): boolean {
    const { replicas, clock, totals } = this.#node;
    const total = this.#bytesOf(totals.sum);
    const added = total - this.#leftBytes;
    this.#leftBytes = total;
    if (total <= bytesMax) this.stuckBytes = 0;
    if (total <= Math.max(bytesMax, this.stuckBytes * (1 + visitShare))) return false;
    const wanted = Math.min(stepBytes, total - bytesMax);
    const share = Math.max(visitShare, 1 - bytesMax / total);
    const endsAt = clock.now() + sliceMs;
    let freed = 0;
    for (let futileCount = 0; futileCount < replicas.length && freed < wanted;) {
      const bytes = this.#visitNext(share, bytesMax);
      freed += bytes;
      futileCount = bytes > 0 ? 0 : futileCount + 1;
      if (freed > Math.max(0, added) && clock.now() >= endsAt) break;
    }
    this.#leftBytes -= freed;
    this.stuckBytes = freed === 0 && bytesMax > 0 ? total : 0;
    return freed > 0 && total - freed > bytesMax;
  }

  /** Frees a share of the next partition's bytes, and returns how many. */
  #visitNext(share: number, bytesMax: number): number {
    const { replicas, totals } = this.#node;
    const partition = this.#next;
    this.#next = (partition + 1) % replicas.length;
    const keys = replicas[partition];
    if (keys === undefined) return 0;
    const bytes = this.#bytesOf(keys.memory);
    // A partition that is well below its part of the budget may hold nothing but hot keys.
    if (bytes <= bytesMax / replicas.length / 2) return 0;
    totals.touch(partition);
    return this.#free(keys, Math.min(stepBytes, share * bytes));
  }
}
