/**
 * The replication messages that wait for one peer process. Their order is kept within each
 * partition. Across partitions, small messages overtake large ones, and large ones pass between the
 * pieces of an image. Otherwise commits of all partitions would queue behind the snapshots of a
 * few, and not reach a majority in time.
 */
import type { PartitionId } from "../../model/ids.ts";
import type { Timer } from "../../platform/platform.ts";
import type {
  Commit,
  ImagePiece,
  LongMessage,
  ReplicationMessage,
} from "../../wire/replication-messages.ts";
import { deltaBytesOf } from "../../wire/transaction.ts";
import { imageBytes } from "./image-contents.ts";
import { PieceWindow } from "./piece-window.ts";

/** The approximate size of one batch of replication messages. */
export const messageBytes = 64 * 1024;
/** Messages above this size in bytes may be overtaken by smaller ones of other partitions. */
const largeBytes = 16 * 1024;
/** The estimated overhead of one entry in a batch, in addition to the state that it carries. */
const entryBytes = 128;

export type OutgoingEntry = ReplicationMessage["entries"][number];

/** A long message that leaves in pieces. Each piece is cut, and read if it is cold, on demand. */
export interface Transfer {
  readonly partition: PartitionId;
  readonly message: LongMessage;
  readonly pieces: Iterator<ImagePiece, undefined>;
  /** Called once, when the transfer has been sent or dropped. */
  readonly release: (() => void) | undefined;
}

type Held = OutgoingEntry | Transfer;

/** The messages that a newer snapshot of their partition supersedes. */
const streamTypes: ReadonlySet<Held["message"]["type"]> = new Set([
  "snapshot",
  "copy",
  "delta",
  "images",
  "committed",
]);

export class SendQueue {
  /** Whether the link's send buffer was full at the last check. */
  isFull = false;
  /** Whether the process waits for receipts, which any message carries. */
  isOwed = false;
  /** How long the next snapshot has waited for a receiver that is behind. */
  pausedMs = 0;
  /** The timer that checks again whether waiting pieces may leave. */
  retry: Timer | undefined = undefined;
  readonly window = new PieceWindow();
  /** The small messages, already divided into batches. */
  #small: OutgoingEntry[][] = [];
  /** The size of the last of those batches. */
  #lastBytes = 0;
  /** Each partition's first large message or transfer, and all its later messages. */
  readonly #held = new Map<PartitionId, Held[]>();
  /** The transfer that has begun. There is only one, as the receiver holds its pieces in memory. */
  #begun: Transfer | undefined = undefined;
  #isTransfersTurn = false;
  readonly #batchCountMax: number;

  /** @param batchCountMax the most small messages in one batch */
  constructor(batchCountMax = Infinity) {
    this.#batchCountMax = batchCountMax;
  }

  get count(): number {
    let count = 0;
    for (const batch of this.#small) count += batch.length;
    for (const held of this.#held.values()) count += held.length;
    return count;
  }

  get hasSmall(): boolean {
    return this.#small.length > 0;
  }

  get isEmpty(): boolean {
    return this.#small.length === 0 && this.#held.size === 0;
  }

  /** Whether a large message of the partition is queued. */
  holds(partition: PartitionId): boolean {
    return this.#held.has(partition);
  }

  holdsFork(partition: PartitionId): boolean {
    return this.#held.get(partition)?.some(({ message }) => message.type === "forked") ?? false;
  }

  push(entry: OutgoingEntry): void {
    const isBehind = this.#held.size > 0 && this.holds(entry.partition);
    const bytes = sizeOf(entry.message);
    if (isBehind || bytes > largeBytes) return this.pushLarge(entry);
    const last = this.#small.at(-1);
    if (last !== undefined && this.#lastBytes < messageBytes && last.length < this.#batchCountMax) {
      last.push(entry);
      this.#lastBytes += bytes;
    } else {
      this.#small.push([entry]);
      this.#lastBytes = bytes;
    }
  }

  pushLarge(item: Held): void {
    const held = this.#held.get(item.partition);
    if (held === undefined) this.#held.set(item.partition, [item]);
    else held.push(item);
  }

  /** Drops the partition's messages that the snapshot about to be sent supersedes. */
  dropStream(partition: PartitionId): void {
    const left = [];
    for (const item of this.#held.get(partition) ?? []) {
      if (!streamTypes.has(item.message.type)) left.push(item);
      else if (isTransfer(item)) this.#end(item);
    }
    if (left.length === 0) this.#held.delete(partition);
    else this.#held.set(partition, left);
  }

  clear(): void {
    for (const held of this.#held.values())
      for (const item of held) if (isTransfer(item)) this.#end(item);
    this.retry?.cancel();
    this.#held.clear();
    this.#small = [];
  }

  /** Removes a batch of small messages. */
  takeSmall(): readonly OutgoingEntry[] {
    return this.#small.shift() ?? [];
  }

  /**
   * Removes a batch of large messages or of pieces, in turns. It is empty if nothing may leave.
   * Throws if a cold entity cannot be read.
   * @param isPaused whether snapshots that have not begun must wait
   */
  takeLarge(isPaused: boolean): readonly OutgoingEntry[] {
    this.#isTransfersTurn = !this.#isTransfersTurn;
    const batch = this.#isTransfersTurn ? this.#takePieces(isPaused) : this.#takeMessages();
    if (batch.length > 0) return batch;
    return this.#isTransfersTurn ? this.#takeMessages() : this.#takePieces(isPaused);
  }

  #takeMessages(): readonly OutgoingEntry[] {
    const batch = [];
    let bytes = 0;
    for (const [partition, held] of this.#held) {
      let count = 0;
      // Many thousands of deltas may have piled up behind an image, so small ones leave together.
      for (const endBytes = bytes + largeBytes; bytes < endBytes; count++) {
        const item = held[count];
        if (item === undefined || isTransfer(item)) break;
        batch.push(item);
        bytes += sizeOf(item.message);
      }
      if (count > 0) this.#shift(partition, count);
      if (bytes >= messageBytes) break;
    }
    return batch;
  }

  #takePieces(isPaused: boolean): readonly OutgoingEntry[] {
    if (this.window.isFull) return [];
    const transfer = (this.#begun ??= this.#nextTransfer(isPaused));
    if (transfer === undefined) return [];
    if (!isPaused) this.pausedMs = 0;
    const { partition, pieces } = transfer;
    const batch = [];
    for (let bytes = 0; bytes < messageBytes;) {
      const message = pieces.next().value!;
      batch.push({ partition, message });
      bytes += sizeOf(message);
      if (message.rest === undefined) continue;
      this.#shift(partition);
      this.#end(transfer);
      break;
    }
    return batch;
  }

  #nextTransfer(isPaused: boolean): Transfer | undefined {
    for (const [item] of this.#held.values())
      if (isTransfer(item!) && !(isPaused && item.message.type === "snapshot")) return item;
    return undefined;
  }

  /** Removes the partition's first messages, and moves the partition to the back of the queue. */
  #shift(partition: PartitionId, count = 1): void {
    const held = this.#held.get(partition)!;
    held.splice(0, count);
    this.#held.delete(partition);
    if (held.length > 0) this.#held.set(partition, held);
  }

  #end(transfer: Transfer): void {
    if (this.#begun === transfer) this.#begun = undefined;
    transfer.release?.();
  }
}

function isTransfer(item: Held): item is Transfer {
  return "pieces" in item;
}

/** Estimates a message's encoded size from the state that it carries. */
export function sizeOf(message: OutgoingEntry["message"]): number {
  switch (message.type) {
    case "delta":
      if (message.record !== undefined)
        return entryBytes + message.record.length + (message.notes?.added[0]?.bytes.length ?? 0);
      return entryBytes + (message.commit === undefined ? 0 : deltaBytesOf(message.commit));
    case "images":
      return entryBytes + imageBytes({ entities: message.entities, log: [] });
    case "snapshot":
    case "copy":
      return entryBytes + imageBytes(message.copy);
    case "piece":
      return entryBytes + imageBytes(message);
    case "forked":
      return entryBytes + commitBytes(message.commits);
    default:
      return entryBytes;
  }
}

function commitBytes(commits: readonly Commit[]): number {
  let bytes = 0;
  for (const commit of commits) bytes += commit.entity.length + deltaBytesOf(commit);
  return bytes;
}
