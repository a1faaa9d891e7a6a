/**
 * Works through many items in slices, with pauses in which calls are served. A node that joins or dies
 * leaves work for hundreds of partitions at once, and calls must not wait for all of it.
 */
import type { Timers } from "../../platform/platform.ts";

export interface Pace {
  /**
   * The amount of work between two pauses, in the unit that the scan's `visit` function returns.
   */
  readonly sliceSize: number;
  /** The pause between two slices of work. */
  readonly pauseMs: number;
  /**
   * The pause before the first slice of work. With 0, it runs at the end of this turn of the event
   * loop.
   * @default pauseMs
   */
  readonly firstPauseMs?: number;
}

export class PacedScan<T> {
  readonly #timers: Pick<Timers, "after" | "defer">;
  readonly #pace: Pace;
  readonly #visit: (item: T, budget: number) => number;
  readonly #urgent = new Set<T>();
  readonly #waiting = new Set<T>();
  #isDue = false;

  /**
   * @param visit processes an item and returns the amount of work done; it must add the item again
   *   if work remains
   */
  constructor(
    timers: Pick<Timers, "after" | "defer">,
    pace: Pace,
    visit: (item: T, budget: number) => number,
  ) {
    this.#timers = timers;
    this.#pace = pace;
    this.#visit = visit;
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0 && this.#urgent.size === 0;
  }

  /** Queues an item for a visit. An item that is already queued keeps its place. */
  add(item: T): void {
    this.#waiting.add(item);
    this.#begin();
  }

  /**
   * Queues an item ahead of the ordinary ones. If it was also queued with `add`, it is visited
   * twice.
   */
  addUrgent(item: T): void {
    this.#urgent.add(item);
    this.#begin();
  }

  delete(item: T): void {
    this.#urgent.delete(item);
    this.#waiting.delete(item);
  }

  clear(): void {
    this.#urgent.clear();
    this.#waiting.clear();
  }

  #begin(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    const { pauseMs, firstPauseMs = pauseMs } = this.#pace;
    if (firstPauseMs === 0) this.#timers.defer(this.#slice);
    else this.#timers.after(firstPauseMs, this.#slice);
  }

  readonly #slice = (): void => {
    let budget = this.#pace.sliceSize;
    try {
      for (const items of [this.#urgent, this.#waiting]) {
        for (const item of items) {
          if (budget <= 0) return;
          items.delete(item);
          budget -= this.#visit(item, budget);
        }
      }
    } finally {
      this.#isDue = !this.isIdle;
      if (this.#isDue) this.#timers.after(this.#pace.pauseMs, this.#slice);
    }
  };
}
