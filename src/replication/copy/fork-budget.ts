/**
 * The memory that all forks of a process may hold together (rule 18): a fixed share in any case, and
 * more for as long as the process has room to merge them. One partition may use all of it, so that the number of
 * partitions does not decide how long a node serves without a majority.
 */
import type { Commit } from "../../wire/replication-messages.ts";
import { deltaBytesOf } from "../../wire/transaction.ts";

/** The estimated memory of a fork's commit besides its delta. */
const commitHeapBytes = 1_024;

/** Beyond their share, forks ask for room whenever they have grown by this much. */
const stepBytes = 64 * 1024;

export class ForkBudget {
  readonly #shareBytes: number;
  readonly #hasRoom: (usedBytes: number) => boolean;
  #usedBytes = 0;
  /** How far the forks may grow before they ask for room again. */
  #grantedBytes = 0;

  /** @param hasRoom says whether the process could still merge forks of this size */
  constructor(shareBytes: number, hasRoom: (usedBytes: number) => boolean) {
    this.#shareBytes = shareBytes;
    this.#hasRoom = hasRoom;
  }

  /** Whether degraded service must refuse further calls. */
  get isSpent(): boolean {
    if (this.#usedBytes < Math.max(this.#shareBytes, this.#grantedBytes)) return false;
    if (!this.#hasRoom(this.#usedBytes)) return true;
    this.#grantedBytes = this.#usedBytes + stepBytes;
    return false;
  }

  charge(commit: Commit): void {
    this.#usedBytes += commitHeapBytes + deltaBytesOf(commit);
  }

  release(commit: Commit): void {
    this.#usedBytes -= commitHeapBytes + deltaBytesOf(commit);
    this.#grantedBytes = 0;
  }
}
