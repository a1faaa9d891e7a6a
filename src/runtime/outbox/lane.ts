/** The queue of calls from one entity to another, which decides what each attempt carries. */
import { assert } from "../../model/assert.ts";
import type { EntityName } from "../../model/ids.ts";
import { sendBytes, type OutboxEntry } from "../../state/envelope/outbox.ts";
import type { ConfirmingSender } from "./confirmations.ts";

const batchCallsMax = 1_024;
/** The size limit of a batch. A larger call travels alone. */
const batchBytesMax = 512 * 1_024;

/** One attempt to deliver the first calls of a lane. */
export interface Delivery {
  /** At least one call. All were numbered by the same writer. */
  readonly entries: readonly OutboxEntry[];
  /** The number of this attempt for the first call, counting from 1. */
  readonly attempt: number;
  /** Whether the first call may have taken effect in an earlier batch. */
  readonly isInDoubt: boolean;
}

export class Lane<Sender extends ConfirmingSender> {
  readonly sender: Sender;
  readonly target: EntityName;
  /** The number of attempts made to deliver the first call. */
  attempt = 0;
  readonly #waiting: OutboxEntry[] = [];
  /** How many of the first calls may have taken effect in a batch that did not report their end. */
  #inDoubtCount = 0;
  #callsMax = batchCallsMax;

  constructor(sender: Sender, target: EntityName) {
    this.sender = sender;
    this.target = target;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  add(entry: OutboxEntry): void {
    this.#waiting.push(entry);
  }

  /**
   * Begins an attempt, or returns `undefined` if no call is left in the outbox. A call that is
   * being retried travels alone.
   */
  next(): Delivery | undefined {
    const first = this.#waiting.findIndex((entry) => this.sender.pending.has(entry));
    if (first < 0) return undefined;
    this.#remove(first);
    this.attempt += 1;
    const count = this.attempt === 1 ? this.#batchLength() : 1;
    const entries = this.#waiting.slice(0, count);
    return { entries, attempt: this.attempt, isInDoubt: this.#inDoubtCount > 0 };
  }

  /** Ends an attempt, of whose calls `endedCount` have ended and `runCount` may have run. */
  advance({ entries }: Delivery, endedCount: number, runCount: number): void {
    assert(
      entries[0] === this.#waiting[0],
      "a lane has one delivery under way, of its first calls",
    );
    assert(endedCount <= entries.length, "B5: an answer reports a prefix of its batch");
    this.#inDoubtCount = Math.max(this.#inDoubtCount, runCount);
    this.#remove(endedCount);
    // Batches follow the pace of the target, so that few calls are carried there in vain.
    const taken = endedCount < entries.length ? endedCount : this.#callsMax;
    this.#callsMax = Math.min(2 * taken + 2, batchCallsMax);
  }

  #remove(count: number): void {
    if (count === 0) return;
    this.#waiting.splice(0, count);
    this.#inDoubtCount = Math.max(0, this.#inDoubtCount - count);
    this.attempt = 0;
  }

  #batchLength(): number {
    const first = this.#waiting[0]!;
    const most = Math.min(this.#callsMax, this.#waiting.length);
    let bytes = sendBytes(first);
    for (let at = 1; at < most; at++) {
      const entry = this.#waiting[at]!;
      bytes += sendBytes(entry);
      const fits = bytes <= batchBytesMax && entry.writer === first.writer;
      if (!fits || !this.sender.pending.has(entry)) return at;
    }
    return most;
  }
}
