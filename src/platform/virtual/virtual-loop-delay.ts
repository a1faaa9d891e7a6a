/** The event-loop delay that a real monitor would report for the stalls of a virtual node. */
import type { LoopDelay } from "../platform.ts";

/** The sampling interval of the real event-loop delay monitor. */
const sampleEveryMs = 10;
/** The maximum number of stalls recorded between two readings of the event-loop delay. */
const stallCountMax = 1024;

export class VirtualLoopDelay implements LoopDelay {
  readonly #now: () => number;
  #stalls: number[] = [];
  #since: number;
  /** When the callback that is running was due. */
  #dueAt = Infinity;

  constructor(now: () => number) {
    this.#now = now;
    this.#since = now();
  }

  /** Records that a callback ran `lateMs` after it was due. */
  add(lateMs: number): void {
    this.#dueAt = this.#now() - lateMs;
    if (lateMs > 0 && this.#stalls.length < stallCountMax) this.#stalls.push(lateMs);
  }

  unreadMs(): number {
    const lateMs = this.#now() - this.#dueAt;
    return lateMs > sampleEveryMs ? lateMs : 0;
  }

  takeP99(): number {
    const elapsedMs = this.#now() - this.#since;
    const stalls = this.#stalls.sort((a, b) => b - a);
    const stalledMs = stalls.reduce((sum, stall) => sum + stall, 0);
    const calmCount = Math.max(0, elapsedMs - stalledMs) / sampleEveryMs;
    this.#stalls = [];
    this.#since = this.#now();
    return stalls[Math.floor((stalls.length + calmCount) * 0.01)] ?? 0;
  }
}
