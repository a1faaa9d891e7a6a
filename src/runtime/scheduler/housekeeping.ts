/**
 * Collects the commits that nobody waits for, such as the removal of a delivered send, and has them
 * made together once a second. Alone, each would cost as much as a call. Together they share their
 * frames and a disk sync.
 */
import type { Timer, Timers } from "../../platform/platform.ts";

export const periodMs = 1_000;
/** The most chores that wait, which bounds the burst of commits at the end of a period. */
export const waitingMax = 512;

export interface Chore {
  /** Does the work that was put off. It may also call `putOff` again. */
  doChore(): void;
}

export class Housekeeping {
  readonly #timers: Pick<Timers, "after">;
  readonly #clusterNow: () => number;
  readonly #periodMs: number;
  #waiting = new Set<Chore>();
  #timer: Timer | undefined = undefined;
  #isClosed = false;

  constructor(timers: Pick<Timers, "after">, clusterNow: () => number, everyMs = periodMs) {
    this.#timers = timers;
    this.#clusterNow = clusterNow;
    this.#periodMs = everyMs;
  }

  /** Puts a chore off until the period ends. Returns false if it must be done at once instead. */
  putOff(chore: Chore): boolean {
    if (this.#isClosed) return false;
    if (this.#waiting.size >= waitingMax) return this.#waiting.has(chore);
    this.#waiting.add(chore);
    // Periods end at the same time on all nodes, so that their commits share the syncs too.
    this.#timer ??= this.#timers.after(this.#periodMs - (this.#clusterNow() % this.#periodMs), () =>
      this.flush(),
    );
    return true;
  }

  /** Ends the period now. */
  flush(): void {
    const waiting = this.#waiting;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#waiting = new Set();
    for (const chore of waiting) chore.doChore();
  }

  /** Does all chores now, and puts off no more, because the node is leaving. */
  close(): void {
    this.#isClosed = true;
    this.flush();
  }
}
