/** The queue of calls from one entity to another, which decides what each attempt carries. */
import { assert } from "../../model/assert.ts";
import { sendBytes, type OutboxEntry } from "../../state/envelope/outbox.ts";
import type { EntityAddress } from "../turns/entity-address.ts";
import type { Sender } from "./sender.ts";

const batchCallsMax = 1_024;
/** The size limit of a batch. A larger call travels alone. */
const batchBytesMax = 512 * 1_024;

export class Lane<S extends Sender = Sender> {
  readonly sender: S;
  readonly target: EntityAddress;
  /** The number of attempts made to deliver the first call. */
  attempt = 0;
  #waiting: OutboxEntry[] = [];
  /** How many of the first calls may have taken effect in a batch of several that did not report their end. */
  #inDoubtCount = 0;
  #callsMax = batchCallsMax;

  constructor(sender: S, target: EntityAddress) {
    this.sender = sender;
    this.target = target;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  /** Whether the first call may have taken effect in an earlier batch. */
  get isInDoubt(): boolean {
    return this.#inDoubtCount > 0;
  }

  add(entry: OutboxEntry): void {
    // Most lanes get only one call, and `push` would reserve room for 17.
    if (this.isEmpty) this.#waiting = [entry];
    else this.#waiting.push(entry);
  }

  /**
   * Begins an attempt, and returns its calls, or `undefined` if none is left in the outbox. A call
   * that is being retried travels alone.
   */
  next(): readonly OutboxEntry[] | undefined {
    const first = this.#waiting.findIndex((entry) => this.sender.holds(entry));
    if (first < 0) return undefined;
    this.#remove(first);
    this.attempt += 1;
    const count = this.attempt === 1 ? this.#batchLength() : 1;
    return this.#waiting.slice(0, count);
  }

  /** Ends an attempt, of whose calls `endedCount` have ended and `runCount` may have run. */
  advance(entries: readonly OutboxEntry[], endedCount: number, runCount: number): void {
    assert(
      entries[0] === this.#waiting[0],
      "a lane has one delivery under way, of its first calls",
    );
    assert(endedCount <= entries.length, "B5: an answer reports a prefix of its batch");
    if (entries.length > 1) this.#inDoubtCount = Math.max(this.#inDoubtCount, runCount);
    this.#remove(endedCount);
    // Batches follow the pace of the target, so that few calls are carried there in vain.
    const taken = endedCount < entries.length ? endedCount : this.#callsMax;
    this.#callsMax = Math.min(2 * taken + 2, batchCallsMax);
  }

  #remove(count: number): void {
    if (count === 0) return;
    this.#waiting = this.#waiting.slice(count);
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
      if (!fits || !this.sender.holds(entry)) return at;
    }
    return most;
  }
}
