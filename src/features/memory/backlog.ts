/**
 * Notices when undelivered work is about to exhaust the memory, as when a receiver hangs. Pending
 * sends stay in memory, and so do whole keys whose events wait for a follower.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { tightShare } from "../../runtime/partitions/memory-pressure-monitor.ts";

/** Measuring visits every partition, so its result is used for this long. */
const measureMs = 100;
/**
 * The fraction of the heap that such work may take, by memory level. It is above the budget of awake
 * keys, so only those that cannot be packed reach it. The level alone would rise too late in a burst.
 */
const shareMax = { ample: 0.65, tight: 0.65, full: 0.3 };

export class Backlog {
  readonly #runtime: Runtime;
  #measuredAt = -Infinity;
  #isTooLarge = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether calls that send or emit must be refused. */
  get isTooLarge(): boolean {
    const { platform, partitions, memory, outbox } = this.#runtime;
    const now = platform.clock.now();
    if (now < this.#measuredAt + measureMs) return this.#isTooLarge;
    this.#measuredAt = now;
    // The estimate is costly and can be four times too high, so the memory gauge is asked first.
    if (platform.memory.share() < tightShare) return (this.#isTooLarge = false);
    const bytes = Math.max(partitions.budget.total("awakeBytes"), outbox.heapBytes);
    return (this.#isTooLarge = bytes / platform.heapBytesMax > shareMax[memory.level]);
  }
}
