/**
 * Knows which nodes are short of memory. A key takes room on all its owners, so nodes tell each other
 * how they stand, and whoever leads a key asks for all of them.
 *
 *     ample ──── 80 % used ────▶ tight ──── 85 % ────▶ full ──── 100 % ────▶ the process ends
 *       ▲                     caches and what has     new keys are
 *       │                     expired make room       refused as well
 *       └────────── 65 % ───────┴────────────────────────┘
 *
 * What is used includes garbage. V8 collects it at the latest when half of what was free after the
 * last full collection is used up. So a node with 85 % in use needs 70 % at least, and one that goes
 * below 65 % needs no more than that: between the two it stays what it was, and never goes back and
 * forth with each collection.
 */
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { MemoryGauge } from "../../platform/platform.ts";
import type { MemoryLevel, MemoryMessage } from "../../wire/messages.ts";
import type { Announcer } from "../diagnostics/announcer.ts";

export const tightShare = 0.8;
export const fullShare = 0.85;
export const ampleShare = 0.65;
/** Where new keys of caches are refused too: what they push out does not leave memory at once. */
const brimShare = 0.9;
/** A fall by this much shows that garbage was collected. */
const collectedShare = 0.03;
/** So many keys may begin between two looks. Each may bring a mebibyte. */
const keysPerLook = 16;

/** What is to be done about caches. */
export interface RoomMaker {
  /** A node wants room in the partitions that it owns. */
  makeRoom(node: NodeId, share: number): void;
  /** This node has collected its garbage, and has room. */
  hasRoom(): void;
}

export interface MemoryWatchOptions {
  readonly self: NodeId;
  readonly memory: MemoryGauge;
  readonly events: Pick<Announcer, "tell">;
  /** The owners of a partition that this node leads, itself among them. */
  readonly ownersOf: (partition: PartitionId) => readonly NodeId[];
  /** Sends to all linked nodes. */
  readonly broadcast: (message: MemoryMessage) => void;
  readonly roomMaker: RoomMaker;
}

export class MemoryWatch {
  readonly #options: MemoryWatchOptions;
  /** Of all nodes whose memory is not ample, this one included. */
  readonly #short = new Map<NodeId, Omit<MemoryMessage, "type">>();
  #share = 0;
  #keptShare = 0;
  /** The most that was used since garbage was collected last. */
  #peak = 0;
  /** What was used when this node last asked for room; 0 after a collection. */
  #askedAt = 0;
  #keysBegun = 0;

  constructor(options: MemoryWatchOptions) {
    this.#options = options;
  }

  /** The share of its memory that this node uses, garbage included: 0 … 1. */
  get share(): number {
    return this.#share;
  }

  /** The same without garbage, as far as collections have shown. */
  get keptShare(): number {
    return this.#keptShare;
  }

  get level(): MemoryLevel {
    return this.#short.get(this.#options.self)?.level ?? "ample";
  }

  /** What others are told. */
  get message(): MemoryMessage {
    return { type: "memory", level: this.level, percent: Math.round(this.#share * 100) };
  }

  /**
   * An owner of the partition that takes no new keys. Called before each new key.
   * @param isCache it may push out others
   */
  fullOwner(partition: PartitionId, isCache: boolean): NodeId | undefined {
    if (++this.#keysBegun % keysPerLook === 0) this.look();
    const least = isCache ? brimShare * 100 : 0;
    return this.#find(partition, ({ level, percent }) => level === "full" && percent >= least);
  }

  /** Whether an owner of the partition wants room. */
  isTight(partition: PartitionId): boolean {
    return this.#find(partition, () => true) !== undefined;
  }

  /** Another node says how it stands. */
  heard(node: NodeId, { level, percent }: MemoryMessage): void {
    this.#set(node, level, percent);
    if (level !== "ample") this.#options.roomMaker.makeRoom(node, percent / 100);
  }

  /** What was known of this node counts no more. */
  lost(node: NodeId): void {
    this.#short.delete(node);
  }

  /** Call it every second: memory is read here. */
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

  /** @returns whether the level has changed */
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
