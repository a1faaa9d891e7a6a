/**
 * One acknowledgement for a whole message instead of one for each of its deltas. With many partitions
 * few deltas of a message share one, so cumulative `ack`s save nothing.
 *
 *     primary   batch 7: [delta p3, delta p9, snapshot p4, delta p1] ─▶
 *     follower  ◀─ receipt 7, except [1]          p9 was not steady, and answers for itself
 *
 * A receipt only abbreviates `ack`s, so replicas and their rules know nothing of it.
 */
import type { ProcessId } from "../../model/ids.ts";
import type { ReplicationMessage } from "../../wire/replication-messages.ts";

/** The first protocol version with receipts. */
export const receiptsSince = 9;

type Entries = ReplicationMessage["entries"];

interface Batch {
  readonly number: number;
  readonly entries: Entries;
}

const noEntries: Entries = [];

/**
 * The batches of deltas that this process has sent, kept until their receipt arrives or the link
 * breaks.
 */
export class OpenBatches {
  readonly #open = new Map<ProcessId, Batch[]>();
  #count = 0;

  /** The message for these entries, which asks for a receipt if there is a delta among them. */
  open(to: ProcessId, entries: Entries): ReplicationMessage {
    if (!entries.some(({ message }) => message.type === "delta")) return { entries };
    const batch = { number: ++this.#count, entries };
    const open = this.#open.get(to);
    if (open === undefined) this.#open.set(to, [batch]);
    else open.push(batch);
    return { entries, batch: batch.number };
  }

  /**
   * Removes and returns the entries of an acknowledged batch. Earlier open batches are discarded,
   * because they were lost or never sent.
   */
  close(from: ProcessId, number: number): Entries {
    const open = this.#open.get(from) ?? [];
    while ((open[0]?.number ?? Infinity) < number) open.shift();
    return open[0]?.number === number ? open.shift()!.entries : noEntries;
  }

  drop(process: ProcessId): void {
    this.#open.delete(process);
  }
}
