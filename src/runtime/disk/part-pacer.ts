/**
 * Appends the journals' queued records to the disk log, in rounds. A round begins once the previous
 * one is written, so a durable call waits for at most two rounds, however large a partition image
 * is.
 */
import { pause } from "../../platform/pause.ts";
import type { NodePlatform } from "../../platform/platform.ts";
import type { DiskLog } from "../../storage/disk-log.ts";
import type { PartitionJournal } from "./partition-journal.ts";

const roundBytesMin = 1024 * 1024;
const roundBytesMax = 16 * 1024 * 1024;
/** A round takes at least this share of the queued new data, so that a joining node keeps up. */
const queueShare = 1 / 8;
/**
 * After this time a round ends even if it is not full, provided that it has written more bytes than
 * calls have added to the log's queue since the last round.
 */
const roundMs = 10;
const pollMs = 1;

export class PartPacer {
  readonly #log: DiskLog;
  readonly #platform: Pick<NodePlatform, "clock" | "timers">;
  /** The journals with queued records, in round-robin order. */
  readonly #journals = new Set<PartitionJournal>();
  #running: Promise<void> | undefined;
  /** The size of the last round, which may still be on its way to the disk. */
  #roundBytes = 0;

  constructor(log: DiskLog, platform: Pick<NodePlatform, "clock" | "timers">) {
    this.#log = log;
    this.#platform = platform;
  }

  get isIdle(): boolean {
    return this.#journals.size === 0;
  }

  get hasQueuedNews(): boolean {
    return !this.isIdle && [...this.#journals].some((journal) => journal.hasQueuedNews);
  }

  /** The bytes of new data that wait in the journals' queues. */
  get waitingBytes(): number {
    let bytes = 0;
    for (const journal of this.#journals) bytes += journal.waitingBytes;
    return bytes;
  }

  /** Gives up all queued records, as a crash would. */
  abort(): void {
    this.#journals.clear();
  }

  add(journal: PartitionJournal): void {
    this.#journals.add(journal);
    this.#running ??= this.#run();
  }

  /**
   * Appends the queued data that the log still lacks, and abandons images that would only compact
   * the log.
   */
  async close(): Promise<void> {
    for (const journal of this.#journals)
      if (!journal.hasQueuedNews) this.#journals.delete(journal);
    await this.#running;
  }

  async #run(): Promise<void> {
    let roundMark = 0;
    while (!this.isIdle) {
      await pause(this.#platform.timers, pollMs);
      if (this.#log.isWaiting(roundMark)) continue;
      try {
        this.#writeRound();
      } catch (error) {
        // A failed read of a cold entity has called `abort`, and has been reported.
        if (this.#journals.size > 0) throw error;
      }
      roundMark = this.#log.lastMark;
    }
    this.#running = undefined;
  }

  #writeRound(): void {
    const { clock } = this.#platform;
    // Images get as much of a busy disk as changes do, or the log would outgrow its cleaning.
    const { waitingBytes } = this.#log.figures;
    const changeBytes = waitingBytes - this.#roundBytes;
    const dueBytes = Math.max(waitingBytes, this.waitingBytes * queueShare, roundBytesMin);
    const endsAt = clock.now() + roundMs;
    let bytes = 0;
    const isOver = (more = 0): boolean =>
      bytes + more >= Math.min(dueBytes, roundBytesMax) ||
      (bytes + more > changeBytes && clock.now() >= endsAt);
    for (const journal of this.#journals) {
      bytes += journal.writeQueued(isOver);
      this.#journals.delete(journal);
      if (!journal.isIdle) this.#journals.add(journal);
      if (isOver()) break;
    }
    this.#roundBytes = bytes;
    this.#log.hurry();
  }
}
