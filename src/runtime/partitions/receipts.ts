/**
 * A receipt acknowledges a whole replication message instead of each of its deltas. With many
 * partitions, few deltas of a message belong to the same partition, so cumulative `ack`s save
 * nothing.
 *
 *     primary   batch 7: [delta p3, delta p9, snapshot p4, delta p1] ─▶
 *     follower  ◀─ receipt 7, except [1]          p9 was not in steady state, and replies separately
 *
 * A receipt is only shorthand for `ack`s, so replicas and their rules are unaware of it. A batch of
 * pieces gets one too, which paces its sender (`piece-window.ts`).
 *
 * If all answers of a batch wait for disks anyway, its receipt is deferred, and shares a frame with
 * the follower's `synced`.
 */
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type { Clock, Timer, Timers } from "../../platform/platform.ts";
import type { Receipt, ReplicationMessage } from "../../wire/replication-messages.ts";
import { sizeOf } from "./send-queue.ts";

type Entries = ReplicationMessage["entries"];

interface Batch {
  readonly number: number;
  readonly entries: Entries;
  /** When the batch was sent, or when the one before it got its receipt, if that was later. */
  awaitedAt: number;
}

const noEntries: Entries = [];
const noReceipts: readonly Receipt[] = [];
/** If a process sends no receipt for this long, its open batches may have been lost. */
export const underWayMsMax = 10_000;
/** A large batch gets more time, as if its link carried only this many bytes in a millisecond. */
const thinLinkBytesPerMs = 16;

/** Whether a batch holds pieces of a long message. Those are never mixed with other messages. */
export function arePieces(entries: Entries): boolean {
  return entries[0]?.message.type === "piece";
}

/**
 * The batches of deltas or pieces that this process has sent, kept until their receipt arrives or the link
 * breaks.
 */
export class OpenBatches {
  readonly #open = new Map<ProcessId, Batch[]>();
  readonly #clock: Pick<Clock, "now">;
  #count = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /**
   * Returns the number under which a batch is kept until the receiver acknowledges it. Only a batch with
   * a delta or a piece gets one.
   */
  open(to: ProcessId, entries: Entries): number | undefined {
    if (!arePieces(entries) && !entries.some(({ message }) => message.type === "delta"))
      return undefined;
    const batch = { number: ++this.#count, entries, awaitedAt: this.#clock.now() };
    const open = this.#open.get(to);
    if (open === undefined) this.#open.set(to, [batch]);
    else open.push(batch);
    return batch.number;
  }

  /**
   * Removes and returns the entries of an acknowledged batch. Earlier open batches are discarded,
   * because they were lost or never sent.
   */
  close(from: ProcessId, number: number): Entries {
    const open = this.#open.get(from) ?? [];
    while ((open[0]?.number ?? Infinity) < number) open.shift();
    if (open[0]?.number !== number) return noEntries;
    const { entries } = open.shift()!;
    if (open.length > 0) open[0].awaitedAt = this.#clock.now();
    return entries;
  }

  /**
   * Whether messages of the partition are still on their way to the process. The buffers of a slow
   * link hold many seconds of data without being full.
   */
  isUnderWay(to: ProcessId, partition: PartitionId): boolean {
    const open = this.#open.get(to) ?? [];
    const [first] = open;
    if (first === undefined) return false;
    const bytes = first.entries.reduce((sum, { message }) => sum + sizeOf(message), 0);
    const dueAt = first.awaitedAt + underWayMsMax + bytes / thinLinkBytesPerMs;
    if (this.#clock.now() >= dueAt) return false;
    return open.some(({ entries }) => entries.some((entry) => entry.partition === partition));
  }

  drop(process: ProcessId): void {
    this.#open.delete(process);
  }
}

/** A receipt waits at most this long, so that a slow disk does not hold up watchers. */
export const deferredMsMax = 20;

interface Owed {
  readonly receipts: Receipt[];
  /** Ends the wait, if the first receipt was deferred. */
  readonly timer: Timer | undefined;
}

/** The receipts that this process owes. They leave in order, with the next message to their process. */
export class OwedReceipts {
  readonly #timers: Pick<Timers, "after">;
  readonly #flushSoon: (to: ProcessId) => void;
  readonly #owed = new Map<ProcessId, Owed>();

  /** @param flushSoon has a message sent to a process in this round of the event loop */
  constructor(timers: Pick<Timers, "after">, flushSoon: (to: ProcessId) => void) {
    this.#timers = timers;
    this.#flushSoon = flushSoon;
  }

  send(to: ProcessId, receipt: Receipt): void {
    if (this.#owed.get(to)?.receipts.push(receipt) === undefined)
      this.#owed.set(to, { receipts: [receipt], timer: undefined });
    this.#flushSoon(to);
  }

  defer(to: ProcessId, receipt: Receipt): void {
    if (this.#owed.get(to)?.receipts.push(receipt) !== undefined) return;
    const timer = this.#timers.after(deferredMsMax, () => this.release(to));
    this.#owed.set(to, { receipts: [receipt], timer });
  }

  /** Stops deferring the receipts for a process. */
  release(to: ProcessId): void {
    if (this.#owed.has(to)) this.#flushSoon(to);
  }

  /** Removes and returns the receipts for a process. */
  take(to: ProcessId): readonly Receipt[] {
    const owed = this.#owed.get(to);
    this.#owed.delete(to);
    owed?.timer?.cancel();
    return owed?.receipts ?? noReceipts;
  }
}
