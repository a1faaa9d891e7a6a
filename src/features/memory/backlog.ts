/**
 * Keys with undelivered sends cannot be packed. If a receiver hangs, every packed or cold
 * key that sends to it stays awake, so existing keys alone could exhaust the memory.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { tightShare } from "../../runtime/partitions/memory-watch.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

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
  #isTooLarge = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether a turn that sends or emits must be refused. Deliveries never are: they free their senders. */
  refuses({ operation, request }: Turn): boolean {
    if (operation.isInternal || request.metadata.outbox) return false;
    const { platform, partitions, memory } = this.#runtime;
    const now = platform.clock.now();
    if (now < this.#measuredAt + measureMs) return this.#isTooLarge;
    this.#measuredAt = now;
    const awakeShare = partitions.budget.total("awakeBytes") / platform.heapBytesMax;
    // The size of awake keys is an estimate, which can be four times too high.
    this.#isTooLarge =
      awakeShare > awakeShareMax[memory.level] && platform.memory.share() >= tightShare;
    return this.#isTooLarge;
  }
}
