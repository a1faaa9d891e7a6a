/**
 * Tracks which nodes are short of memory. A key takes memory on all its owners, so nodes report
 * their level to each other, and a key's primary checks all owners.
 *
 *     ample ──── 80 % used ────▶ tight ──── 85 % ────▶ full ──── 100 % ────▶ the process ends
 *       ▲                     caches and what has     new keys are
 *       │                     expired make room       refused as well
 *       └────────── 65 % ───────┴────────────────────────┘
 *
 * Used memory includes garbage. V8 collects it, at the latest, once half of the memory left free by
 * the last full collection is used up. So a node with 85 % in use has at least 70 % of live data,
 * while one below 65 % has less than 65 %. Between these thresholds the level does not fall, so it
 * does not flap with each collection.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { MemoryGauge } from "../../platform/platform.ts";
import type { MemoryLevel, MemoryMessage } from "../../wire/messages.ts";
import type { EventPublisher } from "../diagnostics/event-publisher.ts";

export const tightShare = 0.8;
export const fullShare = 0.85;
export const ampleShare = 0.65;
/** The fraction of memory with live data at which the budget for keys shrinks. */
const scarceShare = 0.6;
/**
 * The fraction of memory in use at which even caches refuse new keys. A cache normally makes room
 * by evicting other keys, but their memory is not freed immediately.
 */
const brimShare = 0.9;
/** If the fraction of memory in use falls by this much, a garbage collection is assumed. */
const collectedShare = 0.03;
/** Memory is measured again after this many new keys or writes of rows, because each may add a mebibyte. */
const keysPerLook = 16;

/** Shrinks caches when memory is tight, and lets them grow again afterwards. */
export interface RoomMaker {
  /**
   * Frees memory in the partitions owned by `node`, which is using `share` (0 … 1) of its memory.
   */
  makeRoom(node: NodeId, share: number): void;
  /** Called when this node has ample memory after a garbage collection. */
  hasRoom(): void;
}

export interface MemoryPressureMonitorOptions {
  readonly self: NodeId;
  readonly memory: MemoryGauge;
  readonly events: Pick<EventPublisher, "tell">;
  /** Returns the owners of a partition that this node leads, including this node. */
  readonly ownersOf: (partition: PartitionId) => readonly NodeId[];
  /** Sends a memory report to all linked nodes. */
  readonly broadcast: (message: MemoryMessage) => void;
  readonly roomMaker: RoomMaker;
}

export class MemoryPressureMonitor {
  readonly #options: MemoryPressureMonitorOptions;
  /** The memory levels of all nodes that are short of memory, including this one. */
  readonly #short = new Map<NodeId, Omit<MemoryMessage, "type">>();
  #share = 0;
  #keptShare = 0;
  /** The highest fraction of memory in use since the last garbage collection. */
  #peak = 0;
  /**
   * The fraction of memory in use when this node last asked for memory to be freed; 0 after a
   * garbage collection.
   */
  #askedAt = 0;
  #keysBegun = 0;

  constructor(options: MemoryPressureMonitorOptions) {
    this.#options = options;
  }

  /** The share of its memory that this node uses, garbage included: 0 … 1. */
  get share(): number {
    return this.#share;
  }

  /** The estimated fraction of memory that holds live data, excluding garbage: 0 … 1. */
  get keptShare(): number {
    return this.#keptShare;
  }

  /** Whether fewer keys should be kept ready for use, before new ones have to be refused. */
  get isScarce(): boolean {
    return this.#keptShare >= scarceShare || this.level !== "ample";
  }

  get level(): MemoryLevel {
    if (this.#short.size === 0) return "ample";
    return this.#short.get(this.#options.self)?.level ?? "ample";
  }

  /** The message that reports this node's memory level to other nodes. */
  get message(): MemoryMessage {
    return { type: "memory", level: this.level, percent: Math.round(this.#share * 100) };
  }

  /**
   * Returns an owner of the partition that is too full for a new key, if any. Called before each
   * new key, and each commit that writes rows.
   * @param isCache whether the key can evict others, which raises the threshold
   */
  fullOwner(partition: PartitionId, isCache: boolean): NodeId | undefined {
    if (++this.#keysBegun % keysPerLook === 0) this.look();
    const least = isCache ? brimShare * 100 : 0;
    return this.#find(partition, ({ level, percent }) => level === "full" && percent >= least);
  }

  /** Whether any owner of the partition is short of memory. */
  isTight(partition: PartitionId): boolean {
    return this.#find(partition, () => true) !== undefined;
  }

  /** Records another node's memory level, and frees memory if that node is short of it. */
  heard(node: NodeId, { level, percent }: MemoryMessage): void {
    this.#set(node, level, percent);
    if (level !== "ample") this.#options.roomMaker.makeRoom(node, percent / 100);
  }

  /** Forgets a node's reported memory level. */
  lost(node: NodeId): void {
    this.#short.delete(node);
  }

  /** Measures memory use, announces changes, and frees memory if needed. Call this every second. */
  look(): void {
    const { memory, self, broadcast, roomMaker } = this.#options;
    const share = memory.share();
    const isCollected = share <= this.#peak - collectedShare;
    this.#share = share;
    // A collection that frees little goes unnoticed, but at most half of what is free is garbage.
    this.#keptShare = isCollected
      ? share
      : Math.min(share, Math.max(this.#keptShare, 2 * share - 1));
    this.#peak = isCollected ? share : Math.max(this.#peak, share);
    if (isCollected) this.#askedAt = 0;
    const asks = share >= tightShare && share >= this.#askedAt + collectedShare;
    if (asks) this.#askedAt = share;
    const isNews = this.#judge(share);
    if (asks || isNews) broadcast(this.message);
    if (asks) roomMaker.makeRoom(self, share);
    else if (isCollected && this.level === "ample") roomMaker.hasRoom();
  }

  /**
   * Updates this node's memory level from the fraction in use. Returns whether the level changed.
   */
  #judge(share: number): boolean {
    const { self, events } = this.#options;
    const before = this.level;
    const level = levelAfter(before, share);
    this.#set(self, level, share * 100);
    if (level === before) return false;
    if (level === "full") events.tell({ type: "memory.full", share });
    else if (before === "full") events.tell({ type: "memory.free", share });
    return true;
  }

  #find(
    partition: PartitionId,
    isMeant: (standing: Omit<MemoryMessage, "type">) => boolean,
  ): NodeId | undefined {
    if (this.#short.size === 0) return undefined;
    return this.#options.ownersOf(partition).find((node) => {
      const standing = this.#short.get(node);
      return standing !== undefined && isMeant(standing);
    });
  }

  #set(node: NodeId, level: MemoryLevel, percent: number): void {
    if (level === "ample") this.#short.delete(node);
    else this.#short.set(node, { level, percent });
  }
}

function levelAfter(before: MemoryLevel, share: number): MemoryLevel {
  if (share < ampleShare) return "ample";
  if (share >= fullShare) return "full";
  return before === "ample" && share >= tightShare ? "tight" : before;
}
