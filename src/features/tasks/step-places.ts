/** Limits how many steps of a sink, or of a `concurrency` group, run at once on this node. */
import type { PlaceLimits, StepGroup, TaskPort } from "../../definition/task-port.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import { shares, WorkQueue } from "../../runtime/scheduler/work-queue.ts";
import type { Run } from "./run.ts";

/** A step counts as stalled after one or two such rounds, which an ordinary request never takes. */
const roundMs = 1_000;

/** Hands a waiting step the function that frees its place. */
type Admit = (release: () => void) => void;

interface OpenGroup extends PlaceLimits {
  /** The key under which all steps of the group queue, since a queue's limit per key is exact. */
  readonly entity: EntityName;
  /** How many steps hold a place or wait for one. */
  stepCount: number;
}

export class StepPlaces {
  readonly #timers: Timers;
  readonly #queues = new WeakMap<PlaceLimits, WorkQueue<Admit>>();
  readonly #groups = new Map<string, OpenGroup>();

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

  /** Like `take`, but steps begin in order, and slow ones keep counting against the limit. */
  async takeIn({ group, limit }: StepGroup, entity: EntityName): Promise<() => void> {
    const id = `${limit} ${group}`;
    const open = this.#groups.get(id) ?? {
      windowSize: limit,
      placesMax: Infinity,
      entity,
      stepCount: 0,
    };
    this.#groups.set(id, open);
    open.stepCount += 1;
    const release = await this.take(open, open.entity, false);
    return () => {
      open.stepCount -= 1;
      if (open.stepCount === 0) this.#groups.delete(id);
      release();
    };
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

/**
 * Waits for a place in a group, and resolves with the function that frees it. The end of the run
 * frees it too, because the step's code then never continues.
 */
export async function holdPlace(run: Run, port: TaskPort, group: StepGroup): Promise<() => void> {
  const release = await port.takePlaceIn(group);
  const hold = new AbortController();
  hold.signal.addEventListener("abort", () => {
    run.attempts.delete(hold);
    release();
  });
  run.attempts.add(hold);
  if (run.isOver) hold.abort();
  return () => hold.abort();
}
