/**
 * Items ordered by when they are due: a binary heap whose items know their index, so that any of
 * them can be removed. Adding and removing costs the logarithm of the length.
 */

/**
 * An item of a `DueQueue`. It is in at most one queue, and its `wakeAt` must not change while it is
 * queued.
 */
export interface QueueItem {
  readonly wakeAt: number;
  /** The item's index in the heap, maintained by the queue. It starts as `notQueued`. */
  queueIndex: number;
}

export const notQueued = -1;

export class DueQueue<T extends QueueItem> {
  readonly #heap: T[] = [];

  get length(): number {
    return this.#heap.length;
  }

  /** The item with the lowest `wakeAt`. */
  get first(): T | undefined {
    return this.#heap[0];
  }

  /** All queued items, in no particular order. */
  get items(): readonly T[] {
    return this.#heap;
  }

  add(item: T): void {
    this.#heap.push(item);
    this.#rise(item, this.#heap.length - 1);
  }

  /** Removes an item; does nothing if it is not in the queue. */
  remove(item: T): void {
    const index = item.queueIndex;
    if (index === notQueued) return;
    item.queueIndex = notQueued;
    const last = this.#heap.pop()!;
    if (last === item) return;
    this.#sink(last, index);
    this.#rise(last, last.queueIndex);
  }

  /** Sifts an item up the heap, starting at `index`. */
  #rise(item: T, index: number): void {
    let at = index;
    while (at > 0) {
      const parent = (at - 1) >> 1;
      const above = this.#heap[parent]!;
      if (above.wakeAt <= item.wakeAt) break;
      this.#put(above, at);
      at = parent;
    }
    this.#put(item, at);
  }

  /** Sifts an item down the heap, starting at `index`. */
  #sink(item: T, index: number): void {
    const { length } = this.#heap;
    let at = index;
    for (let child = 2 * at + 1; child < length; child = 2 * at + 1) {
      const other = child + 1;
      const isOther = other < length && this.#heap[other]!.wakeAt < this.#heap[child]!.wakeAt;
      const least = this.#heap[isOther ? other : child]!;
      if (item.wakeAt <= least.wakeAt) break;
      this.#put(least, at);
      at = isOther ? other : child;
    }
    this.#put(item, at);
  }

  #put(item: T, index: number): void {
    this.#heap[index] = item;
    item.queueIndex = index;
  }
}
