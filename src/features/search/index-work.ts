/** Orders the partitions of one index that have keys to index. Led ones come first. */
import type { PartitionId } from "../../model/ids.ts";
import type { PartitionIndex } from "./partition-index.ts";

interface Listener {
  onWork(): void;
  onHeld(): void;
}

export class IndexWork {
  readonly led = new Set<PartitionIndex>();
  /** The followed partitions whose work waits for their primaries (`ahead/standby.ts`). */
  readonly held = new Set<PartitionIndex>();
  #followed = new Set<PartitionIndex>();
  readonly #listener: Listener;

  constructor(listener: Listener) {
    this.#listener = listener;
  }

  get isIdle(): boolean {
    return this.led.size + this.#followed.size === 0;
  }

  /** The number of changed keys that the next search would wait for. */
  get staleCount(): number {
    return [...this.led].reduce((sum, index) => sum + index.staleCount, 0);
  }

  /** Returns the partitions to work on next. Steady writes must not starve the followed ones. */
  next(): PartitionIndex[] {
    const led = nextOf(this.led);
    return led[0]?.isPassing === true ? led : [...led, ...nextOf(this.#followed)];
  }

  /** Queues a partition in which a key has just been marked. */
  changed(index: PartitionIndex): void {
    if (index.side === "led") {
      this.led.add(index);
      this.#listener.onWork();
    } else if (!this.#followed.has(index) && !this.held.has(index)) this.#hold(index);
  }

  /** Queues a partition anew, according to its side and its work. */
  file(index: PartitionIndex): void {
    this.delete(index);
    if (index.isCurrent) return;
    if (!index.mayWork) return this.#hold(index);
    (index.side === "led" ? this.led : this.#followed).add(index);
    this.#listener.onWork();
  }

  /**
   * A pass keeps its place, so partitions are built one at a time, which bounds their memory. Any
   * other goes to the back of the queue, so that a busy one cannot starve the others.
   */
  visited(index: PartitionIndex): void {
    if (!index.isPassing || !index.mayWork) this.file(index);
  }

  /** Looks at the held partitions again, after a primary has answered. */
  resume(): void {
    for (const index of [...this.held]) this.file(index);
  }

  /** Puts these followed partitions before the others. */
  hurry(partitions: ReadonlySet<PartitionId>): void {
    const first = [...this.#followed].filter(({ partition }) => partitions.has(partition));
    this.#followed = new Set([...first, ...this.#followed]);
  }

  delete(index: PartitionIndex): void {
    for (const queue of [this.led, this.#followed, this.held]) queue.delete(index);
  }

  clear(): void {
    for (const queue of [this.led, this.#followed, this.held]) queue.clear();
  }

  #hold(index: PartitionIndex): void {
    this.held.add(index);
    this.#listener.onHeld();
  }
}

/** Changes get their turn beside a pass. Otherwise the first search would have to index all that came during a long build. */
function nextOf(queue: ReadonlySet<PartitionIndex>): PartitionIndex[] {
  const [first] = queue;
  if (first === undefined) return [];
  if (first.isPassing) for (const other of queue) if (!other.isPassing) return [first, other];
  return [first];
}
