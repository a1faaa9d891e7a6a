/**
 * A queue of calls that wait for one link, or for any node. A call may leave at any time, for
 * another link or because it is over; its entry stays until its turn comes, or until the queue is
 * compacted.
 */
import type { NodeLink } from "./node-link.ts";
import type { PendingCall } from "./pending-call.ts";

/** The minimum queue length at which stale entries are cleared out. */
const clearLengthMin = 1_024;

export class CallLine {
  readonly #link: NodeLink | undefined;
  #calls: PendingCall[] = [];
  /** Entries before this index have been removed. */
  #first = 0;
  #clearLength = clearLengthMin;

  /** @param link the link that the queued calls wait for; `undefined` if any node will do */
  constructor(link: NodeLink | undefined) {
    this.#link = link;
  }

  get isEmpty(): boolean {
    return this.#first === this.#calls.length;
  }

  push(call: PendingCall): void {
    if (this.#calls.length >= this.#clearLength) this.#clear();
    this.#calls.push(call);
  }

  /** Removes and returns the next call that still waits; `undefined` if there is none. */
  next(): PendingCall | undefined {
    while (this.#first < this.#calls.length) {
      const call = this.#calls[this.#first++];
      if (call !== undefined && this.#holds(call)) return call;
    }
    return undefined;
  }

  #holds(call: PendingCall): boolean {
    return call.link === this.#link && !call.isSent && !call.isOver;
  }

  /**
   * Drops the calls that no longer wait here. The queue may then double before the next compaction,
   * so the cost is O(1) per call.
   */
  #clear(): void {
    this.#calls = this.#calls.filter((call, index) => index >= this.#first && this.#holds(call));
    this.#first = 0;
    this.#clearLength = Math.max(clearLengthMin, 2 * this.#calls.length);
  }
}
