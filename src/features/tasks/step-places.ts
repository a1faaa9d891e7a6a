/** Limits how many keys of a sink publish at the same time on this node. */
import type { PlaceLimits } from "../../definition/task-port.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import { shares, WorkQueue } from "../../runtime/scheduler/work-queue.ts";

/** A step counts as stalled after one or two such rounds, which an ordinary request never takes. */
const roundMs = 1_000;

/** Hands a waiting step the function that frees its place. */
type Admit = (release: () => void) => void;

export class StepPlaces {
  readonly #timers: Timers;
  readonly #queues = new WeakMap<PlaceLimits, WorkQueue<Admit>>();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /** Waits for a place, and resolves with the function that frees it. */
  take(limits: PlaceLimits, entity: EntityName, isRetry: boolean): Promise<() => void> {
    const queue = this.#queues.get(limits) ?? this.#newQueue(limits);
    return new Promise((admit) => {
      queue.add(admit, entity, isRetry);
      queue.run();
    });
  }

  #newQueue(limits: PlaceLimits): WorkQueue<Admit> {
    // The queue serves a single function, whose share must come to `placesMax`.
    const capacity = Math.floor(limits.placesMax / shares.healthy);
    const start = (admit: Admit, ended: () => void): void => admit(ended);
    const queue = new WorkQueue(this.#timers, limits.windowSize, start, { roundMs, capacity });
    this.#queues.set(limits, queue);
    return queue;
  }
}
