/**
 * Gives the builds that searches wait for half of a busy node's time, and all of an idle one's.
 * After a crash, elections and copies fill most of each round of the event loop. A share of the
 * calls' slice would then leave a build about a tenth.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { sliceMs } from "../../runtime/scheduler/time-slice.ts";
import type { FunctionIndex } from "./function-index.ts";

/** A slice lasts as long as all else has taken since the previous one, up to this. */
const sliceMsMax = 200;
/** How many keys are indexed between two readings of the clock. */
export const keysPerVisit = 16;

export class AwaitedBuilds {
  readonly #runtime: Runtime;
  readonly #waiting = new Set<FunctionIndex>();
  /** When the next slice was asked for, or `Infinity` if none is due. */
  #dueSinceAt = Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get isIdle(): boolean {
    return this.#waiting.size === 0;
  }

  /** Queues an index for one visit. The index asks for the next one itself. */
  add(index: FunctionIndex): void {
    this.#waiting.add(index);
    if (this.#dueSinceAt === Infinity) this.#schedule();
  }

  #schedule(): void {
    const { platform, scheduler, defects } = this.#runtime;
    this.#dueSinceAt = platform.clock.now();
    scheduler.afterPoll(() => {
      defects.run(() => this.#slice());
      this.#dueSinceAt = Infinity;
      if (!this.isIdle) this.#schedule();
    });
  }

  #slice(): void {
    const { clock } = this.#runtime.platform;
    const now = clock.now();
    const untilAt = now + Math.min(sliceMsMax, Math.max(sliceMs, now - this.#dueSinceAt));
    for (const index of this.#waiting) {
      this.#waiting.delete(index);
      index.work(keysPerVisit);
      if (clock.now() >= untilAt) return;
    }
  }
}
