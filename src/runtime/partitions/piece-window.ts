/**
 * Bounds the pieces of images that a process has been sent, but has not confirmed (`receipts.ts`). It
 * decodes each key in them. A link's buffers hold seconds of that work, and every commit and
 * request on the link would wait behind it.
 */

/** Pieces wait once this many batches, and this many keys in them, are unconfirmed. */
const most = { batchCount: 2, keyCount: 128 };
/** After waiting this long, the sender goes on, since a batch or its receipt may have been lost. */
export const receiptMsMax = 1_000;

export class PieceWindow {
  /** The number of keys in each unconfirmed batch, oldest first. */
  #keyCounts: number[] = [];
  #waitedMs = 0;

  get isFull(): boolean {
    const counts = this.#keyCounts;
    return counts.length >= most.batchCount && counts.reduce((a, b) => a + b) >= most.keyCount;
  }

  sent(keyCount: number): void {
    this.#keyCounts.push(keyCount);
  }

  confirmed(): void {
    this.#keyCounts.shift();
    this.#waitedMs = 0;
  }

  waited(ms: number): void {
    this.#waitedMs = this.isFull ? this.#waitedMs + ms : 0;
    if (this.#waitedMs >= receiptMsMax) [this.#keyCounts, this.#waitedMs] = [[], 0];
  }
}
