/**
 * The memory that all forks of a process may hold together (rule 18). One partition may use all of
 * it, so that the number of partitions does not decide how long a node serves without a majority.
 */
import type { Commit } from "../../wire/replication-messages.ts";
import { deltaBytesOf } from "../../wire/transaction.ts";

/** The estimated memory of a fork's commit besides its delta. */
const commitHeapBytes = 1_024;

export class ForkBudget {
  readonly #bytesMax: number;
  #usedBytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Whether degraded service must refuse further calls. */
  get isSpent(): boolean {
    return this.#usedBytes >= this.#bytesMax;
  }

  charge(commit: Commit): void {
    this.#usedBytes += commitHeapBytes + deltaBytesOf(commit);
  }

  release(commit: Commit): void {
    this.#usedBytes -= commitHeapBytes + deltaBytesOf(commit);
  }
}
