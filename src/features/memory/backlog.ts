/**
 * Keys with undelivered or failed sends cannot be packed. If a receiver hangs, every packed or cold
 * key that sends to it stays awake, so existing keys alone could exhaust the memory.
 */
import type { Runtime } from "../../runtime/feature.ts";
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
  #share = 0;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether a turn that sends or emits must be refused. Deliveries never are: they free their senders. */
  refuses({ operation, request }: Turn): boolean {
    if (operation.isInternal || request.metadata.outbox) return false;
    return this.#awakeShare() > awakeShareMax[this.#runtime.memory.level];
  }

  #awakeShare(): number {
    const { platform, partitions } = this.#runtime;
    const now = platform.clock.now();
    if (now < this.#measuredAt + measureMs) return this.#share;
    let bytes = 0;
    for (const [, replica] of partitions.held()) bytes += replica.memory.awakeBytes;
    this.#measuredAt = now;
    this.#share = bytes / platform.heapBytesMax;
    return this.#share;
  }
}
