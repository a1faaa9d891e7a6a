/**
 * Events of virtual time, and the heap that orders them by time and sequence number: events of one
 * instant run in the order in which they were scheduled, which makes runs repeatable.
 */
import type { Timer } from "../platform.ts";

/**
 * The simulated node that an event belongs to. The node runs the event when it is due, or queues it
 * if the node is paused.
 */
export interface EventOwner {
  dispatch(event: VirtualEvent): void;
}

export class VirtualEvent implements Timer {
  readonly at: number;
  readonly sequence: number;
  /** The simulated node that owns the event, or `undefined` for the test harness. */
  readonly node: EventOwner | undefined;
  /** Whether the event is I/O, which a resumed process handles only after its overdue timers. */
  readonly isInput: boolean;
  readonly #heap: VirtualEventHeap;
  /** The event's callback, or `undefined` once the event has run or been cancelled. */
  run: (() => void) | undefined;

  constructor(
    heap: VirtualEventHeap,
    order: { at: number; sequence: number },
    owner: { node: EventOwner | undefined; isInput: boolean },
    run: () => void,
  ) {
    this.#heap = heap;
    this.at = order.at;
    this.sequence = order.sequence;
    this.node = owner.node;
    this.isInput = owner.isInput;
    this.run = run;
  }

  cancel(): void {
    if (this.run === undefined) return;
    this.run = undefined;
    this.#heap.noteCancelled();
  }
}

/**
 * The event heap is compacted to remove cancelled events only if it holds at least this many
 * events.
 */
const sweepLengthMin = 256;

/**
 * A binary heap of simulated events, earliest first. Cancelled events stay until they reach the top
 * or make up half of the heap.
 */
export class VirtualEventHeap {
  #events: VirtualEvent[] = [];
  #cancelledCount = 0;

  /** The number of events in the heap, including cancelled ones. */
  get length(): number {
    return this.#events.length;
  }

  push(event: VirtualEvent): void {
    this.#events.push(event);
    this.#siftUp(this.#events.length - 1);
  }

  /** The next event that was not cancelled. */
  peek(): VirtualEvent | undefined {
    for (;;) {
      const first = this.#events[0];
      if (first === undefined || first.run !== undefined) return first;
      this.#removeFirst();
      if (this.#cancelledCount > 0) this.#cancelledCount -= 1;
    }
  }

  pop(): VirtualEvent | undefined {
    const first = this.peek();
    if (first !== undefined) this.#removeFirst();
    return first;
  }

  /**
   * Counts a cancelled event, and compacts the heap once half of it is cancelled. The count may be
   * too high, because it includes events that had already moved from the heap to the queue of a
   * paused or busy node.
   */
  noteCancelled(): void {
    this.#cancelledCount += 1;
    if (this.#events.length < sweepLengthMin || this.#cancelledCount * 2 < this.#events.length)
      return;
    this.#events = this.#events.filter((event) => event.run !== undefined);
    this.#cancelledCount = 0;
    for (let i = (this.#events.length >> 1) - 1; i >= 0; i--) this.#siftDown(i);
  }

  #removeFirst(): void {
    const last = this.#events.pop();
    if (last === undefined || this.#events.length === 0) return;
    this.#events[0] = last;
    this.#siftDown(0);
  }

  #siftUp(from: number): void {
    const events = this.#events;
    const event = events[from]!;
    let index = from;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = events[parentIndex]!;
      if (!isBefore(event, parent)) break;
      events[index] = parent;
      index = parentIndex;
    }
    events[index] = event;
  }

  #siftDown(from: number): void {
    const events = this.#events;
    const { length } = events;
    const event = events[from]!;
    let index = from;
    for (;;) {
      let childIndex = 2 * index + 1;
      if (childIndex >= length) break;
      let child = events[childIndex]!;
      const right = events[childIndex + 1];
      if (right !== undefined && isBefore(right, child)) {
        child = right;
        childIndex += 1;
      }
      if (!isBefore(child, event)) break;
      events[index] = child;
      index = childIndex;
    }
    events[index] = event;
  }
}

function isBefore(a: VirtualEvent, b: VirtualEvent): boolean {
  return a.at < b.at || (a.at === b.at && a.sequence < b.sequence);
}
