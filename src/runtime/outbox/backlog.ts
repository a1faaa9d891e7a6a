/**
 * Keys with undelivered sends cannot be packed. If a receiver hangs, every packed or cold
 * key that sends to it stays awake, so existing keys alone could exhaust the memory.
 */
import type { Runtime } from "../feature.ts";
import { tightShare } from "../partitions/memory-watch.ts";

/** Measuring visits every partition, so its result is used for this long. */
const measureMs = 100;
/**
 * The fraction of the heap that awake keys may take, by memory level. It is above their budget, so
 * only keys that cannot be packed reach it. The level alone would rise too late in a burst.
 */
const awakeShareMax = { ample: 0.65, tight: 0.65, full: 0.3 };

export class Backlog {
  readonly #runtime: Runtime;
  #measuredAt = -Infinity;
  #isLarge = false;
  #isTooLarge = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether background work that sends should wait. It goes by an estimate, which can be four times too high. */
  get isLarge(): boolean {
    this.#measure();
    return this.#isLarge;
  }

  /** Whether calls that send or emit must be refused, because the memory gauge confirms the estimate. */
  get isTooLarge(): boolean {
    this.#measure();
    return this.#isTooLarge;
  }

  #measure(): void {
    const { platform, partitions, memory } = this.#runtime;
    const now = platform.clock.now();
    if (now < this.#measuredAt + measureMs) return;
    this.#measuredAt = now;
    const awakeShare = partitions.budget.total("awakeBytes") / platform.heapBytesMax;
    this.#isLarge = awakeShare > awakeShareMax[memory.level];
    this.#isTooLarge = this.#isLarge && platform.memory.share() >= tightShare;
  }
}
