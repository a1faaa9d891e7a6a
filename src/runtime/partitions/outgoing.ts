/**
 * Sends the messages from this process's replicas to other processes. Messages from one turn of the
 * event loop go out together, in batches of bounded size, and only as fast as the receiver reads.
 * Otherwise a joining node, which is sent all its partitions at once, would be disconnected for
 * reading too slowly.
 *
 * The order is kept within each partition. Across partitions, small messages overtake large ones;
 * otherwise commits of all partitions would queue behind the snapshots of a few, and not reach a
 * majority in time. Snapshots are sent in pieces (`image-pieces.ts`), and a newer one replaces its
 * partition's unsent data. If a link breaks, its queue is dropped. When it is back, replicas resend
 * those messages, or newer ones.
 */
import { deltaBytesOf } from "../../wire/transaction.ts";
import type { LatticeError } from "../../model/error.ts";
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type {
  Commit,
  LongMessage,
  PartitionMessage,
  ReplicationMessage,
} from "../../wire/replication-messages.ts";
import { imageBytes } from "./image-contents.ts";
import { cutEntitiesSince, cutImage, imagePieceBytes, mayBeLong } from "./image-pieces.ts";

/** The approximate size of one batch of replication messages. */
export const messageBytes = 64 * 1024;
/**
 * The size in bytes above which a message has low priority: smaller messages of other partitions
 * may overtake it.
 */
const bulkBytes = 16 * 1024;
/**
 * The event loop gets a turn after this many batches of large messages, because the link to a fast
 * reader never fills.
 */
const bulkPerFlush = 32;
/** The estimated overhead of one entry in a batch, in addition to the state that it carries. */
const entryBytes = 128;

export interface OutgoingOptions {
  readonly timers: Timers;
  /** The size of the pieces in which a copy of a partition is sent. @default `imagePieceBytes` */
  readonly imagePieceBytes?: number | undefined;
  /** The protocol version of the link to this process. @default the newest */
  protocolOf?(to: ProcessId): number;
  /**
   * Whether the link to process `to` has room for messages. If it is full, `flush` is called once
   * it drains.
   */
  roomFor(to: ProcessId): LinkRoom;
  /** Sends a message to a process, or returns the error that prevents it. */
  send(to: ProcessId, message: ReplicationMessage): LatticeError | undefined;
  /** Called when a piece of a long message is handed to a link. */
  sentPiece?(to: ProcessId, partition: PartitionId): void;
  /** Called for an entry that is too large to be sent even by itself. */
  refused(to: ProcessId, entry: OutgoingEntry, error: LatticeError): void;
}

/** Whether a link can take more data. `gone` means that there is no link. */
export type LinkRoom = "room" | "full" | "gone";

export type OutgoingEntry = ReplicationMessage["entries"][number];

interface ImageEntry {
  readonly partition: PartitionId;
  readonly message: LongMessage;
}

/** The queue of replication messages for one peer process. */
interface Line {
  urgent: OutgoingEntry[];
  /** The low-priority queue: large messages, and all later messages of their partitions. */
  bulk: OutgoingEntry[];
  /** The number of entries that each partition has in the low-priority `bulk` queue. */
  readonly held: Map<PartitionId, number>;
  /** Whether the link's send buffer was full at the last check. */
  isFull: boolean;
}

export class Outgoing {
  readonly #options: OutgoingOptions;
  readonly #lines = new Map<ProcessId, Line>();
  #flushDue = false;
  #isClosed = false;
  #imageCount = 0;
  #cutCount = 0;

  constructor(options: OutgoingOptions) {
    this.#options = options;
  }

  /** The number of partition images that had to be cut into pieces. */
  get cutCount(): number {
    return this.#cutCount;
  }

  /** Returns the number of entries that are queued for a process. */
  countFor(to: ProcessId): number {
    const line = this.#lines.get(to);
    return line === undefined ? 0 : line.urgent.length + line.bulk.length;
  }

  /**
   * Whether the link to a process is full, or a large message of this partition is still queued for
   * it.
   */
  isSending(to: ProcessId, partition: PartitionId): boolean {
    const line = this.#lines.get(to);
    return line !== undefined && (line.isFull || line.held.has(partition));
  }

  push(to: ProcessId, partition: PartitionId, message: PartitionMessage): void {
    const line = this.#lineTo(to);
    // A fork is offered again every second, and a large one may take longer to send.
    if (message.type === "forked" && hasFork(line, partition)) return;
    if (mayBeLong(message)) this.#pushImage(to, line, { partition, message });
    else pushOne(line, { partition, message }, bytesOf(message) > bulkBytes);
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.#options.timers.defer(() => {
      this.#flushDue = false;
      for (const process of this.#lines.keys()) this.flush(process);
    });
  }

  /** Sends the messages queued for process `to`, until the link is full. */
  flush(to: ProcessId): void {
    const line = this.#lines.get(to);
    if (line === undefined || this.#isClosed) return;
    let room = this.#options.roomFor(to);
    let bulkCount = 0;
    while (room === "room" && line.urgent.length + line.bulk.length > 0) {
      if (line.urgent.length > 0) this.#send(to, takeUrgent(line));
      else if (bulkCount++ < bulkPerFlush) this.#sendBulk(to, line);
      else return this.#options.timers.afterPoll(() => this.flush(to));
      room = this.#options.roomFor(to);
    }
    line.isFull = room === "full";
    // An empty line stays while its link is full, so that `isSending` knows of a large last message.
    if (!line.isFull) this.#lines.delete(to);
  }

  /** Discards the messages queued for a process whose link has broken. */
  drop(to: ProcessId): void {
    this.#lines.delete(to);
  }

  close(): void {
    this.#isClosed = true;
    this.#lines.clear();
  }

  #lineTo(to: ProcessId): Line {
    let line = this.#lines.get(to);
    if (line === undefined) {
      line = { urgent: [], bulk: [], held: new Map(), isFull: false };
      this.#lines.set(to, line);
    }
    return line;
  }

  #pushImage(to: ProcessId, line: Line, { partition, message }: ImageEntry): void {
    if (line.held.has(partition) && message.type === "snapshot") dropStream(line, partition);
    const { imagePieceBytes: most = imagePieceBytes } = this.#options;
    const cutsEntities = (this.#options.protocolOf?.(to) ?? Infinity) >= cutEntitiesSince;
    const parts = cutImage(message, this.#imageCount++, most, cutsEntities);
    if (parts.length > 1) this.#cutCount += 1;
    const isBulk = parts.length > 1 || bytesOf(message) > bulkBytes;
    for (const part of parts) pushOne(line, { partition, message: part }, isBulk);
  }

  #sendBulk(to: ProcessId, line: Line): void {
    const entries = takeBulk(line);
    for (const { partition, message } of entries)
      if (message.type === "piece") this.#options.sentPiece?.(to, partition);
    this.#send(to, entries);
  }

  #send(to: ProcessId, entries: readonly OutgoingEntry[]): void {
    const error = this.#options.send(to, { entries });
    if (error === undefined) return;
    for (const entry of entries) {
      const own = entries.length === 1 ? error : this.#options.send(to, { entries: [entry] });
      if (own !== undefined) this.#options.refused(to, entry, own);
    }
  }
}

function hasFork({ bulk }: Line, partition: PartitionId): boolean {
  return bulk.some((entry) => entry.partition === partition && endsFork(entry));
}

function endsFork({ message }: OutgoingEntry): boolean {
  return (message.type === "piece" ? message.rest : message)?.type === "forked";
}

function takeUrgent(line: Line): readonly OutgoingEntry[] {
  const { urgent } = line;
  const end = pieceEnd(urgent);
  line.urgent = end === urgent.length ? [] : urgent.slice(end);
  return end === urgent.length ? urgent : urgent.slice(0, end);
}

/**
 * Queues an entry. To keep the order, it goes into `bulk` if earlier entries of its partition are
 * there.
 */
function pushOne(line: Line, entry: OutgoingEntry, isBulk: boolean): void {
  const held = line.held.size === 0 ? 0 : (line.held.get(entry.partition) ?? 0);
  if (held === 0 && !isBulk) {
    line.urgent.push(entry);
    return;
  }
  line.bulk.push(entry);
  line.held.set(entry.partition, held + 1);
}

/**
 * Drops a partition's queued replication stream messages, which the snapshot about to be sent
 * supersedes.
 */
function dropStream(line: Line, partition: PartitionId): void {
  let left = 0;
  line.bulk = line.bulk.filter((entry) => {
    if (entry.partition !== partition) return true;
    const stays = !streamTypes.has(entry.message.type);
    if (stays) left += 1;
    return stays;
  });
  if (left === 0) line.held.delete(partition);
  else line.held.set(partition, left);
}

const streamTypes: ReadonlySet<OutgoingEntry["message"]["type"]> = new Set([
  "snapshot",
  "copy",
  "piece",
  "delta",
  "committed",
]);

function takeBulk(line: Line): readonly OutgoingEntry[] {
  const piece = line.bulk.splice(0, pieceEnd(line.bulk));
  for (const { partition } of piece) {
    const held = (line.held.get(partition) ?? 1) - 1;
    if (held === 0) line.held.delete(partition);
    else line.held.set(partition, held);
  }
  return piece;
}

function pieceEnd(entries: readonly OutgoingEntry[]): number {
  let bytes = 0;
  let end = 0;
  while (end < entries.length && bytes < messageBytes) {
    bytes += bytesOf(entries[end]!.message);
    end += 1;
  }
  return end;
}

/** Estimates a message's encoded size from the state that it carries. */
function bytesOf(message: OutgoingEntry["message"]): number {
  switch (message.type) {
    case "delta":
      return entryBytes + (message.commit === undefined ? 0 : deltaBytesOf(message.commit));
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
